/**
 * Lists the groups of a cluster, and finds out whether the list is complete. ListGroups cannot report that: each live
 * broker lists its own groups, so those of an offline coordinator are omitted without an error.
 */

import { type Clock, sleep } from '../../core/async/clock.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { type Coordinators, listGroups } from './group-requests.ts'
import type { TopicResult } from './metadata-request.ts'
import type { Connections, NamesCall } from './shared-requests.ts'
import { sourceErrorForCode, sourceErrorOf } from './source-error-of.ts'

const OFFSETS_TOPIC = '__consumer_offsets'
export const SHARE_STATE_TOPIC = '__share_group_state'
/** The default is 50. */
const PROBED_PARTITIONS = 200
/** The first FindCoordinator of a cluster creates the offsets topic, and fails until that is done. */
const CREATION = { attempts: 10, intervalMs: 250 }

type LedTopic = { readonly partitions: readonly { readonly leader: number }[] }

/** The part of a Metadata response that shows the coordinators. `brokers` has the live ones. */
export interface CoordinatorMetadata {
  readonly brokers: readonly { readonly id: number }[]
  readonly topics: ReadonlyMap<string, Exclude<TopicResult, { kind: 'present' }> | { kind: 'present'; topic: LedTopic }>
}

export interface GroupListerParts {
  readonly cluster: 'source' | 'destination'
  readonly metadata: NamesCall<CoordinatorMetadata>
  /** For a principal that may not describe the offsets topic. Without it, such a listing is unverified. */
  readonly probe?: { readonly findCoordinators: NamesCall<Coordinators>; readonly clock: Clock }
  readonly connections: Connections
}

interface Coverage {
  readonly problem?: SourceError
  readonly isUnverified?: boolean
}

type GroupListing = Coverage & { readonly groups: Awaited<ReturnType<typeof listGroups>> }

/** False if the principal may not describe the topic. Kafka reports the start offset -1 during such an outage. */
export async function hasOfflineShareCoordinator(metadata: GroupListerParts['metadata'], signal?: AbortSignal) {
  const { topics, brokers } = await metadata([SHARE_STATE_TOPIC], signal)
  const found = topics.get(SHARE_STATE_TOPIC)
  return found?.kind === 'present' && offlinePartitions(found.topic, brokers) > 0
}

const offlinePartitions = ({ partitions }: LedTopic, brokers: CoordinatorMetadata['brokers']): number =>
  partitions.filter(({ leader }) => !brokers.some(({ id }) => id === leader)).length

export class GroupLister {
  /** A group that the link may describe. An ACL on a prefix of it also covers the probes that start with it. */
  describableGroup: string | undefined
  readonly #parts: GroupListerParts
  /** Each refusal is a line in the broker's authorizer log, so a refused probe is not repeated. */
  #refusedPrefix: string | undefined

  constructor(parts: GroupListerParts) {
    this.#parts = parts
  }

  /** Rejects if no broker lists its groups. */
  async list(signal?: AbortSignal): Promise<GroupListing> {
    const { connections } = this.#parts
    const metadata = await this.#parts.metadata([OFFSETS_TOPIC], signal)
    const [lists, coverage] = await Promise.all([
      Promise.allSettled(metadata.brokers.map(async ({ id }) => listGroups(await connections.to(id), id))),
      this.#coverage(metadata, signal),
    ])
    const failures = lists.flatMap(list => (list.status === 'rejected' ? sourceErrorOf(list.reason) : []))
    if (failures[0] && failures.length === lists.length) throw failures[0]
    const groups = lists.flatMap(list => (list.status === 'fulfilled' ? list.value : []))
    const missed = lists.find((list, index) => list.status === 'rejected' && mayCoordinate(metadata, index))
    return { groups, ...coverage, ...(missed?.status === 'rejected' && { problem: sourceErrorOf(missed.reason) }) }
  }

  async #coverage({ topics, brokers }: CoordinatorMetadata, signal?: AbortSignal): Promise<Coverage> {
    const found = topics.get(OFFSETS_TOPIC)
    if (found?.kind === 'unauthorized') return await this.#probe(signal)
    if (found?.kind === 'unavailable')
      return { problem: sourceErrorForCode(found.errorCode, `describing topic ${OFFSETS_TOPIC}`) }
    if (found?.kind !== 'present') return {}
    const offline = offlinePartitions(found.topic, brokers)
    return offline === 0 ? {} : this.#unavailable(`${offline} of ${found.topic.partitions.length} partitions`)
  }

  /** FindCoordinator reveals an offline partition without a permission on the offsets topic. */
  async #probe(signal?: AbortSignal): Promise<Coverage> {
    const { probe } = this.#parts
    const prefix = this.describableGroup ?? 'lockstep'
    for (let attempt = 1; probe && prefix !== this.#refusedPrefix; attempt++) {
      const results = [...(await probe.findCoordinators(probeIds(prefix), signal)).values()]
      const count = (code: number): number => results.filter(({ errorCode }) => errorCode === code).length
      const offline = count(ErrorCode.COORDINATOR_NOT_AVAILABLE)
      if (count(ErrorCode.NONE) === results.length) return {}
      if (offline === 0) this.#refusedPrefix = prefix
      else if (offline < results.length || attempt === CREATION.attempts) return this.#unavailable('partitions')
      else await sleep(probe.clock, CREATION.intervalMs, signal)
    }
    return { isUnverified: true }
  }

  #unavailable(partitions: string): Coverage {
    const cause = `${partitions} of ${OFFSETS_TOPIC} have no leader at the ${this.#parts.cluster}`
    return { problem: new SourceError('retriable', `some groups cannot be read, because ${cause}`) }
  }
}

/** Whether the broker at this index leads a partition of the offsets topic, as far as the link can see. */
function mayCoordinate({ topics, brokers }: CoordinatorMetadata, index: number): boolean {
  const found = topics.get(OFFSETS_TOPIC)
  return found?.kind !== 'present' || found.topic.partitions.some(({ leader }) => leader === brokers[index]?.id)
}

/** Group ids with consecutive Java hash codes, which therefore map to consecutive partitions of the offsets topic. */
const probeIds = (prefix: string): string[] =>
  Array.from(
    { length: PROBED_PARTITIONS },
    (_, index) => `${prefix}-probe-${String.fromCharCode(65 + Math.floor(index / 31), 65 + (index % 31))}`,
  )
