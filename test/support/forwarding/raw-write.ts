/** Sends one batch of an idempotent producer, and returns the response without retrying. */
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { errorName } from '../../../src/kafka/protocol/errors.ts'
import { ProduceApi } from '../../../src/kafka/protocol/messages/00-produce.ts'
import type { ClientPlace } from '../clients/client-record.ts'
import { withBroker } from '../clients/direct.ts'

/** Writes to partition 0. The record's key is `raw`, and its value is its sequence number. */
export function writeRaw(
  { bootstrap, auth }: ClientPlace,
  topic: string,
  { sequence, transactional = false }: { readonly sequence: number; readonly transactional?: boolean },
): Promise<{ error: string; offset: number; message: string }> {
  const record = { timestamp: BigInt(Date.now()), key: Buffer.from('raw'), value: Buffer.from(String(sequence)) }
  const producer = { producerId: 4242n, producerEpoch: 0, baseSequence: sequence, transactional }
  const topicData = [
    { name: topic, partitionData: [{ index: 0, records: buildBatch({ records: [record], ...producer }) }] },
  ]
  const request = { transactionalId: transactional ? 'raw' : null, acks: -1, timeoutMs: 20_000, topicData }
  return withBroker(
    bootstrap,
    async connection => {
      const { response } = await connection.send(ProduceApi, request, { version: 9 })
      const { errorCode = -1, baseOffset, errorMessage } = response.responses[0]?.partitionResponses[0] ?? {}
      return { error: errorName(errorCode), offset: Number(baseOffset), message: errorMessage ?? '' }
    },
    auth,
  )
}
