/** franz-go as a reader and a producer. */
import type { BoundedRead } from './client-record.ts'
import { goProgram } from './go-program.ts'
import { goReader } from './go-readers.ts'

/** Resolves to the path of the executable. */
export const franzGoProgram = (name: 'producer'): Promise<string> => goProgram('franz-go', name)

export async function readWithFranzGo({ topic, lastOffset, ...request }: BoundedRead): Promise<string[]> {
  const records = await goReader('franz-go')({ ...request, lastOffsets: { [topic]: lastOffset } })
  return (records[topic] ?? []).map(({ offset, key, value }) => `${offset} ${key} ${value}`)
}
