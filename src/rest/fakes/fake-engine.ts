/** Stand-ins for the engine and the ports of REST, used by the tests of routes and of the command line. */

import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { randomUuid, type Uuid } from '../../core/uuid.ts'
import type { Finding } from '../../core/vocabulary/findings.ts'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import type {
  AlterMirrorRow,
  CreateLinkRequest,
  CreateMirrorRequest,
  GroupOffsetView,
  LinkConfigChange,
  LinkEngine,
  LinkView,
  MirrorHistoryEntry,
  MirrorSelection,
  MirrorView,
  OwnedAclView,
  SubjectView,
  WithheldAclChangeView,
} from '../../link/api/engine-api.ts'
import { EventLog } from '../../link/views/event-log.ts'
import type { RestContext } from '../context.ts'
import { noAuthentication, openAccess } from '../ports.ts'
import { fakeAcls, fakeCluster, fakeGroups, fakeNodes } from './fake-cluster.ts'
import { fakeCutovers } from './fake-cutovers.ts'
import { fakePlacement } from './fake-placement.ts'
import { FakeSourceTopics } from './fake-source-topics.ts'
import { FakeVerifications } from './fake-verifications.ts'

export const FAKE_CLUSTER_ID = '4L6g3nShT-eMCtK--X86sw'

/** Remembers what it was asked and answers from its fields. */
export class FakeEngine implements LinkEngine {
  ready = true
  whyNotReady = 'the link state is being replayed'
  replayed = true
  statusIsDue = () => false
  links: LinkView[] = []
  mirrors: MirrorView[] = []
  rows: AlterMirrorRow[] = []
  groupOffsets: GroupOffsetView[] = []
  readonly cutovers = fakeCutovers
  readonly verifications = new FakeVerifications()
  readonly topics = new FakeSourceTopics()
  readonly events = new EventLog('run', new ManualClock())
  nodeTraffic: LinkEngine['nodeTraffic'] = () => null
  readonly lagHistory: LinkEngine['lagHistory'] = { samples: () => [], catchUp: () => null }
  /** Thrown by the next call that changes something. */
  failure: Error | undefined
  checks: Finding[] = []
  readonly calls: { method: string; arguments: unknown[] }[] = []

  async createLink(request: CreateLinkRequest, options: { validateOnly: boolean; validateLink: boolean }) {
    this.#record('createLink', request, options)
    const linkId = randomUuid()
    if (!options.validateOnly) this.links.push(fakeLink(request.name, linkId))
    return { linkId, warnings: [] }
  }

  async preflightLink(request: CreateLinkRequest) {
    this.#record('preflightLink', request)
    return this.checks
  }

  listLinks(): LinkView[] {
    return this.links
  }

  describeLink(name: string): LinkView {
    const found = this.links.find(link => link.name === name)
    if (!found) throw this.failure ?? new Error(`no link ${name}`)
    return found
  }

  describeLinkConfigs(name: string) {
    this.describeLink(name)
    const shared = { isDefault: false, isReadOnly: false, defaultValue: null, allowed: null }
    return [
      {
        ...{ ...shared, name: 'bootstrap.servers', value: '127.0.0.1:9092', isSensitive: false },
        ...{ type: 'list', documentation: 'Addresses of the remote cluster.' },
      },
      {
        ...{ ...shared, name: 'sasl.jaas.config', value: 'secret', isSensitive: true },
        ...{ type: 'password', documentation: 'Login.' },
      },
    ]
  }

  ownRetentionKeys = (_topic: string): readonly string[] => []

  mayBeMirror = (_topic: string): boolean => false

  previewDeletion = async (_topic: string): Promise<Warning[]> => []

  async previewRetention() {
    return []
  }

  async alterOwnRetention(...request: Parameters<LinkEngine['alterOwnRetention']>) {
    this.#record('alterOwnRetention', ...request)
  }

  describeDefinition(name: string) {
    this.describeLink(name)
    return { configs: new Map([['bootstrap.servers', 'west:9092']]), syncedTopicConfigs: [] }
  }

  async checkDefinition({ configs }: Pick<CreateLinkRequest, 'configs'>) {
    return {
      configs,
      syncedTopicConfigs: [],
      mirrorErrors: [],
      mirrorPreviews: [],
      recreatedTopics: [],
      conflictingTopics: [],
    }
  }

  async alterLinkConfigs(name: string, changes: readonly LinkConfigChange[], options: { validateOnly: boolean }) {
    this.#record('alterLinkConfigs', name, changes, options)
    const isOff = changes.some(({ name: key, value }) => key === 'acl.sync.enable' && value === 'false')
    return { warnings: [], cleared: isOff ? ['acl.filters'] : [] }
  }

  async resetSecretKey(options: { validateOnly: boolean }) {
    this.#record('resetSecretKey', options)
    return { keyId: '5f0c91ab', replacedKeyId: undefined, unreadable: [] }
  }

  async deleteLink(name: string, options: { force: boolean; validateOnly: boolean }) {
    this.#record('deleteLink', name, options)
    return { failedOver: options.force ? ['orders'] : [], warnings: [] as Warning[] }
  }

  async createMirror(link: string, request: CreateMirrorRequest) {
    this.#record('createMirror', link, request)
    return { warnings: [] }
  }

  listMirrors(filter: { link: string | undefined; status: string | undefined }): MirrorView[] {
    return this.mirrors.filter(
      mirror =>
        (filter.link ?? mirror.linkName) === mirror.linkName && (filter.status ?? mirror.status) === mirror.status,
    )
  }

  describeMirror(link: string, topic: string): MirrorView {
    const found = this.mirrors.find(mirror => mirror.linkName === link && mirror.mirrorTopicName === topic)
    if (!found) throw this.failure ?? new Error(`no mirror ${topic}`)
    return found
  }

  describeHistory(link: string, topic: string): MirrorHistoryEntry[] {
    this.describeMirror(link, topic)
    return [
      { timeMs: 2000, state: 'PAUSED', previousState: 'ACTIVE', event: 'pause', reason: 'asked for' },
      { timeMs: 1000, state: 'ACTIVE', previousState: null, event: 'create', reason: 'created' },
    ]
  }

  async listCutoverGroups(link: string): ReturnType<LinkEngine['listCutoverGroups']> {
    this.describeLink(link)
    return [{ group: 'billing', hasResumed: true, hasMembers: true, lag: 3, problem: null }]
  }

  async checkGroupOffsets(link: string): Promise<void> {
    this.describeLink(link)
  }

  async checkGroupSelection(link: string) {
    this.describeLink(link)
    return []
  }

  listGroupOffsets(link: string): GroupOffsetView[] {
    this.describeLink(link)
    return this.groupOffsets
  }

  async adoptGroup(link: string, group: string): Promise<number> {
    this.#record('adoptGroup', link, group)
    return 2
  }

  async moveGroup(link: string, group: string) {
    this.#record('moveGroup', link, group)
    return { destinationGroup: group, wasExcluded: false, offsets: 2, otherTopics: ['audit'] }
  }

  describeFailover(link: string) {
    this.describeLink(link)
    return { timeMs: this.rows.length > 0 ? 1_790_000_000_000 : null, rows: this.rows }
  }

  listSubjects(link: string): SubjectView[] {
    this.describeLink(link)
    const synced = { mirrorTopic: 'orders', state: 'SYNCED', versions: 2, syncedVersions: 2, reason: null } as const
    return ['orders-key', 'orders-value'].map(subject => ({ ...synced, subject, destinationSubject: subject }))
  }

  listOwnedAcls(link: string): OwnedAclView[] {
    this.describeLink(link)
    const resource = { resourceType: 'TOPIC', resourceName: 'orders', patternType: 'LITERAL' }
    return [{ ...resource, principal: 'User:app', host: '*', operation: 'READ', permission: 'ALLOW', hasLogin: false }]
  }

  withheldAclChanges: WithheldAclChangeView[] | undefined = []

  listWithheldAclChanges(): WithheldAclChangeView[] | undefined {
    return this.withheldAclChanges
  }

  listDeletedAcls: LinkEngine['listDeletedAcls'] = () => []

  restoreAcls: LinkEngine['restoreAcls'] = async (link, acls) => {
    this.#record('restoreAcls', link, acls)
    return [...acls]
  }

  readBatches: LinkEngine['readBatches'] = async (link, request) => {
    this.#record('readBatches', link, request)
    return { batches: Buffer.alloc(0), nextOffset: request.toOffset, logStartOffset: 0, logEndOffset: request.toOffset }
  }

  runTask(link: string, task: string): void {
    this.#record('runTask', link, task)
  }

  incidentCounts(): ReadonlyMap<string, number> {
    return new Map([['truncation', 2]])
  }

  async alterMirrors(
    link: string,
    action: MirrorAction,
    request: { selection: MirrorSelection; validateOnly: boolean; accept?: readonly string[] | undefined },
  ) {
    this.#record('alterMirrors', link, action, request)
    return this.rows
  }

  #record(method: string, ...args: unknown[]): void {
    this.calls.push({ method, arguments: args })
    const { failure } = this
    this.failure = undefined
    if (failure) throw failure
  }
}

export function fakeLink(name: string, linkId: Uuid): LinkView {
  return {
    name,
    linkId,
    mode: 'DESTINATION',
    sourceClusterId: 'source-cluster',
    destinationClusterId: null,
    remoteClusterId: null,
    topicNames: ['orders'],
    bootstrapServers: ['127.0.0.1:9092'],
    state: 'ACTIVE',
    error: 'NO_ERROR',
    errorMessage: null,
    errorSinceMs: null,
    heldBackMs: 0,
    ...{
      lagMax: 5,
      lagMsMax: 1200,
      mirroredBytes: 8192,
      groupOffsets: { synced: 3, skipped: new Map([['IN_USE', 2]]) },
      ownedAcls: 4,
      recoveryPoint: { timeMs: 1000, ageMs: 42_000, objectiveMs: 60_000, heldBackBy: ['orders'], error: null },
    },
    categoryCounts: [{ category: 'ACTIVE', count: 2 }],
    mirrorCounts: [{ status: 'ACTIVE', count: 1 }],
    health: { level: 'HEALTHY', reasons: [], mirrorCounts: [{ level: 'HEALTHY', count: 1 }] },
    troubledMirrors: 0,
    mirrorProblems: [],
    strandedMirrors: 0,
    tasks: [{ name: 'AclSync', state: 'NOT_CONFIGURED', errors: [], lastSuccessMs: null, reason: 'off' }],
  }
}

export function fakeMirror(topic: string, change: Partial<MirrorView> = {}): MirrorView {
  return {
    linkName: 'west',
    mirrorTopicName: topic,
    sourceTopicName: topic,
    numPartitions: 2,
    lags: [fakeLag(0, 5), fakeLag(1, 0)],
    status: 'ACTIVE',
    error: 'NO_ERROR',
    reason: null,
    health: { level: 'HEALTHY', reasons: [] },
    lagMax: 5,
    lagTotal: 5,
    held: false,
    stateTimeMs: 1_700_000_000_000,
    lagMs: 12,
    allowedActions: ['pause', 'promote', 'failover', 'delete'],
    stateTransitionErrors: [],
    stopPoints: [],
    stranded: null,
    reversal: null,
    ...change,
  }
}

function fakeLag(partition: number, lag: number): MirrorView['lags'][number] {
  return {
    partition,
    lag,
    lagMs: 12,
    lastSourceFetchOffset: 100,
    logStartOffset: 0,
    logEndOffset: 100,
    sourceHighWatermark: 100 + lag,
    sourceLastStableOffset: 100 + lag,
    stableLag: lag,
    mirroredBytes: 4096,
    mirroredBatches: 3,
    lastFetchTimeMs: 1_700_000_000_000,
    state: 'ACTIVE',
    reason: null,
    isLedHere: true,
  }
}

/** A complete context around `engine`; parts can be replaced. */
export function fakeContext(engine: FakeEngine, change: Partial<RestContext> = {}): RestContext {
  return {
    engine,
    cluster: fakeCluster(FAKE_CLUSTER_ID),
    groups: fakeGroups(),
    acls: fakeAcls(),
    nodes: fakeNodes(),
    placement: fakePlacement(),
    authenticator: noAuthentication,
    access: openAccess,
    health: { notReadyReasons: () => (engine.ready ? [] : ['the link state is being replayed']) },
    metrics: [],
    ui: undefined,
    version: '1.2.3',
    clock: new ManualClock(),
    logger: silentLogger,
    ...change,
  }
}
