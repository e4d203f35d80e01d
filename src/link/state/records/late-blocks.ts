/** A CreateAcls request without a response can take effect after its block was lifted. These rules say how long. */

import type { CutoverRecord, CutoverTopic } from '../../api/cutover-api.ts'
import { isInProgress, withoutBlocks } from './cutover-record.ts'

/** Longer than a broker keeps a request that it forwards to the controller, and than TCP usually retransmits one. */
const LATE_ACLS_MS = 300_000
/** Time for several attempts to delete the late entries. */
const SWEEP_MS = 60_000

/** The change that records a request in doubt for the topics of this cutover. */
export function lateRequest({ topics, lateTopics }: CutoverRecord, nowMs: number): Partial<CutoverRecord> {
  const allowed = new Set(lateTopics.flatMap(({ mirrorTopic, createsAllow }) => (createsAllow ? mirrorTopic : [])))
  const own = topics.map(topic => ({ ...topic, createsAllow: topic.createsAllow || allowed.has(topic.mirrorTopic) }))
  return { lateAclsUntilMs: nowMs + LATE_ACLS_MS, lateTopics: [...withoutBlocks(lateTopics, topics), ...own] }
}

/** The entries of lifted blocks that may still reach the source. A newer block of the topic may lack the ALLOW. */
export function lateBlocksOf(cutover: CutoverRecord | undefined, nowMs: number): CutoverTopic[] {
  if (!cutover || (nowMs >= cutover.lateAclsUntilMs && !isInProgress(cutover))) return []
  const blocks = new Map(cutover.blocks.map(block => [block.mirrorTopic, block]))
  return cutover.lateTopics.flatMap(late => {
    const block = blocks.get(late.mirrorTopic)
    if (!block) return late
    return late.createsAllow && !block.createsAllow ? { ...late, createsDeny: false } : []
  })
}

/** Late entries are not deleted during a cutover, so its record keeps them for a while after its end. */
export function withTimeToSweep(cutover: CutoverRecord, nowMs: number): CutoverRecord {
  if (isInProgress(cutover) || cutover.lateTopics.length === 0) return cutover
  return { ...cutover, lateAclsUntilMs: Math.max(cutover.lateAclsUntilMs, nowMs + SWEEP_MS) }
}
