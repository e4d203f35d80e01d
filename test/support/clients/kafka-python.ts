/** kafka-python as a reader, without authentication. */
import { join } from 'node:path'
import type { TopicsReader } from './client-record.ts'
import { pythonWith } from './python-environment.ts'
import { readWithProgram } from './reader-program.ts'

const script = join(import.meta.dirname, 'kafka_python_reader.py')

export const kafkaPythonReader =
  (version: string): TopicsReader =>
  async request =>
    readWithProgram(await pythonWith(`kafka-python-${version}`, `kafka-python==${version}`), [script], request)
