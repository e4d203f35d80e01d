import { decodeStatusRecord } from '../remote/status/status-codec.ts'
import { StatusContents } from '../remote/status/status-contents.ts'
import type { EngineFixture } from './engine-fixture.ts'

/** What a reader of everything published would know. */
export function published(fixture: EngineFixture): StatusContents {
  const contents = new StatusContents()
  for (const record of fixture.cluster.statusRecords) contents.apply(decodeStatusRecord(record))
  return contents
}
