/** The link engine: replays the state topic, runs operations and serves views. The node creates it for REST. */

import type { Clock } from '../core/async/clock.ts'
import type { Random } from '../core/async/random.ts'
import type { Logger } from '../core/logger.ts'
import type { Uuid } from '../core/uuid.ts'
import type { MirrorAction } from '../core/vocabulary/mirror-actions.ts'
import type { Warning } from '../core/vocabulary/warnings.ts'
import type * as api from './api/engine-api.ts'
import { linkError } from './api/errors.ts'
import type { ClusterNodes } from './api/node-api.ts'
import { LinkConfigs } from './config/link-configs.ts'
import { OtherNodes } from './mirror/other-nodes.ts'
import { IncidentCounts } from './mirror/partition/partition-metrics.ts'
import { acceptProposal } from './operations/accept-proposal.ts'
import { Balancer } from './operations/balance/balancer.ts'
import { checkGroupSelection } from './operations/comparison/unselected-groups.ts'
import { Cutovers } from './operations/cutover/cutovers.ts'
import { resumedGroups } from './operations/cutover/resumed-groups.ts'
import { failOver } from './operations/failover/failover.ts'
import { failoverView } from './operations/failover/report/stored-report.ts'
import { adoptGroup } from './operations/links/adopt-group.ts'
import { adoptPeerId } from './operations/links/adopt-peer-id.ts'
import { alterLinkConfigs } from './operations/links/alter-link-configs.ts'
import { preflightLink } from './operations/links/check-link.ts'
import { createLink } from './operations/links/create-link.ts'
import { deleteLink } from './operations/links/delete-link.ts'
import { checkDefinition, definitionOf } from './operations/links/link-definition.ts'
import { moveGroup } from './operations/links/move-group.ts'
import { resetSecretKey } from './operations/links/reset-secret-key.ts'
import { restoreAcls } from './operations/links/restore-acls.ts'
import { runTask } from './operations/links/run-task.ts'
import { sourceTopics } from './operations/links/source-topics.ts'
import { MirrorFences } from './operations/mirror-fences.ts'
import { alterMirrors } from './operations/mirrors/alter-mirrors.ts'
import { createDiscoveredMirror, createMirror } from './operations/mirrors/create-mirror.ts'
import { lastCopyWarnings, runningMirrorOf } from './operations/mirrors/last-copy.ts'
import { alterOwnRetention, ownRetentionKeys } from './operations/mirrors/own-retention.ts'
import { previewRetention } from './operations/mirrors/retention-change.ts'
import { Reconciler } from './operations/reconciler.ts'
import { readBatches } from './operations/restore/read-batches.ts'
import { checkGroupOffsets } from './operations/stop/check-group-offsets.ts'
import { Verifications } from './operations/verification/verifications.ts'
import {
  type DestinationAdapter,
  type DestinationAdmin,
  NotLinkCoordinator,
  type OpenSchemaSync,
  type ReservedProducerIds,
  type SecretBox,
  type SourceClusterFactory,
  type StateLog,
  type StateRecord,
  type TailExports,
  type WriteStatus,
} from './ports/index.ts'
import { KnownChains } from './remote/status/known-chains.ts'
import { StatusPublisher } from './remote/status/status-publisher.ts'
import { Forwarder } from './runtime/forwarder.ts'
import { NodeService } from './runtime/node-service.ts'
import { type OperationContext, recording, requireLink } from './runtime/operation-context.ts'
import { ThrottledCreations } from './runtime/throttled-creations.ts'
import { keyIdToRecord, missingKeyWarning, requiringClusterKey } from './state/cluster-key.ts'
import { Coordinatorship } from './state/coordinatorship.ts'
import { visibleEndsOf } from './state/cut-visibility.ts'
import { DesiredState } from './state/desired-state.ts'
import { KeyedQueues } from './state/keyed-queues.ts'
import { LinkChanges } from './state/link-changes.ts'
import { MirrorChanges, type MirrorId } from './state/mirror-changes.ts'
import { MirrorTopicConfigs } from './state/mirror-topic-configs.ts'
import { isFetched } from './state/records/mirror-phase.ts'
import { decodeStateRecord, reservedIdsStateRecord } from './state/records/record-codec.ts'
import { StateJournal } from './state/state-journal.ts'
import { deletedAclViews, ownedAclViews, withheldAclChangeViews } from './views/acl-view.ts'
import { groupOffsetViews } from './views/group-view.ts'
import { LagHistory } from './views/lag-history.ts'
import { lagViews } from './views/lag-view.ts'
import { LinkEvents } from './views/link-events.ts'
import { linkView } from './views/link-view.ts'
import { activeMirrorNames, historyView, mirrorView, mirrorViews, withHealth } from './views/mirror-view.ts'
import { writeStatus } from './views/write-status.ts'

export class Engine implements api.LinkEngine {
  readonly #options: EngineOptions
  readonly #desired = new DesiredState()
  readonly #context: OperationContext
  readonly #reconciler: Reconciler
  readonly verifications: Verifications
  readonly cutovers: Cutovers
  readonly topics = sourceTopics(() => this.#readable())
  readonly statusIsDue = () => this.#publisher?.isDue ?? false
  readonly events: LinkEvents
  readonly lagHistory: LagHistory
  readonly balancer: Balancer
  readonly #publisher: StatusPublisher | undefined
  readonly fences: MirrorFences
  readonly reservedProducerIds: ReservedProducerIds = {
    read: () => this.#desired.reservedProducerIds,
    write: ranges => this.#context.journal.append([reservedIdsStateRecord(ranges)]),
  }
  /** The broker's port for Produce requests to mirrors. */
  readonly forwarding: Forwarder
  /** Serves the calls of a link coordinator on another node. */
  readonly nodeService: NodeService
  readonly createLink = this.#operation(createLink)
  readonly preflightLink = this.#operation(preflightLink)
  readonly checkDefinition = this.#operation(checkDefinition)
  readonly deleteLink = this.#operation(deleteLink)
  readonly resetSecretKey = this.#operation(resetSecretKey)
  readonly adoptGroup = this.#operation(adoptGroup)
  readonly previewRetention = this.#operation(previewRetention)
  readonly alterOwnRetention = this.#operation(alterOwnRetention)
  readonly ownRetentionKeys = (topic: string) => (this.replayed ? ownRetentionKeys(this.#context, topic) : [])
  readonly mayBeMirror = (topic: string) => !this.replayed || runningMirrorOf(this.#context, topic) !== undefined
  readonly previewDeletion = this.#operation(lastCopyWarnings)
  readonly checkGroupSelection = this.#query(checkGroupSelection)
  readonly moveGroup = this.#operation(moveGroup)
  readonly readBatches = this.#operation(readBatches)
  readonly listGroupOffsets = this.#query(groupOffsetViews)
  readonly listOwnedAcls = this.#query(ownedAclViews)
  readonly listWithheldAclChanges = this.#query(withheldAclChangeViews)
  readonly listDeletedAcls = this.#query(deletedAclViews)
  readonly restoreAcls = this.#operation(restoreAcls)
  readonly runTask = this.#query(runTask)
  readonly #coordinatorship: Coordinatorship
  #unsubscribe: (() => void) | undefined

  constructor(options: EngineOptions) {
    this.#options = options
    const { stateLog, statusLog, destination, sources, tailExports, clock, random, logger } = options
    const admin = (): DestinationAdmin => {
      if (!this.ready) throw new NotLinkCoordinator('this node is not the link coordinator')
      return destination
    }
    const desired = this.#desired
    const secrets = options.secrets && requiringClusterKey(desired, options.secrets)
    const keyId = () => stateLog.leadership && keyIdToRecord(desired, secrets)
    const journal = new StateJournal(stateLog, () => this.ready && this.#reconciler.retry(), keyId)
    const remember = async (topicId: Uuid): Promise<void> => await admin().fence?.remember?.(topicId)
    const changes = new MirrorChanges({ desired, journal, clock, remember })
    const runtime = (linkId: Uuid) => this.#reconciler.runtime(linkId)
    const caughtUp = async () => await stateLog.leadership?.caughtUp()
    this.forwarding = new Forwarder({ desired, runtime, caughtUp, clock, logger }, () => this.replayed)
    this.#context = {
      desired,
      journal,
      changes,
      linkChanges: new LinkChanges({ desired, journal }),
      destination,
      admin,
      topicConfigs: new MirrorTopicConfigs({ desired, changes, destination, admin }),
      sources,
      secrets,
      clock,
      random,
      tailExports,
      openSchemaSync: options.openSchemaSync,
      incidents: new IncidentCounts(),
      chains: new KnownChains(),
      frozenTopicIds: new Set(),
      linkDeletions: new Map(),
      throttledCreations: new ThrottledCreations(clock, logger.child({ component: 'link' })),
      logger: logger.child({ component: 'link' }),
      operations: new KeyedQueues(),
      createDiscovered: (linkId, discovered, signal) =>
        createDiscoveredMirror(this.#context, { linkId, discovered }, signal),
      adoptPeerId: (linkId, peerId) => adoptPeerId(this.#context, linkId, peerId),
      runtime,
      forwarding: this.forwarding,
      reconcile: () => this.#reconciler.run(),
      credentialsError: options.credentialsError,
      reverseTransactionWaitMs: options.reverseTransactionWaitMs ?? 60_000,
      coordinates: () => this.ready,
      nodes: new OtherNodes({ ...options, position: () => stateLog.leadership?.position ?? 0 }),
      undisturbed: () => this.#coordinatorship.undisturbed(),
      expectsLateRequests: () => this.#coordinatorship.lateRequestsMs() > 0,
      published: async () => await this.#publisher?.published(),
    }
    this.#reconciler = new Reconciler(this.#context)
    this.verifications = new Verifications(this.#context)
    this.cutovers = new Cutovers(this.#context, this)
    this.events = new LinkEvents(this.#context)
    this.lagHistory = new LagHistory(this.#context)
    this.balancer = new Balancer(this.#context)
    this.fences = new MirrorFences(this.#context, () => this.#coordinatorship.isReplayed)
    this.nodeService = new NodeService({ context: this.#context, leadership: stateLog.leadership })
    this.#publisher = statusLog && new StatusPublisher({ ...this.#context, log: statusLog })
    this.#coordinatorship = new Coordinatorship({
      ...this.#context,
      stateLog,
      missingKey: () => stateLog.leadership && missingKeyWarning(desired, secrets),
      onRecords: records => this.#onRecords(records),
      replayed: () => this.#replayed(),
      began: () => this.#began(),
      ended: () => this.#ended(),
    })
    stateLog.leadership?.onProposal(proposal => acceptProposal(this.#context, proposal))
  }

  /**
   * Replays the state topic. Mirrors then continue, and interrupted operations are completed in the background. If the
   * state topic is unavailable, `ready` stays false while the engine retries.
   */
  async start(): Promise<void> {
    await this.#coordinatorship.start()
  }

  /** Stops fetching, and waits for all work in flight. */
  async stop(): Promise<void> {
    this.forwarding.stop()
    this.#options.nodes?.close()
    this.#options.destination.handOver.interrupt()
    this.#context.throttledCreations.stop(linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'this node is stopping' }))
    await this.#coordinatorship.stop()
    this.#unsubscribe?.()
    this.events.stop()
    this.lagHistory.stop()
    this.balancer.stop()
    this.nodeService.stop()
    await this.#context.nodes.reports.stop()
    this.cutovers.stop()
    await this.verifications.stop()
    await this.fences.stop()
    await this.#reconciler.stop()
    await this.#publisher?.stop()
    await this.#context.operations.idle()
    await this.#context.changes.idle()
    await this.#context.linkChanges.idle()
    await this.#context.journal.idle()
    await this.#options.stateLog.close()
  }

  get ready(): boolean {
    return this.#coordinatorship.isHeld
  }

  get whyNotReady(): string {
    return this.#coordinatorship.whyNotHeld
  }

  /** Undefined once the link state is replayed and, if this node leads it, taken over. */
  get whyLoading(): string | undefined {
    return this.#coordinatorship.whyLoading
  }

  /** The errors that keep links from working on this node, for its health. */
  faults(): string[] {
    return [this.#coordinatorship.fault, this.#publisher?.fault].flatMap(fault => fault ?? [])
  }

  get replayed(): boolean {
    return this.#coordinatorship.isReplayed
  }

  listLinks(): api.LinkView[] {
    const context = this.#readable()
    const links = [...this.#desired.links()].sort((a, b) => (a.name < b.name ? -1 : 1))
    return links.map(link => linkView(context, link))
  }

  describeLink(name: string): api.LinkView {
    const link = this.#readable().desired.linkByName(name)
    if (!link) throw linkError('LINK_NOT_FOUND', { link: name })
    return linkView(this.#context, link)
  }

  describeLinkConfigs(name: string): api.LinkConfigView[] {
    return new LinkConfigs(requireLink(this.#readable(), name).configs).views()
  }

  describeDefinition(name: string): api.LinkDefinition {
    const context = this.#readable()
    return definitionOf(requireLink(context, name).configs, context.secrets)
  }

  async alterLinkConfigs(link: string, changes: readonly api.LinkConfigChange[], options: api.AlterLinkOptions) {
    return this.#operate(context => alterLinkConfigs(context, { link, changes }, options))
  }

  async createMirror(
    link: string,
    request: api.CreateMirrorRequest,
    options: { validateOnly: boolean } = { validateOnly: false },
  ): Promise<{ readonly warnings: readonly Warning[] }> {
    return this.#operate(context => createMirror(context, { link, request }, options))
  }

  activeMirrorNames(): string[] {
    return this.replayed ? activeMirrorNames(this.#context) : []
  }

  listMirrors(filter: { link: string | undefined; status: string | undefined }): api.MirrorView[] {
    const context = this.#readable()
    const { link, status } = filter
    const linkId = link === undefined ? undefined : requireLink(context, link).linkId
    return mirrorViews(context, { linkId, status })
  }

  describeMirror(link: string, topic: string): api.MirrorView {
    const context = this.#readable()
    const { linkId } = requireLink(context, link)
    return mirrorView(context, context.changes.current({ linkId, mirrorTopic: topic }))
  }

  describeHistory(link: string, topic: string): api.MirrorHistoryEntry[] {
    const context = this.#readable()
    const { linkId } = requireLink(context, link)
    return historyView(context.changes.current({ linkId, mirrorTopic: topic }))
  }

  async alterMirrors(
    link: string,
    action: MirrorAction,
    options: Parameters<api.LinkEngine['alterMirrors']>[2],
  ): Promise<api.AlterMirrorRow[]> {
    const request = { link, action, ...options, together: options.together ?? false }
    const lagsOf = (id: MirrorId) => this.#lagsOf(id)
    const rows = await this.#operate(context =>
      action === 'failover'
        ? failOver(context, request, lagsOf)
        : alterMirrors(context, { ...request, action }, lagsOf),
    )
    return options.validateOnly ? rows.map(row => withHealth(this.#context, link, row)) : rows
  }

  async checkGroupOffsets(link: string): Promise<void> {
    const context = this.#readable()
    await checkGroupOffsets(context, requireLink(context, link).linkId)
  }

  async listCutoverGroups(link: string): Promise<api.CutoverGroupView[]> {
    return await resumedGroups(this.#readable(), link)
  }

  describeFailover(link: string): api.FailoverView {
    const context = this.#readable()
    return failoverView(context, requireLink(context, link).linkId, record => lagViews(context, record))
  }

  listSubjects(link: string): readonly api.SubjectView[] {
    const context = this.#readable()
    return context.runtime(requireLink(context, link).linkId)?.schemas.status.subjects ?? []
  }

  /** The write gate calls this for every write, so it reads only from memory. */
  writeStatus(topicId: string, topic: string): WriteStatus {
    return writeStatus({ desired: this.#desired, replayed: this.replayed }, { topicId, topic })
  }

  nodeTraffic(nodeId: number): number | null {
    if (!this.ready) return null
    if (this.#options.nodes) return this.balancer.trafficOf(nodeId)
    const rates = [...this.#desired.links()]
      .filter(({ linkId }) => this.#desired.mirrorsOf(linkId).some(isFetched))
      .map(({ name }) => this.lagHistory.samples(name).at(-1)?.bytesPerSecond ?? null)
    return rates.reduce((sum, rate) => (sum === null || rate === null ? null : sum + rate), 0)
  }

  incidentCounts(): ReadonlyMap<string, number> {
    return this.#context.incidents.all()
  }

  #lagsOf(id: MirrorId): readonly api.MirrorLagView[] {
    const record = this.#desired.mirror(id.linkId, id.mirrorTopic)
    return record ? lagViews(this.#context, record) : []
  }

  #query<Args extends unknown[], T>(read: (context: OperationContext, ...args: Args) => T): (...args: Args) => T {
    return (...args) => read(this.#readable(), ...args)
  }

  #operation<Args extends unknown[], T>(
    run: (context: OperationContext, ...args: Args) => Promise<T>,
  ): (...args: Args) => Promise<T> {
    return (...args) => this.#operate(context => run(context, ...args))
  }

  #readable(): OperationContext {
    if (!this.replayed) throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: this.whyNotReady })
    return this.#context
  }

  /**
   * Runs an operation on the coordinator. If this node is deposed meanwhile, its write fails and the client retries.
   */
  async #operate<T>(operation: (context: OperationContext) => Promise<T>): Promise<T> {
    if (!this.ready) throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: this.whyNotReady })
    return await this.balancer.between(() => recording(() => operation(this.#context)))
  }

  #onRecords(records: readonly StateRecord[]): void {
    let matters = false
    for (const record of records) {
      const change = decodeStateRecord(record)
      this.events.emitChangesOf(change, () => this.#desired.apply(change))
      if (change.kind === 'unreadable' || change.kind === 'garbage')
        this.#context.logger.error('a state record cannot be read', { reason: change.reason })
      // Epoch, recovery and cut records are frequent, and need no reconciliation.
      if (
        ![
          'source-epochs',
          'recovery',
          'cut',
          'common-acl',
          'kept-acl',
          'group-configs',
          'coordinator',
          'reserved-ids',
        ].includes(change.kind)
      )
        matters = true
    }
    if (this.#unsubscribe) this.#holdBack()
    if (matters) this.forwarding.recordsChanged()
    if (!matters || !this.#unsubscribe) return
    void this.#reconciler.run()
    if (this.ready) this.#publisher?.changed()
  }

  /** From now on this node mirrors the partitions that it leads, whether or not it is the link coordinator. */
  #replayed(): void {
    this.#holdBack()
    this.#unsubscribe = this.#options.destination.onTopicsChanged(() => void this.#reconciler.run())
    void this.#reconciler.run()
  }

  #holdBack(): void {
    this.#options.destination.holdBack?.set(visibleEndsOf(this.#desired))
  }

  /**
   * What a coordinator has seen is outdated after another node's term. This runs when a term begins too, because a
   * round of the last term may have finished after its end.
   */
  #forgetTerm(): void {
    this.#context.topicConfigs.forgetAll()
    this.#context.chains.forgetLearned()
    this.#reconciler.forgetTerm()
  }

  #began(): void {
    this.#forgetTerm()
    void this.#reconciler.run()
    this.#publisher?.start()
    this.#context.nodes.reports.start()
    this.events.start()
    this.lagHistory.start()
    this.balancer.start()
    this.fences.start()
    this.cutovers.start()
  }

  #ended(): void {
    this.#forgetTerm()
    this.#publisher?.pause()
    this.lagHistory.stop()
    this.balancer.stop()
    void this.#context.nodes.reports.stop()
    this.cutovers.stop()
    void this.verifications.stop()
    void this.fences.stop()
    void this.#reconciler.run()
  }
}

export interface EngineOptions {
  readonly stateLog: StateLog
  /** `__lockstep_status`; without it nothing is published. */
  readonly statusLog?: StateLog
  readonly destination: DestinationAdapter
  /** Absent where there are no other nodes. */
  readonly nodes?: ClusterNodes
  readonly sources: SourceClusterFactory
  /** Without it links cannot have secrets. */
  readonly secrets?: SecretBox
  /** Without it, a restore cannot export the records that it truncates. */
  readonly tailExports?: TailExports
  /** Without it, links cannot sync schemas. */
  readonly openSchemaSync?: OpenSchemaSync
  /** How long a reverse waits for transactions that are open in the topic; default 60 s. */
  readonly reverseTransactionWaitMs?: number
  /** Why new connections fail because of this node's own credentials. */
  readonly credentialsError?: (() => string | undefined) | undefined
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}
