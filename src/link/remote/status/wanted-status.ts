/** Derives from the link state the records that `__lockstep_status` must hold. */

import type { Uuid } from '../../../core/uuid.ts'
import { version } from '../../../core/version.ts'
import type { TaskName } from '../../api/task-rows.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { syncsNoRetention } from '../../config/topic-rules.ts'
import type { Destination, StateRecord } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorTopicConfigs } from '../../state/mirror-topic-configs.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord, StopPointRecord } from '../../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../state/records/mirror-topic-state.ts'
import { stateKeyText } from '../../state/records/state-key.ts'
import type { KnownChains } from './known-chains.ts'
import type { MirrorChain } from './source-chain.ts'
import {
  clusterStatusRecord,
  linkStatusRecord,
  mirrorStatusRecord,
  reversalStatusRecord,
  stopPointStatusRecord,
} from './status-codec.ts'
import {
  clusterStatusKey,
  linkStatusKey,
  mirrorStatusKey,
  reversalStatusKey,
  stopPointStatusKey,
} from './status-key.ts'
import type { LinkIdentity, LinkStatus, PublishedConfig } from './status-records.ts'

/** The topic configs that a link may copy. Readers take all others from DescribeConfigs. */
const publishedConfigs = [
  'cleanup.policy',
  'compression.type',
  'delete.retention.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.difference.max.ms',
  'message.timestamp.type',
  'min.compaction.lag.ms',
  'retention.bytes',
  'retention.ms',
] as const

export interface WantedStatusParts {
  readonly desired: DesiredState
  readonly destination: Pick<Destination, 'clusterId' | 'fence' | 'appender' | 'reverseLimits'>
  readonly topicConfigs: Pick<MirrorTopicConfigs, 'of'>
  readonly chains: KnownChains
  runtime(linkId: Uuid): { task(name: TaskName): WhatTask | undefined; readonly identity?: LinkIdentity } | undefined
}

interface WhatTask {
  readonly errors: readonly { readonly message: string }[]
}

/** Published so that the peer of a bidirectional link does not sync back the offsets that this link writes. */
function syncedGroups({ mode, configs }: LinkRecord): string | undefined {
  if (mode !== 'BIDIRECTIONAL') return undefined
  return configs.get('consumer.offset.sync.enable') === 'true'
    ? (configs.get('consumer.offset.group.filters') ?? '')
    : ''
}

/** Published so that the peer applies this selection while it is the standby. */
const selectedTopics = ({ mode, configs }: LinkRecord): string | undefined =>
  mode === 'BIDIRECTIONAL' &&
  !configs.get('cluster.link.prefix') &&
  configs.get('auto.create.mirror.topics.enable') === 'true'
    ? configs.get('auto.create.mirror.topics.filters')
    : undefined

/** Published so that the peer knows which of its ACLs this cluster has copied. */
const syncedAcls = ({ mode, configs }: LinkRecord): string | undefined =>
  mode === 'BIDIRECTIONAL' && configs.get('acl.sync.enable') === 'true' ? configs.get('acl.filters') : undefined

interface OfLink {
  readonly identity: LinkIdentity | undefined
  readonly link: LinkRecord
  readonly problem: string | undefined
  readonly published: StateRecord
}

interface OfMirror {
  readonly record: MirrorRecord
  readonly linkName: string
  readonly chain: MirrorChain
  readonly configs: readonly PublishedConfig[]
  readonly deniedWriters: readonly string[]
  readonly records: ReadonlyMap<string, StateRecord>
}

/** Caches encoded records, because few of thousands of mirrors change at a time. */
export class WantedStatus {
  readonly #parts: WantedStatusParts
  #ofLinks = new Map<Uuid, OfLink>()
  #ofMirrors = new Map<string, OfMirror>()

  constructor(parts: WantedStatusParts) {
    this.#parts = parts
  }

  /**
   * All records by key, with the cluster record last. `recheck` also rereads topic configs and source epochs, which can
   * change while the mirror's record does not.
   */
  records({ recheck }: { recheck: boolean }): Map<string, StateRecord> {
    const { desired, destination, chains } = this.#parts
    const wanted = new Map<string, StateRecord>()
    const ofLinks = new Map<Uuid, OfLink>()
    for (const link of desired.links()) {
      const known = this.#ofLinks.get(link.linkId)
      const runtime = this.#parts.runtime(link.linkId)
      const identity = runtime?.identity
      const problem = runtime?.task('PeerCheck')?.errors[0]?.message
      const isSame = known?.link === link && known.problem === problem && known.identity === identity
      const published = isSame ? known.published : linkStatusRecord({ ...linkStatus(link, problem), ...identity })
      ofLinks.set(link.linkId, { link, problem, identity, published })
      wanted.set(stateKeyText(linkStatusKey(link.linkId)), published)
    }
    this.#ofLinks = ofLinks
    const ofMirrors = new Map<string, OfMirror>()
    for (const record of desired.mirrors()) {
      const text = stateKeyText(mirrorStatusKey(record.linkId, record.mirrorTopic))
      const of = { record, linkName: desired.link(record.linkId)?.name ?? '', chain: chains.of(record) }
      const known = this.#ofMirrors.get(text)
      // The source epochs of a stop point are not part of the mirror's record.
      const mayBeOutdated = recheck && record.stopPoints.length > 0
      const isSame =
        !mayBeOutdated && known?.record === record && known.linkName === of.linkName && known.chain === of.chain
      const configs = isSame && !recheck ? known.configs : this.#configsOf(record)
      const deniedWriters = destination.fence?.deniedWriters(record.mirrorTopic) ?? []
      const kept =
        isSame && areEqual(configs, known.configs) && deniedWriters.join() === known.deniedWriters.join()
          ? known
          : { ...of, configs, deniedWriters, records: this.#encoded({ ...of, configs, deniedWriters }) }
      ofMirrors.set(text, kept)
      for (const [key, published] of kept.records) wanted.set(key, published)
    }
    this.#ofMirrors = ofMirrors
    if (recheck) chains.keep(desired.mirrors())
    const hasPeer = desired.links().some(({ mode }) => mode === 'BIDIRECTIONAL')
    const { blocker, weakness } = (hasPeer ? destination.reverseLimits?.() : undefined) ?? {}
    const cluster = {
      clusterId: destination.clusterId,
      release: version,
      takesReverses: blocker === undefined,
      rebatches: destination.appender.comparison === 'record',
      reverseBlocker: blocker,
      fenceWeakness: weakness,
    }
    return wanted.set(stateKeyText(clusterStatusKey), clusterStatusRecord(cluster))
  }

  /** The mirror's own record and those of its stop points. */
  #encoded({ record, linkName, chain, configs, deniedWriters }: Omit<OfMirror, 'records'>): Map<string, StateRecord> {
    const { linkId, mirrorTopic, topicId, state, stateEpoch, stateTimeMs, startOffsets } = record
    const of = { linkId, mirrorTopic, topicId }
    const mirror = mirrorStatusRecord({
      ...of,
      linkName,
      state,
      stateEpoch,
      stateTimeMs,
      partitions: startOffsets.length,
      chain: chain.hops,
      chainEnd: chain.end,
      configs,
      deniedWriters,
      heldLimits: [...(record.retentionHold?.limits ?? [])].map(([name, value]) => ({ name, value })),
    })
    const records = new Map([[stateKeyText(mirrorStatusKey(linkId, mirrorTopic)), mirror]])
    if (record.reversal) {
      const { request, paused, sealedOffsets, withdrawn, abortedTransactions, windowMs, hurried } = record.reversal
      const key = stateKeyText(reversalStatusKey(linkId, mirrorTopic))
      const progress = { request, paused, sealedOffsets, withdrawn, abortedTransactions, windowMs }
      const admitsWriters = isOrdinaryLog(state) && record.reversal.writers !== 'refused'
      const isUnfenced = record.reversal.isUnfenced === true
      const more = { admitsWriters, isUnfenced, isHurried: hurried, reason: record.reason ?? '' }
      records.set(key, reversalStatusRecord({ ...of, stateEpoch, ...progress, ...more }))
    }
    const { sourceClusterId, sourceTopicId, stopPoints } = record
    for (const stop of stopPoints) {
      const { partition, stopOffset, lastSourceEpoch, timeMs, ofSource, logStartOffset } = stop
      const sourceEpochs = this.#parts.desired.epochRanges(topicId, partition, sourceClusterId)
      const point = { ...of, partition, sourceClusterId, sourceTopicId, stopOffset, lastSourceEpoch, timeMs, ofSource }
      const abortedFrom = stop.abortedFrom ?? abortedFromWriters(stop)
      const key = stateKeyText(stopPointStatusKey(linkId, mirrorTopic, partition))
      records.set(key, stopPointStatusRecord({ ...point, sourceEpochs, abortedFrom, logStartOffset }))
    }
    return records
  }

  #configsOf({ topicId, state }: MirrorRecord): PublishedConfig[] {
    const configs: PublishedConfig[] = []
    for (const name of state === 'STOPPED' ? [] : publishedConfigs) {
      const config = this.#parts.topicConfigs.of(topicId, name)
      if (config) configs.push({ name, value: config.value, overridden: config.overridden })
    }
    return configs
  }
}

/** For a stop point of an older version. 0 if it does not list all aborted transactions. */
function abortedFromWriters({ openTransactions, splitWriters = [] }: StopPointRecord): number | undefined {
  if (openTransactions === 0) return undefined
  const offsets = splitWriters.map(({ abortedOffset }) => abortedOffset).filter(offset => offset >= 0)
  return offsets.length < openTransactions ? 0 : Math.min(...offsets)
}

const areEqual = (a: readonly PublishedConfig[], b: readonly PublishedConfig[]): boolean =>
  a.length === b.length &&
  a.every(({ value, overridden }, at) => value === b[at]?.value && overridden === b[at].overridden)

function linkStatus(link: LinkRecord, problem: string | undefined): LinkStatus {
  const { linkId, name, mode, remoteClusterId, createdTimeMs, configs } = link
  const isPaused = new LinkConfigs(configs).must('cluster.link.paused')
  const filters = { groupFilters: syncedGroups(link), topicFilters: selectedTopics(link), aclFilters: syncedAcls(link) }
  const sitePrincipals = mode === 'BIDIRECTIONAL' ? new LinkConfigs(configs).must('acl.sync.site.principals') : []
  const keepsRetention = syncsNoRetention(configs)
  return {
    linkId,
    name,
    mode,
    remoteClusterId,
    createdTimeMs,
    ...filters,
    sitePrincipals,
    keepsRetention,
    isPaused,
    problem,
  }
}
