/** The last cutover of a link. It is a tagged field of the link's record. */

import { array, bool, float64, int32, list, string, struct } from '../../../kafka/protocol/schema/field.ts'
import {
  type CutoverRecord,
  type CutoverTopic,
  cutoverStates,
  type SourceBlock,
  type WriteBlockState,
} from '../../api/cutover-api.ts'

const topicFields = { mirrorTopic: string(), sourceTopic: string(), createsDeny: bool(), createsAllow: bool() }

export const cutoverFields = struct({
  state: string(),
  pattern: string({ nullable: '0+' }),
  topics: array(struct(topicFields)),
  blocksWrites: bool(),
  quietPeriodMs: int32(),
  startTimeMs: float64(),
  deadlineMs: float64(),
  writesEndedMs: float64(),
  writableMs: float64(),
  strandedRecords: float64(),
  rollbackReason: string({ nullable: '0+' }),
  warnings: list(string),
  blocks: array(struct({ ...topicFields, isMissing: bool() }), { tag: 0, nullable: '0+', default: null }),
  hadSteadyWriters: bool({ tag: 1 }),
  lateAclsUntilMs: float64({ tag: 2, default: -1 }),
  mayShortenQuietPeriod: bool({ tag: 3 }),
  lateTopics: array(struct(topicFields), { tag: 4, nullable: '0+', default: null }),
  awaitedTopics: list(string, { tag: 5 }),
  isOfPromote: bool({ tag: 6 }),
  liftedMs: float64({ tag: 7, default: -1 }),
  acceptedLosses: list(string, { tag: 8 }),
  isAborted: bool({ tag: 9 }),
})

type Stored = Omit<CutoverRecord, 'state' | 'blocks' | 'lateTopics'> & {
  state: string
  blocks: readonly SourceBlock[] | null
  lateTopics: readonly CutoverTopic[] | null
}

/** Throws RangeError for a state of a newer version. */
export function decodedCutover(fields: Stored): CutoverRecord {
  const state = cutoverStates.find(known => known === fields.state)
  if (!state) throw new RangeError(`unknown cutover state ${fields.state}`)
  // Older versions store no blocks.
  const isBlocked = fields.blocksWrites && state !== 'PREPARING' && state !== 'ROLLED_BACK'
  const lateTopics = fields.lateTopics ?? (fields.lateAclsUntilMs >= 0 ? fields.topics : [])
  return { ...fields, state, lateTopics, blocks: fields.blocks ?? (isBlocked ? withBlocks([], fields.topics) : []) }
}

export const isInProgress = ({ state }: CutoverRecord): boolean => state !== 'COMPLETED' && state !== 'ROLLED_BACK'

export const isBeforePromote = ({ state }: CutoverRecord): boolean =>
  cutoverStates.indexOf(state) < cutoverStates.indexOf('PROMOTING')

export function withoutBlocks<T extends CutoverTopic>(blocks: readonly T[], removed: readonly CutoverTopic[]): T[] {
  const names = new Set(removed.map(({ mirrorTopic }) => mirrorTopic))
  return blocks.filter(({ mirrorTopic }) => !names.has(mirrorTopic))
}

export function withBlocks(blocks: readonly SourceBlock[], added: readonly CutoverTopic[]): SourceBlock[] {
  return [...withoutBlocks(blocks, added), ...added.map(topic => ({ isMissing: false, ...topic }))]
}

/** The blocks on the topics of this cutover. */
export const ownBlocksOf = ({ blocks, topics }: CutoverRecord): SourceBlock[] =>
  withoutBlocks(blocks, withoutBlocks(blocks, topics))

export const blockedTopicsOf = ({ blocks }: CutoverRecord): string[] =>
  blocks.filter(({ isMissing }) => !isMissing).map(({ mirrorTopic }) => mirrorTopic)

/** Times are wall times. */
export type BlockPhase =
  { readonly kind: 'set' | 'lifting' } | { readonly kind: 'lifted'; readonly setMs: number; readonly liftedMs: number }

const phases = new WeakMap<CutoverRecord, ReadonlyMap<string, BlockPhase>>()

/** What the link's last cutover has done to the producers of a topic. Undefined if it has not blocked them. */
export const blockPhaseOf = (cutover: CutoverRecord | undefined, mirrorTopic: string): BlockPhase | undefined =>
  cutover && phases.getOrInsertComputed(cutover, blockPhases).get(mirrorTopic)

function blockPhases(cutover: CutoverRecord): ReadonlyMap<string, BlockPhase> {
  const { state, topics, blocksWrites, writesEndedMs: setMs, liftedMs } = cutover
  if (!blocksWrites || setMs < 0) return new Map()
  const blocked = new Set(blockedTopicsOf(cutover))
  return new Map(
    topics.flatMap(({ mirrorTopic }): [string, BlockPhase][] => {
      if (blocked.has(mirrorTopic)) return [[mirrorTopic, { kind: state === 'ROLLING_BACK' ? 'lifting' : 'set' }]]
      return liftedMs < 0 ? [] : [[mirrorTopic, { kind: 'lifted', setMs, liftedMs }]]
    }),
  )
}

/** The state of the block as of its last successful check. */
export function writeBlockOf(cutover: CutoverRecord): WriteBlockState {
  const { state, blocksWrites, strandedRecords, hadSteadyWriters } = cutover
  if (!blocksWrites) return 'NONE'
  if (state === 'PREPARING' || state === 'BLOCKING') return 'PENDING'
  if (state === 'ROLLING_BACK') return 'LIFTING'
  const blocks = ownBlocksOf(cutover)
  if (blocks.length === 0) return 'LIFTED'
  if (blocks.some(({ isMissing }) => isMissing)) return 'MISSING'
  // Once a topic is unblocked, its stranded records say nothing about the others.
  if (strandedRecords > 0) return blocks.length === cutover.topics.length ? 'BYPASSED' : 'UNCONFIRMED'
  return hadSteadyWriters && (state === 'PROMOTING' || state === 'COMPLETED') ? 'CONFIRMED' : 'UNCONFIRMED'
}
