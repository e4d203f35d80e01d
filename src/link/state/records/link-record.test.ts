/** The stored forms of a link's record. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { sampleLink } from '../../fakes/sample-records.ts'
import { decodeLinkRecord, encodeLinkRecord, type LinkRecord } from './link-record.ts'

test('a mode that an earlier release has stored with suffixes opens', () => {
  const link = sampleLink()
  const stored = encodeLinkRecord({ ...link, mode: 'BIDIRECTIONAL/INBOUND/REGEX/SETS' as LinkRecord['mode'] })
  equal(decodeLinkRecord(stored, link.linkId).mode, 'BIDIRECTIONAL')
})
