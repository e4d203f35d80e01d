/**
 * Changes that an administrator or client makes while a cutover runs, and what must hold afterwards. The same histories
 * run against real Kafka and on the fakes.
 */
import { deepEqual, doesNotMatch, equal, ok } from 'node:assert/strict'
import type { CutoverState } from '../../../src/link/api/cutover-api.ts'
import { aclText } from '../../../src/link/ports/acl-names.ts'
import type { AclBinding } from '../../../src/link/ports/index.ts'
import { allowEveryone, denyWrites, markerOf } from '../../../src/link/ports/write-block-acls.ts'

export interface CutoverStatus {
  readonly state: CutoverState
  readonly detail: string
  readonly blockedTopics: readonly string[]
  readonly strandedRecords: number
  readonly endOffsets: readonly (readonly number[])[]
}

/** A source that allows everyone, and a link that mirrors two of its topics and syncs their groups and ACLs. */
export interface ChangingSite {
  /** The changes go to the first topic. */
  readonly topics: readonly [string, string]
  /** How much later than its timeout a cutover may end. */
  readonly slackMs: number
  nowMs(): number
  /** Repeats `check` until it does not throw. */
  within<T>(timeoutMs: number, check: () => Promise<T>, options?: { readonly isUrgent: boolean }): Promise<T>
  begin(timeoutMs: number): Promise<void>
  /** Undefined if the link was deleted. */
  status(): Promise<CutoverStatus | undefined>
  abort(): Promise<unknown>
  unblock(): Promise<unknown>
  /** Undefined if that cluster has no such topic. */
  isWritable(cluster: 'source' | 'destination', topic: string): Promise<boolean | undefined>
  sourceEnds(topic: string): Promise<readonly number[]>
  sourceAcls(): Promise<readonly AclBinding[]>
  createTopic(topic: string): Promise<unknown>
  deleteTopic(cluster: 'source' | 'destination'): Promise<unknown>
  addPartition(): Promise<unknown>
  deleteRecords(): Promise<unknown>
  setConfig(name: string, value: string): Promise<unknown>
  createAcls(acls: readonly AclBinding[]): Promise<unknown>
  deleteAcls(acls: readonly AclBinding[]): Promise<unknown>
  commit(cluster: 'source' | 'destination', offset: number): Promise<unknown>
  deleteGroup(): Promise<unknown>
  write(writer: 'application' | 'super user' | 'transaction' | 'open transaction'): Promise<unknown>
  /** The node may refuse these three. */
  alterLink(name: string, value: string): Promise<unknown>
  deleteLink(): Promise<unknown>
  alterMirror(action: 'pause' | 'promote' | 'failover'): Promise<unknown>
  /** These resolve when the outage is over. */
  silenceSource(durationMs: number): Promise<unknown>
  revokeAlter(durationMs: number): Promise<unknown>
}

/** `completes` despite the change; `decides` without waiting for its timeout; `may time out`. */
const EXPECTATIONS = ['completes', 'decides', 'may time out'] as const

interface Change {
  readonly expectation: (typeof EXPECTATIONS)[number]
  readonly make: (site: ChangingSite, topic: string) => Promise<unknown>
}

const SHORT_TIMEOUT_MS = 6000
const LONG_TIMEOUT_MS = 60_000
const OUTAGE_MS = SHORT_TIMEOUT_MS + 2000
/** Covers the periodic checks of blocks and stranded records. */
const CHECKS_MS = 20_000
const READ = 3

const completes = (make: Change['make']): Change => ({ expectation: 'completes', make })
const decides = (make: Change['make']): Change => ({ expectation: 'decides', make })
const mayTimeOut = (make: Change['make']): Change => ({ expectation: 'may time out', make })

const grant = (topic: string): AclBinding => ({ ...allowEveryone(topic), principal: 'User:ANONYMOUS' })
export const denyReads = (topic: string): AclBinding => ({ ...denyWrites(topic), operation: READ })
const markersOf = (topic: string): AclBinding[] => [allowEveryone(topic), denyWrites(topic)].map(markerOf)

const CHANGES = {
  'create a topic': completes((site, topic) => site.createTopic(`${topic}-new`)),
  'delete the topic': decides(site => site.deleteTopic('source')),
  'recreate the topic': decides((site, topic) => site.deleteTopic('source').then(() => site.createTopic(topic))),
  'add a partition': completes(site => site.addPartition()),
  'delete records': completes(site => site.deleteRecords()),
  'change retention': completes(site => site.setConfig('retention.ms', '86400000')),
  'turn compaction on': completes(site => site.setConfig('cleanup.policy', 'compact')),
  'grant access': completes((site, topic) => site.createAcls([grant(topic)])),
  'deny reads': mayTimeOut((site, topic) => site.createAcls([grant(topic), denyReads(topic)])),
  'delete the DENY': mayTimeOut((site, topic) => site.deleteAcls([denyWrites(topic)])),
  'delete the ALLOW': mayTimeOut((site, topic) => site.deleteAcls([allowEveryone(topic)])),
  'delete the markers': completes((site, topic) => site.deleteAcls(markersOf(topic))),
  'commit an offset': completes(site => site.commit('source', 3)),
  'commit at the destination': mayTimeOut(site => site.commit('destination', 4)),
  'delete the group': completes(site => site.deleteGroup()),
  'write as an application': completes(site => site.write('application')),
  'write as a super user': decides(site => site.write('super user')),
  'commit a transaction': decides(site => site.write('transaction')),
  'leave a transaction open': mayTimeOut(site => site.write('open transaction')),
  'reconnect the link': completes(site => site.alterLink('request.timeout.ms', '29000')),
  'pause the link': decides(site => site.alterLink('cluster.link.paused', 'true')),
  'delete the link': decides(site => site.deleteLink()),
  'pause the mirror': decides(site => site.alterMirror('pause')),
  'promote the mirror': decides(site => site.alterMirror('promote')),
  'fail the mirror over': decides(site => site.alterMirror('failover')),
  'delete the mirror': decides(site => site.deleteTopic('destination')),
  abort: decides(site => site.abort()),
  'silence the source': mayTimeOut(site => site.silenceSource(OUTAGE_MS)),
  'revoke Alter': mayTimeOut(site => site.revokeAlter(OUTAGE_MS)),
} satisfies Record<string, Change>

export type ChangeName = keyof typeof CHANGES
export const CHANGE_NAMES = Object.keys(CHANGES) as readonly ChangeName[]
/** These affect every link to the source. */
export const OUTAGES: readonly ChangeName[] = ['silence the source', 'revoke Alter']
/** A promote waits for the operator after these. */
export const HOLD_A_PROMOTE: readonly ChangeName[] = [
  'leave a transaction open',
  'delete the ALLOW',
  'recreate the topic',
]
export const STATES = ['PREPARING', 'BLOCKING', 'DRAINING', 'PROMOTING', 'ROLLING_BACK'] as const

export interface History {
  readonly state: (typeof STATES)[number]
  readonly changes: readonly ChangeName[]
}

export const nameOf = ({ state, changes }: History): string => `in ${state}: ${changes.join(', then ')}`

const hasEnded = (status: CutoverStatus | undefined): boolean =>
  !status || status.state === 'COMPLETED' || status.state === 'ROLLED_BACK'

/** Returns a line that says in which state the changes began, and how the cutover ended. */
export async function runHistory(site: ChangingSite, history: History): Promise<string> {
  const ranks = history.changes.map(name => EXPECTATIONS.indexOf(CHANGES[name].expectation))
  const expectation = EXPECTATIONS[Math.max(...ranks, history.state === 'ROLLING_BACK' ? 1 : 0)]
  const timeoutMs = expectation === 'may time out' ? SHORT_TIMEOUT_MS : LONG_TIMEOUT_MS
  await site.begin(timeoutMs)
  const deadlineMs = site.nowMs() + timeoutMs
  const reached = await reach(site, history.state)
  for (const name of history.changes) await CHANGES[name].make(site, site.topics[0])
  const ended = await site.within(Math.max(0, deadlineMs - site.nowMs()) + site.slackMs, async () => {
    const status = await site.status()
    ok(hasEnded(status), `the cutover overran its timeout in ${status?.state}: ${status?.detail}`)
    return status
  })
  if (expectation === 'completes') equal(ended?.state, 'COMPLETED', ended?.detail)
  if (expectation === 'decides') doesNotMatch(ended?.detail ?? '', /timed out/)
  if (ended) await site.within(CHECKS_MS, () => assertTruthful(site, history))
  await site.within(CHECKS_MS, () => assertWritable(site, history, ended))
  if (ended) {
    await site.unblock()
    const entries = site.topics.flatMap(topic => [denyWrites(topic), allowEveryone(topic), ...markersOf(topic)])
    deepEqual(await presentOf(site, entries), [])
  }
  return `made in ${reached}, ended as ${ended?.state ?? 'a deleted link'} ${ended?.detail ?? ''}`
}

/** On a busy machine, the cutover may already be in a later state. */
async function reach(site: ChangingSite, state: History['state']): Promise<string | undefined> {
  const first = STATES.indexOf(state === 'ROLLING_BACK' ? 'DRAINING' : state)
  const check = async (): Promise<string | undefined> => {
    const status = await site.status()
    ok(hasEnded(status) || STATES.slice(first).some(later => later === status?.state), status?.detail)
    return status?.state
  }
  const reached = await site.within(LONG_TIMEOUT_MS, check, { isUrgent: true })
  return state === 'ROLLING_BACK' ? await site.abort().then(check) : reached
}

async function presentOf(site: ChangingSite, acls: readonly AclBinding[]): Promise<AclBinding[]> {
  const present = new Set((await site.sourceAcls()).map(aclText))
  return acls.filter(acl => present.has(aclText(acl)))
}

async function assertTruthful(site: ChangingSite, { changes }: History): Promise<void> {
  const status = await site.status()
  const denied = (await presentOf(site, site.topics.map(denyWrites))).map(({ resourceName }) => resourceName)
  deepEqual(status?.blockedTopics.toSorted(), denied)
  const hidesTopic = changes.some(name => /(delete|recreate) the (topic|mirror|ALLOW)|pause the link/.test(name))
  if (status?.state !== 'COMPLETED' || hidesTopic) return
  const sum = (offsets: readonly (readonly number[])[]): number => offsets.flat().reduce((all, end) => all + end, 0)
  const ends = await Promise.all(site.topics.map(topic => site.sourceEnds(topic)))
  equal(Math.max(0, status.strandedRecords), sum(ends) - sum(status.endOffsets), 'stranded records')
}

async function assertWritable(site: ChangingSite, { changes }: History, ended?: CutoverStatus): Promise<void> {
  for (const topic of site.topics) {
    const [atSource, here] = await Promise.all([
      site.isWritable('source', topic),
      site.isWritable('destination', topic),
    ])
    const isChanged = topic === site.topics[0]
    // The administrator may have deleted the one copy that was writable.
    const wasDeleted = atSource === undefined || (here === undefined && ended?.blockedTopics.includes(topic))
    // An operator's own promote has no timeout. While it waits, the cutover must keep the block and report it.
    const awaitsPromote =
      changes.includes('promote the mirror') &&
      changes.some(name => HOLD_A_PROMOTE.includes(name)) &&
      ended?.blockedTopics.includes(topic)
    ok(atSource || here || (isChanged && (wasDeleted || awaitsPromote)), `${topic} is writable on neither cluster`)
    const isOperatorsChoice = isChanged && changes.some(name => /the DENY|promote the|mirror over/.test(name))
    ok(!(atSource && here) || isOperatorsChoice || !ended, `${topic} is writable on both clusters`)
  }
}
