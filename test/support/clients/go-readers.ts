/** franz-go, Sarama and segmentio/kafka-go as readers. Only franz-go authenticates, with SASL/PLAIN. */
import type { TopicsReader } from './client-record.ts'
import { goProgram } from './go-program.ts'
import { readWithProgram } from './reader-program.ts'

export const goReader =
  (client: 'franz-go' | 'sarama' | 'kafka-go'): TopicsReader =>
  async request =>
    readWithProgram(await goProgram('go-readers'), [client], request)
