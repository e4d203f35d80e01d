/** Runs one link on this node: its source connection, probe, tasks and mirrors. The reconciler drives it. */

import { SerialQueue } from '../../core/async/serial-queue.ts'
import { Suspensions } from '../../core/async/suspensions.ts'
import { LimitedWarning } from '../../core/limited-warning.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { TaskName } from '../api/task-rows.ts'
import { connectionSettings, tunnelSettings } from '../config/connection-settings.ts'
import { forwardsProduce } from '../config/forwarding-configs.ts'
import { LinkConfigs } from '../config/link-configs.ts'
import { isInbound } from '../config/tunnel-configs.ts'
import { LinkSets } from '../consistency/link-sets.ts'
import { AuditQueue } from '../mirror/gaps/audit-queue.ts'
import type { MirrorSettings } from '../mirror/mirror-partition.ts'
import { MirrorTopic } from '../mirror/mirror-topic.ts'
import { TransactionalIds } from '../mirror/partition/transactional-ids.ts'
import { RecoveryLimits } from '../mirror/recovery-limits.ts'
import { type FetchWarnings, fetchWarningsOf } from '../mirror/transient-errors.ts'
import { type SourceCluster, SourceError, type SourceProbe } from '../ports/index.ts'
import { PrimarySides } from '../remote/status/primary-sides.ts'
import { SourceStatus } from '../remote/status/source-status.ts'
import type { LinkIdentity } from '../remote/status/status-records.ts'
import { AutoCreation } from '../remote/topics/auto-creation.ts'
import { createsMirrors, type SharedSelection, sharedSelection } from '../remote/topics/shared-selection.ts'
import { hasEndedCut } from '../state/cut-visibility.ts'
import { healthyLink, type LinkHealth } from '../state/link-health.ts'
import { blockPhaseOf } from '../state/records/cutover-record.ts'
import { differsOnlyInProgress, type LinkRecord } from '../state/records/link-record.ts'
import { isFetched } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { SyncWrites } from '../state/sync-writes.ts'
import { noLastRound } from '../tasks/acls/acl-sync.ts'
import type { WithheldChanges } from '../tasks/acls/acl-verdicts.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import type { ReportOf } from '../tasks/recovery/mirrored-offsets.ts'
import { isFollowedProgress, RecoveryPoints } from '../tasks/recovery/recovery-points.ts'
import type { SelectedTopics } from '../tasks/recovery/unmirrored-topics.ts'
import { LinkSchemas } from '../tasks/schemas/link-schemas.ts'
import type { SyncTask } from '../tasks/sync-task.ts'
import { selectedTopics } from '../tasks/topics/auto-create-mirrors.ts'
import { RecordComparison } from '../tasks/topics/record-comparison.ts'
import { SourceActivity } from '../tasks/topics/source-activity.ts'
import { StrandedRecords } from '../tasks/topics/stranded-records.ts'
import { stallMsOf } from '../tasks/topics/watchdog.ts'
import { LinkProbe } from './link-probe.ts'
import { autoCreateParts, linkTasks, type TaskedLink } from './link-tasks.ts'
import { LinkTunnel } from './link-tunnel.ts'

interface Connection {
  readonly text: string
  readonly source: SourceCluster
  readonly status: SourceStatus
  readonly transactionalIds: TransactionalIds
  readonly stallMs: number
}

export class LinkRuntime {
  readonly linkId: Uuid
  readonly #parts: EngineParts
  readonly #onChange: () => void
  readonly #queue = new SerialQueue()
  readonly #audits = new AuditQueue()
  readonly #delayedAppends: LimitedWarning
  readonly #fetchWarnings: FetchWarnings
  readonly #suspensions: Suspensions
  readonly #mirrors = new Map<string, MirrorTopic>()
  #link: LinkRecord
  #configs: LinkConfigs
  #mirrorSettings: MirrorSettings
  #connection: Connection | undefined
  #probe: LinkProbe | undefined
  #tasks: readonly SyncTask[] = []
  /** Mirrors that are not fetched while a promote checks them. */
  readonly #frozen = new Set<string>()
  /** Survives reconnects. */
  readonly groupStates: GroupSyncStates
  readonly recoveryLimits: RecoveryLimits
  /** By topic id, why the last attempt to complete a promote or failover failed. */
  readonly stopBlockers = new Map<Uuid, string>()
  readonly autoCreation = new AutoCreation()
  readonly withheldAclChanges: WithheldChanges = { latest: undefined }
  #lastAclRound = noLastRound()
  /** For the status topic. Only a change replaces it. */
  identity: LinkIdentity = {}
  readonly activity: SourceActivity
  readonly tunnel: LinkTunnel
  readonly stranded: StrandedRecords
  readonly comparison: RecordComparison
  readonly schemas: LinkSchemas
  readonly sets: LinkSets
  readonly #writes = new SyncWrites()
  #heldBackBeforeMs = 0
  /** This node was the link coordinator in the last round. */
  #coordinated = false
  #hadProgressTopic = false
  #closed = false

  /** By the current records, and the peer's status as it was last read. */
  readonly sides = (): PrimarySides => new PrimarySides(this.#parts, this.linkId, this.status?.latest)
  readonly selection = (): SharedSelection => sharedSelection(this.#configs, this.sides)

  constructor(link: LinkRecord, parts: EngineParts, onChange: () => void) {
    this.linkId = link.linkId
    this.#parts = { ...parts, logger: parts.logger.child({ link: link.name }) }
    this.#onChange = onChange
    this.#delayedAppends = new LimitedWarning(
      'a mirror partition cannot append',
      { lines: 5, windowMs: 10_000 },
      this.#parts,
    )
    this.#fetchWarnings = fetchWarningsOf(this.#parts)
    this.#suspensions = new Suspensions(parts.clock)
    this.groupStates = new GroupSyncStates(
      new RecoveryPoints(parts, {
        linkId: link.linkId,
        configs: () => this.#configs,
        selectedTopics: (...query) => this.selectedTopics(...query),
        reportOf: this.reportOf,
      }),
    )
    this.recoveryLimits = new RecoveryLimits(parts.desired, link.linkId, () => this.#configs)
    this.activity = new SourceActivity(parts.clock, {
      directQuietMsOf: mirror => this.#directQuietMsOf(mirror),
      blockOf: ({ mirrorTopic }) => blockPhaseOf(parts.desired.link(link.linkId)?.cutover, mirrorTopic),
    })
    this.comparison = new RecordComparison(this.#parts, link.linkId, this.groupStates.activity)
    this.stranded = new StrandedRecords(this.#parts, link.linkId)
    this.schemas = new LinkSchemas({ ...this.#parts, sides: this.sides }, link.linkId, () => this.#configs)
    this.sets = new LinkSets(this.#parts, this)
    this.tunnel = new LinkTunnel(this.#parts, {
      remoteClusterId: () => parts.desired.link(link.linkId)?.remoteClusterId,
      acceptClusterId: clusterId => this.acceptClusterId(clusterId),
      onConnected: () => this.#probe?.health.failure && this.#probe.start(),
    })
    this.#link = link
    this.#configs = new LinkConfigs(link.configs)
    this.#mirrorSettings = mirrorSettingsOf(this.#configs)
  }

  readonly reportOf: ReportOf = ({ mirrorTopic, topicId }, partition) => {
    if (!this.#parts.destination.leads(topicId, partition)) return this.#parts.nodes.reports.of(topicId, partition)
    const running = this.mirror(mirrorTopic)
    return running?.topicId === topicId ? running.metrics[partition] : undefined
  }

  /** Undefined unless the link forwards produce requests, and the leaders of all partitions know their traffic. */
  #directQuietMsOf({ mirrorTopic, topicId, startOffsets }: MirrorRecord): number | undefined {
    if (!forwardsProduce(this.#configs.overrides)) return undefined
    const { destination, nodes, clock } = this.#parts
    const times = startOffsets.map((_, partition) => {
      const report = destination.leads(topicId, partition)
        ? this.mirror(mirrorTopic)?.metrics[partition]?.progressAt(clock.monotonicMs())
        : nodes.reports.of(topicId, partition)
      return report?.traffic?.directQuietMs ?? undefined
    })
    return times.every(ms => ms !== undefined) ? Math.min(...times) : undefined
  }

  selectedTopics(...[mirrored, { source, signal, onListed }]: Parameters<SelectedTopics>): ReturnType<SelectedTopics> {
    const { linkId, status, configs, health, autoCreation, selection } = this
    if (!status || !createsMirrors(configs, selection)) return undefined
    const list = async (): Promise<string[]> => {
      const link = { linkId, source, status, configs, health, autoCreation, selection }
      return await selectedTopics(
        { ...autoCreateParts(this.#parts, link, signal), readStatus: () => status.recent() },
        mirrored,
        onListed,
      )
    }
    return list()
  }

  get configs(): LinkConfigs {
    return this.#configs
  }

  get health(): LinkHealth {
    const probed = this.#probe?.health ?? healthyLink
    const tunnelled = isInbound(this.#configs.overrides) && probed.state !== 'FAILED'
    return tunnelled ? this.tunnel.worseOf(probed) : probed
  }

  get lastProbe(): SourceProbe | undefined {
    return this.#probe?.last
  }

  /** The connection to the remote cluster. */
  get source(): SourceCluster | undefined {
    return this.#connection?.source
  }

  /** What the remote cluster publishes of its own mirrors. */
  get status(): SourceStatus | undefined {
    return this.#connection?.status
  }

  /** Total time that throttles delayed fetches, over all connections since the link started on this node. */
  get heldBackMs(): number {
    return this.#heldBackBeforeMs + (this.#connection?.source.fetcher.heldBackMs ?? 0)
  }

  task(name: TaskName): SyncTask | undefined {
    return this.#tasks.find(task => task.name === name)
  }

  mirror(mirrorTopic: string): MirrorTopic | undefined {
    return this.#mirrors.get(mirrorTopic)
  }

  /** Brings the running link in line with its records. Never waits for the source. */
  apply(link: LinkRecord, mirrors: readonly MirrorRecord[]): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#closed) return
      await this.#connect(link)
      this.#coordinate()
      if (this.schemas.changed()) this.task('SchemaSync')?.start()
      // The task would not notice the link's first progress topic until its next round.
      const hasProgressTopic = mirrors.some(record => isFollowedProgress(this.#configs, record))
      if (hasProgressTopic && !this.#hadProgressTopic) this.task('RecoveryPoints')?.start()
      this.#hadProgressTopic = hasProgressTopic
      await this.#applyMirrors(mirrors)
    })
  }

  /** Stops fetching one mirror. Nothing is appended to it after the promise resolves. */
  stopFetching(mirrorTopic: string): Promise<void> {
    return this.#queue.run(async () => this.#mirrors.get(mirrorTopic)?.stop())
  }

  /** True if the current state requires this mirror to be fetched. */
  fetches(mirrorTopic: string, topicId: Uuid): boolean {
    const record = this.#parts.desired.mirror(this.linkId, mirrorTopic)
    return record?.topicId === topicId && this.#shouldFetch(record)
  }

  /**
   * Stops fetching this mirror on this node until the returned function is called. It bypasses the queue: a queued
   * disconnect waits for the calling task, so queueing would deadlock.
   */
  async freezeFetching(mirrorTopic: string): Promise<() => void> {
    const release = () => {
      this.#frozen.delete(mirrorTopic)
      this.#onChange()
    }
    this.#frozen.add(mirrorTopic)
    try {
      await this.#mirrors.get(mirrorTopic)?.stop()
    } catch (error) {
      release()
      throw error
    }
    return release
  }

  /** See `Forwarder.drain`. */
  async drainForwarding(mirrorTopic: string): Promise<void> {
    const record = this.#parts.desired.mirror(this.linkId, mirrorTopic)
    if (record) await this.#parts.forwarding.drain(record.topicId)
  }

  /** Resolves when the sync writes in flight have finished. Sends no request to the source. */
  async syncsSettled(): Promise<void> {
    await this.#writes.settled()
    await this.groupStates.turns.idle()
  }

  /** Stops everything and waits for it. */
  close(): Promise<void> {
    return this.#queue.run(async () => {
      this.#closed = true
      await this.#disconnect()
      await this.schemas.close()
      await this.tunnel.apply(undefined)
    })
  }

  /** Forgets what this node has seen as the link coordinator. */
  forgetTerm(): void {
    this.#coordinated = false
    this.status?.forget()
    this.schemas.forgetTerm()
    this.stranded.forget()
    this.autoCreation.listed = new Map()
    this.groupStates.clear()
    this.withheldAclChanges.latest = undefined
    this.#lastAclRound = { ...noLastRound(), inFlight: this.#lastAclRound.inFlight }
  }

  /** Starts the tasks at once when this node becomes the link coordinator. */
  #coordinate(): void {
    const isCoordinator = this.#parts.coordinates()
    if (isCoordinator && !this.#coordinated) for (const task of this.#tasks) task.start()
    this.#coordinated = isCoordinator
  }

  /** Connects, or reconnects if the connection settings changed. Mirrors resume at their log end offsets. */
  async #connect(link: LinkRecord): Promise<void> {
    const isChanged = link !== this.#link && !differsOnlyInProgress(link, this.#link)
    this.#link = link
    if (isChanged) {
      this.#configs = new LinkConfigs(link.configs)
      this.#mirrorSettings = mirrorSettingsOf(this.#configs)
      this.#probe?.settingsChanged()
      for (const task of this.#tasks) task.start()
    }
    const isSuspended = link.mode === 'SOURCE' && this.#configs.must('cluster.link.paused')
    await this.tunnel.apply(isSuspended ? undefined : tunnelSettings(this.#configs, link.name))
    if (link.mode === 'SOURCE') return
    const settings = {
      ...connectionSettings(this.#configs, link),
      isolation: this.#parts.destination.appender.isolation,
    }
    const text = JSON.stringify(settings)
    const bytesPerSecond = this.#configs.value('mirror.max.bytes.per.second')
    this.#connection?.source.fetcher.limitRate(bytesPerSecond)
    if (this.#connection?.text === text) return
    await this.#disconnect()
    const source = this.#parts.sources.open(settings, () => this.#probe?.soon())
    source.fetcher.limitRate(bytesPerSecond)
    const clusterId = () => this.#parts.desired.link(this.linkId)?.remoteClusterId
    const status = new SourceStatus({ source, clusterId, clock: this.#parts.clock })
    const transactionalIds = new TransactionalIds(source, this.#parts.clock)
    this.#connection = { text, source, status, transactionalIds, stallMs: stallMsOf(settings) }
    this.#probe = new LinkProbe({
      source: () => source,
      topics: () => this.#followed().map(({ sourceTopic }) => sourceTopic),
      checkClusterId: clusterId => this.acceptClusterId(clusterId),
      onChange: health => {
        // Topics created at the source during an outage need not wait for the next period.
        if (health.state === 'ACTIVE') this.task('AutoCreateMirror')?.start()
        this.#onChange()
      },
      settings: () => ({
        periodMs: this.#configs.must('availability.check.ms'),
        threshold: isInbound(link.configs) ? 1 : this.#configs.must('availability.check.consecutive.failure.threshold'),
      }),
      clock: this.#parts.clock,
      random: this.#parts.random,
      logger: this.#parts.logger,
    })
    this.#probe.start()
    this.#tasks = linkTasks(this.#parts, this.#taskedLink(source, status))
    for (const task of this.#tasks) task.start()
  }

  #taskedLink(source: SourceCluster, status: SourceStatus): TaskedLink {
    const runtime = this
    return {
      linkId: this.linkId,
      source,
      status,
      groupStates: this.groupStates,
      autoCreation: this.autoCreation,
      activity: this.activity,
      stranded: this.stranded,
      comparison: this.comparison,
      schemas: this.schemas,
      sets: this.sets,
      withheldAclChanges: this.withheldAclChanges,
      lastAclRound: () => this.#lastAclRound,
      noteIdentity: identity => {
        const isNew = JSON.stringify(identity) !== JSON.stringify(this.identity)
        if (isNew) this.identity = identity
        return isNew
      },
      writes: this.#writes,
      sides: this.sides,
      selection: this.selection,
      get configs() {
        return runtime.#configs
      },
      get health() {
        return runtime.health
      },
      get followed() {
        return runtime.#followed()
      },
      get running() {
        return runtime.#mirrors.values()
      },
      mirror: mirrorTopic => this.#mirrors.get(mirrorTopic),
      task: name => this.task(name),
      freezeFetching: mirrorTopic => this.freezeFetching(mirrorTopic),
    }
  }

  async #disconnect(): Promise<void> {
    await Promise.all([...this.#mirrors.values()].map(mirror => mirror.stop()))
    this.#mirrors.clear()
    // Close the status reader first, because tasks may be waiting for it.
    await this.#connection?.status.close()
    await this.#connection?.transactionalIds.close()
    await Promise.all([this.#probe?.stop(), ...this.#tasks.map(task => task.stop())])
    this.#tasks = []
    await this.#connection?.source.close()
    this.#heldBackBeforeMs += this.#connection?.source.fetcher.heldBackMs ?? 0
    this.#connection = undefined
    this.#probe = undefined
  }

  async #applyMirrors(mirrors: readonly MirrorRecord[]): Promise<void> {
    const wanted = new Map(mirrors.map(record => [record.mirrorTopic, record]))
    for (const [name, running] of this.#mirrors) {
      const record = wanted.get(name)
      if (record?.topicId === running.topicId && record.state !== 'STOPPED') continue
      await running.stop()
      this.#mirrors.delete(name)
    }
    for (const record of mirrors) {
      if (record.state === 'STOPPED') continue
      const mirror = this.#mirrors.get(record.mirrorTopic) ?? this.#open(record)
      await mirror?.apply(record, this.#shouldFetch(record))
    }
  }

  #followed(): MirrorRecord[] {
    return this.#parts.desired.mirrorsOf(this.linkId).filter(record => this.#shouldFetch(record))
  }

  #shouldFetch(record: MirrorRecord): boolean {
    if (!isFetched(record) || this.#frozen.has(record.mirrorTopic)) return false
    if (this.#parts.frozenTopicIds.has(record.topicId) || hasEndedCut(this.#parts.desired, record)) return false
    if (this.#configs.must('cluster.link.paused')) return false
    // The bootstrap servers belong to a different cluster. Fetching would append its records to the mirror.
    return this.health.failure !== 'cluster-id'
  }

  #open(record: MirrorRecord): MirrorTopic | undefined {
    if (!this.#connection) return undefined
    const { source, transactionalIds, stallMs } = this.#connection
    const mirror = new MirrorTopic({
      ...this.#parts,
      record,
      source,
      transactionalIds,
      stallMs,
      audits: this.#audits,
      recoveryLimits: this.recoveryLimits,
      delayedAppends: this.#delayedAppends,
      fetchWarnings: this.#fetchWarnings,
      suspensions: this.#suspensions,
      settings: () => this.#mirrorSettings,
    })
    this.#mirrors.set(record.mirrorTopic, mirror)
    return mirror
  }

  /** Durably pins the first remote cluster id. Throws SourceError for any other id, and for this cluster's own. */
  async acceptClusterId(found: string): Promise<void> {
    const { desired, destination, linkChanges, logger } = this.#parts
    const link = desired.link(this.linkId)
    if (!link) return
    if (found === destination.clusterId)
      throw new SourceError('cluster-id', `the bootstrap servers belong to this cluster itself (${found})`)
    if (link.remoteClusterId === undefined) {
      if (!this.#parts.coordinates())
        throw new SourceError('retriable', 'the link coordinator has not reached the remote cluster yet')
      logger.info('pinned the remote cluster id', { remoteClusterId: found })
      await linkChanges.update(this.linkId, current => ({ ...current, remoteClusterId: found }))
    } else if (link.remoteClusterId !== found)
      throw new SourceError(
        'cluster-id',
        `the bootstrap servers belong to cluster ${found}, but the link is bound to ${link.remoteClusterId}`,
      )
  }
}

const mirrorSettingsOf = (configs: LinkConfigs): MirrorSettings => ({
  forwardsProduce: forwardsProduce(configs.overrides),
  truncationPolicy: configs.must('mirror.unclean.truncation.policy'),
  retryTimeoutMs: configs.must('cluster.link.retry.timeout.ms'),
})
