/** The record of one cluster link in `__lockstep_state`. */

import type { Uuid } from '../../../core/uuid.ts'
import { string } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { CutoverRecord } from '../../api/cutover-api.ts'
import { SETS_KEY } from '../../config/consistency-configs.ts'
import { regexFiltersKey } from '../../config/name-filters.ts'
import { isInbound } from '../../config/tunnel-configs.ts'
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

/**
 * A release without tunnels skips a link of an unknown mode and logs an error. Without this suffix, it would fail
 * on the missing bootstrap servers and stop reconciling all other links too.
 */
const INBOUND_SUFFIX = '/INBOUND'
/** Likewise for a release without REGEX filters, which would fail on parsing them. */
const REGEX_SUFFIX = '/REGEX'
/** Likewise for a release without consistency sets, which would show the records beyond a cut. */
const SETS_SUFFIX = '/SETS'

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
  const inbound = isInbound(record.configs) ? INBOUND_SUFFIX : ''
  const regex = regexFiltersKey(record.configs) === undefined ? '' : REGEX_SUFFIX
  const sets = record.configs.get(SETS_KEY) ? SETS_SUFFIX : ''
  const schemas = record.schemas && encodedSchemas(record.schemas)
  return table.encode({ ...record, mode: `${record.mode}${inbound}${regex}${sets}`, schemas }, linkRecordVersion)
}

/** Throws DecodeError, or RangeError for a mode of a newer version. */
export function decodeLinkRecord(body: Buffer, linkId: Uuid): LinkRecord {
  const { cutover, schemas, ...value } = table.decode(body, linkRecordVersion)
  const mode = value.mode.replace(INBOUND_SUFFIX, '').replace(REGEX_SUFFIX, '').replace(SETS_SUFFIX, '')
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
