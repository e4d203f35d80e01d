/**
 * Lists the groups of a source, and finds out whether the list is complete. ListGroups cannot report that: each live
 * broker lists its own groups, so those of an offline coordinator are omitted without an error.
 */

import { type Clock, sleep } from '../../core/async/clock.ts'
import { type Coordinators, listGroups } from '../../kafka/client/group-requests.ts'
import type { MetadataResult } from '../../kafka/client/metadata-request.ts'
import type { Connections, NamesCall } from '../../kafka/client/shared-requests.ts'
import { sourceErrorForCode, sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { SourceError, type SourceGroupListing } from '../../link/ports/index.ts'

const OFFSETS_TOPIC = '__consumer_offsets'
/** The default is 50. */
const PROBED_PARTITIONS = 200
/** The first FindCoordinator of a cluster creates the offsets topic, and fails until that is done. */
const CREATION = { attempts: 10, intervalMs: 250 }

export interface GroupListerParts {
  readonly metadata: NamesCall<MetadataResult>
  readonly findCoordinators: NamesCall<Coordinators>
  readonly connections: Connections
  readonly clock: Clock
}

type Coverage = Pick<SourceGroupListing, 'problem' | 'isUnverified'>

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
  async list(signal?: AbortSignal): Promise<SourceGroupListing> {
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

  async #coverage({ topics, brokers }: MetadataResult, signal?: AbortSignal): Promise<Coverage> {
    const found = topics.get(OFFSETS_TOPIC)
    if (found?.kind === 'unauthorized') return await this.#probe(signal)
    if (found?.kind === 'unavailable')
      return { problem: sourceErrorForCode(found.errorCode, `describing topic ${OFFSETS_TOPIC}`) }
    if (found?.kind !== 'present') return {}
    const { partitions } = found.topic
    const offline = partitions.filter(({ leader }) => !brokers.some(({ id }) => id === leader)).length
    return offline === 0 ? {} : unavailable(`${offline} of ${partitions.length} partitions`)
  }

  /** FindCoordinator reveals an offline partition without a permission on the offsets topic. */
  async #probe(signal?: AbortSignal): Promise<Coverage> {
    const prefix = this.describableGroup ?? 'lockstep'
    for (let attempt = 1; prefix !== this.#refusedPrefix; attempt++) {
      const results = [...(await this.#parts.findCoordinators(probeIds(prefix), signal)).values()]
      const count = (code: number): number => results.filter(({ errorCode }) => errorCode === code).length
      const offline = count(ErrorCode.COORDINATOR_NOT_AVAILABLE)
      if (count(ErrorCode.NONE) === results.length) return {}
      if (offline === 0) this.#refusedPrefix = prefix
      else if (offline < results.length || attempt === CREATION.attempts) return unavailable('partitions')
      else await sleep(this.#parts.clock, CREATION.intervalMs, signal)
    }
    return { isUnverified: true }
  }
}

/** Whether the broker at this index leads a partition of the offsets topic, as far as the link can see. */
function mayCoordinate({ topics, brokers }: MetadataResult, index: number): boolean {
  const found = topics.get(OFFSETS_TOPIC)
  return found?.kind !== 'present' || found.topic.partitions.some(({ leader }) => leader === brokers[index]?.id)
}

const unavailable = (partitions: string): Coverage => ({
  problem: new SourceError(
    'retriable',
    `some groups cannot be read, because ${partitions} of ${OFFSETS_TOPIC} have no leader at the source`,
  ),
})

/** Group ids with consecutive Java hash codes, which therefore map to consecutive partitions of the offsets topic. */
const probeIds = (prefix: string): string[] =>
  Array.from(
    { length: PROBED_PARTITIONS },
    (_, index) => `${prefix}-probe-${String.fromCharCode(65 + Math.floor(index / 31), 65 + (index % 31))}`,
  )
