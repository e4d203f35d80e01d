/** Reads the exports below a directory, without the product's reader for them. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { recordsIn } from '../../../src/kafka/protocol/batches/records-of.ts'
import type { RecordFields } from '../simulation/client/source.ts'

export function exportedRecords(directory: string, topic: string): RecordFields[] {
  return globSync(`**/${topic}-[0-9]*Z/*/*.log`, { cwd: directory }).flatMap(file => {
    const bytes = readFileSync(join(directory, file))
    return [...batchesIn(bytes)].flatMap(header => (isControl(header) ? [] : [...recordsIn(bytes, header)]))
  })
}
