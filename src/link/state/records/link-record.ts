/** The record of one cluster link in `__lockstep_state`. */

import type { Uuid } from '../../../core/uuid.ts'
import { string } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { CutoverRecord } from '../../api/cutover-api.ts'
import { cutoverFields, decodedCutover } from './cutover-record.ts'
import { decodedSchemas, encodedSchemas, type SchemasRecord, schemasFields } from './schemas-record.ts'
import { known, long, optional, optionalLong, optionalString, stringMap } from './stored-fields.ts'

export interface LinkRecord {
  readonly linkId: Uuid
  readonly name: string
  readonly mode: 'DESTINATION' | 'BIDIRECTIONAL' | 'SOURCE'
  /** Pinned id of the remote cluster; undefined until it was read for the first time. */
  readonly remoteClusterId: string | undefined
  readonly createdTimeMs: number
  /** Set once deletion with force was accepted: from then on only failover and deletion happen. */
  readonly deletingSinceMs: number | undefined
  /** The properties that were set explicitly. */
  readonly configs: ReadonlyMap<string, string>
  readonly cutover?: CutoverRecord
  readonly schemas?: SchemasRecord
}

/** Newest version that is written and understood. */
export const linkRecordVersion = 0

/** Releases up to 0.6.0 appended the features that a link uses to its mode. */
const STORED_SUFFIXES = /\/(INBOUND|REGEX|SETS)/g

const table = message({
  name: 'LockstepLinkValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    name: string(),
    mode: string(),
    remoteClusterId: optionalString(),
    createdTimeMs: long(),
    deletingSinceMs: optionalLong(),
    configs: stringMap(),
    cutover: optional(cutoverFields, { tag: 0 }),
    schemas: optional(schemasFields, { tag: 1 }),
  },
})

export function encodeLinkRecord(record: LinkRecord): Buffer {
  const schemas = record.schemas && encodedSchemas(record.schemas)
  return table.encode({ ...record, schemas }, linkRecordVersion)
}

/** Throws DecodeError, or RangeError for a mode of a newer version. */
export function decodeLinkRecord(body: Buffer, linkId: Uuid): LinkRecord {
  const { cutover, schemas, ...value } = table.decode(body, linkRecordVersion)
  const mode = value.mode.replace(STORED_SUFFIXES, '')
  return {
    ...value,
    linkId,
    mode: known('mode', ['DESTINATION', 'BIDIRECTIONAL', 'SOURCE'], mode),
    ...(cutover && { cutover: decodedCutover(cutover) }),
    ...(schemas && { schemas: decodedSchemas(schemas) }),
  }
}

/**
 * True for a change that is no reason to run the link's tasks. Schema sync rewrites the record regularly. A cutover
 * does so at each step while producers wait, and its requests would queue behind those of the tasks.
 */
export function differsOnlyInProgress({ schemas, ...now }: LinkRecord, { schemas: _, ...before }: LinkRecord): boolean {
  const isStep = isSwitching(now.cutover) && now.cutover?.startTimeMs === before.cutover?.startTimeMs
  const compared = isStep && before.cutover ? { ...now, cutover: before.cutover } : now
  return (isStep || schemas !== undefined) && encodeLinkRecord(compared).equals(encodeLinkRecord(before))
}

export const isSwitching = (cutover: CutoverRecord | undefined): boolean =>
  cutover?.state === 'BLOCKING' || cutover?.state === 'DRAINING' || cutover?.state === 'PROMOTING'
