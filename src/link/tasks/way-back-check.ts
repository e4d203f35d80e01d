/**
 * Checks that the primary's half of a link may read the peer's mirrors. That half reads none of them until a switchover
 * or a failback, which would then leave the new primary without a standby.
 */
import type { Clock } from '../../core/async/clock.ts'
import { listed } from '../../core/listed.ts'
import type { TaskError } from '../api/statuses.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { MirrorStatus } from '../remote/status/status-records.ts'
import { queryTopics } from './query-topics.ts'
import { taskErrorOf } from './sync-task.ts'

/** Limits the average load on the standby to 20 topics per second. */
const PERIOD_MS_PER_TOPIC = 50

/** A mirror with a prefix is never reversed. */
export const reversibleTopics = (ofPeer: readonly MirrorStatus[]): string[] =>
  ofPeer.flatMap(({ mirrorTopic, state, chain }) =>
    state === 'ACTIVE' && chain[0]?.topic === mirrorTopic ? mirrorTopic : [],
  )

export class WayBackCheck {
  readonly #clock: Clock
  #dueMs = Number.NEGATIVE_INFINITY
  #denied: readonly string[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** `ofPeer` are the peer's mirrors of the link. */
  async errors(source: SourceCluster, ofPeer: readonly MirrorStatus[], signal: AbortSignal): Promise<TaskError[]> {
    const names = reversibleTopics(ofPeer)
    if (this.#clock.monotonicMs() >= this.#dueMs || (await this.#seemsGranted(source, names, signal))) {
      this.#denied = await this.#deniedOf(source, names, signal)
      this.#dueMs = this.#clock.monotonicMs() + names.length * PERIOD_MS_PER_TOPIC
    }
    if (this.#denied.length === 0) return []
    const [user] = await source.admin.ownUserNames().catch(() => [])
    const message =
      `after a switchover or a failback, the link could not read ${listed(this.#denied, 3)}. At the standby, grant ` +
      `${user === undefined ? "the link's principal" : `the user "${user}"`} READ and DESCRIBE_CONFIGS on the mirrors, and DESCRIBE on the groups, or remove a DENY that overrides them`
    return [{ code: 'AUTHORIZATION_ERROR', message }]
  }

  /** One denied topic stands for all, so that the error ends soon after a grant. */
  async #seemsGranted(source: SourceCluster, names: readonly string[], signal: AbortSignal): Promise<boolean> {
    const [first] = this.#denied
    if (first === undefined) return false
    return !names.includes(first) || (await this.#deniedOf(source, [first], signal)).length === 0
  }

  /** A topic that cannot be described for another reason keeps its last result. */
  async #deniedOf(source: SourceCluster, names: readonly string[], signal: AbortSignal): Promise<string[]> {
    const { found, errors } = await queryTopics(names, some => source.describeTopics(some, signal), signal).catch(
      error => ({ found: [], errors: names.map(topic => taskErrorOf(error, { topic })) }),
    )
    const before = new Set(this.#denied)
    return [
      ...found.flatMap(({ name, mayRead }) => (mayRead === false ? name : [])),
      ...errors.flatMap(({ code, topic = '' }) => (code === 'AUTHORIZATION_ERROR' || before.has(topic) ? topic : [])),
    ].sort()
  }
}
