/** kafka-python as a reader, without authentication. */
import { join } from 'node:path'
import type { TopicsReader } from './client-record.ts'
import { pythonWith } from './python-environment.ts'
import { readWithProgram } from './reader-program.ts'

const script = join(import.meta.dirname, 'kafka_python_reader.py')

export const kafkaPythonReader =
  (version: string): TopicsReader =>
  async request => {
    const python = await pythonWith(`kafka-python-${version}-six`, `kafka-python==${version}`, 'six==1.17.0')
    return readWithProgram(python, [script], request)
  }
