/** The site of a change history on the fakes. Every request to the source takes a moment, and ignores its signal. */
import { sleep } from '../../../src/core/async/clock.ts'
import { OperationalError } from '../../../src/core/errors.ts'
import { buildEndMarker } from '../../../src/kafka/protocol/batches/control-batch.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../../../src/link/fakes/engine-fixture.ts'
import { commitAtSource, syncing } from '../../../src/link/fakes/groups-fixture.ts'
import { aclText } from '../../../src/link/ports/acl-names.ts'
import { type AclBinding, SourceError } from '../../../src/link/ports/index.ts'
import { allowEveryone, denyWrites } from '../../../src/link/ports/write-block-acls.ts'
import { type ChangingSite, type CutoverStatus, denyReads } from './change-history.ts'

const LINK = 'west'
const TOPIC = 'orders'
const LATENCY_MS = 20
const TICK_MS = 250
const PRODUCER = 9n

const includes = (acls: readonly AclBinding[], acl: AclBinding): boolean => acls.map(aclText).includes(aclText(acl))

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof OperationalError)) throw error
}

export class ChangingFakes implements ChangingSite {
  readonly topics = [TOPIC, 'payments'] as const
  readonly slackMs = 1000
  readonly #fixture = new EngineFixture()
  #silentUntilMs = 0
  #hasLatency = false

  async start(): Promise<this> {
    const { source } = this.#fixture
    const open = source.open.bind(source)
    source.open = (...settings) => {
      const cluster = open(...settings)
      return { ...this.#distant(cluster), close: cluster.close, admin: this.#distant(cluster.admin) }
    }
    const engine = await this.#fixture.start()
    const aclSync = { 'acl.sync.enable': 'true', 'acl.sync.scope': 'ALL', 'acl.sync.ms': '1000' }
    const configs = {
      ...syncing,
      ...aclSync,
      'acl.filters': '{"aclFilters":[{"resourceFilter":{"resourceType":"any"}}]}',
    }
    await engine.createLink(linkRequest(LINK, configs), { validateOnly: false, validateLink: true })
    for (const topic of this.topics) {
      source.addTopic(topic, 1).partitions[0]?.append(batchAt(0, 2), batchAt(2, 3))
      await engine.createMirror(LINK, mirrorRequest(topic))
    }
    await this.commit('source', 2)
    await this.#fixture.mirrorAll()
    return this
  }

  #distant<T extends object>(target: T): T {
    const { clock } = this.#fixture
    const delayed =
      (request: (...args: unknown[]) => unknown, name: string) =>
      async (...args: unknown[]) => {
        if (this.#hasLatency) await sleep(clock, LATENCY_MS)
        if (this.#silentUntilMs > clock.nowMs()) await sleep(clock, this.#silentUntilMs - clock.nowMs())
        if (/^(logEndOffsets|listOffsets)$/.test(name))
          for (const topic of [args[0]].flat()) this.#authorize(`${topic}`)
        return await request.apply(target, args)
      }
    return new Proxy(target, {
      get: (_, name) => {
        const member = Reflect.get(target, name)
        return typeof member === 'function' ? delayed(member as () => unknown, String(name)) : member
      },
    })
  }

  #authorize(topic: string): void {
    if (!this.#fixture.source.topics.has(topic)) throw new SourceError('unknown-topic', `no topic ${topic}`)
    if (!this.#isOpen(this.#fixture.source.admin.acls, topic))
      throw new SourceError('authorization', `may not see ${topic}`)
  }

  /** The first ACL on a topic ends allow.everyone.if.no.acl.found. */
  #isOpen(acls: readonly AclBinding[], topic: string): boolean {
    const own = acls.filter(({ resourceName }) => resourceName === topic)
    return own.length === 0 || own.some(({ permissionType }) => permissionType === allowEveryone(topic).permissionType)
  }

  nowMs(): number {
    return this.#fixture.clock.nowMs()
  }

  async within<T>(timeoutMs: number, check: () => Promise<T>, { isUrgent } = { isUrgent: false }): Promise<T> {
    for (const untilMs = this.nowMs() + timeoutMs; ; await this.#tick(isUrgent ? LATENCY_MS : TICK_MS))
      try {
        return await check()
      } catch (error) {
        if (this.nowMs() >= untilMs) throw error
      }
  }

  async #tick(ms: number): Promise<void> {
    const { source, clock } = this.#fixture
    if (includes(source.admin.acls, denyReads(TOPIC))) source.lose(`${TOPIC}-0`)
    if (this.nowMs() >= this.#silentUntilMs) void source.deliver()
    await clock.advance(ms)
  }

  /** Advances the clock until `work` has ended. */
  async #finish<T>(work: Promise<T>): Promise<T> {
    let hasEnded = false
    void Promise.allSettled([work]).then(() => {
      hasEnded = true
    })
    while (!hasEnded) await this.#tick(LATENCY_MS)
    return await work
  }

  async begin(timeoutMs: number): Promise<void> {
    this.#hasLatency = true
    const block = { blockWrites: true, sourceAllowsEveryone: true, quietPeriodMs: 1000 }
    await this.#finish(this.#fixture.engine.cutovers.begin(LINK, { selection: { pattern: '.*' }, ...block, timeoutMs }))
  }

  async status(): Promise<CutoverStatus | undefined> {
    if (this.#fixture.engine.listLinks().length === 0) return undefined
    const view = this.#fixture.engine.cutovers.describe(LINK)
    const detail = view.rollbackReason ?? view.waitingFor ?? ''
    return { ...view, detail, endOffsets: view.topics.map(({ endOffsets }) => endOffsets) }
  }

  abort(): Promise<unknown> {
    return this.#fixture.engine.cutovers.abort(LINK)
  }

  unblock(): Promise<unknown> {
    return this.#finish(this.#fixture.engine.cutovers.unblock(LINK, { topics: undefined, validateOnly: false }))
  }

  async isWritable(side: 'source' | 'destination', topic: string): Promise<boolean | undefined> {
    const { source, cluster, engine } = this.#fixture
    const permits = (acls: readonly AclBinding[]) => this.#isOpen(acls, topic) && !includes(acls, denyWrites(topic))
    if (side === 'source') return source.topics.has(topic) ? permits(source.admin.acls) : undefined
    const topicId = cluster.topicNamed(topic)?.topicId
    if (!topicId || cluster.acls.kind !== 'acls') return undefined
    return engine.writeStatus(topicId, topic).kind === 'writable' && permits(cluster.acls.acls)
  }

  async sourceEnds(topic: string): Promise<readonly number[]> {
    return this.#fixture.source.topics.get(topic)?.partitions.map(({ highWatermark }) => highWatermark) ?? []
  }

  async sourceAcls(): Promise<readonly AclBinding[]> {
    return this.#fixture.source.admin.acls
  }

  async createTopic(topic: string): Promise<void> {
    this.#fixture.source.addTopic(topic, 1)
  }

  async deleteTopic(side: 'source' | 'destination'): Promise<void> {
    if (side === 'source') this.#fixture.source.topics.delete(TOPIC)
    else this.#fixture.cluster.deleteTopic(TOPIC)
  }

  async addPartition(): Promise<void> {
    this.#fixture.source.growTopic(TOPIC, 2)
  }

  async deleteRecords(): Promise<void> {
    const partition = this.#fixture.source.topics.get(TOPIC)?.partitions[0]
    if (partition) Object.assign(partition, { logStartOffset: partition.highWatermark, batches: [] })
  }

  async setConfig(name: string, value: string): Promise<void> {
    this.#fixture.source.topics.get(TOPIC)?.configs.set(name, { value, overridden: true })
  }

  createAcls(acls: readonly AclBinding[]): Promise<void> {
    return this.#fixture.source.admin.createAcls(acls)
  }

  deleteAcls(acls: readonly AclBinding[]): Promise<void> {
    return this.#fixture.source.admin.deleteAcls(acls)
  }

  async commit(side: 'source' | 'destination', offset: number): Promise<void> {
    if (side === 'source') commitAtSource(this.#fixture, 'billing', { [`${TOPIC}/0`]: offset })
    else this.#fixture.cluster.commit('billing', [{ topic: TOPIC, partition: 0, offset, metadata: '' }])
  }

  async deleteGroup(): Promise<void> {
    this.#fixture.source.groups.delete('billing')
  }

  async write(writer: Parameters<ChangingSite['write']>[0]): Promise<void> {
    const partition = this.#fixture.source.topics.get(TOPIC)?.partitions[0]
    if (!partition || (writer === 'application' && !(await this.isWritable('source', TOPIC)))) return
    const offset = partition.highWatermark
    const transactional = writer.endsWith('transaction')
    partition.append(batchAt(offset, 1, transactional ? { producerId: PRODUCER, transactional } : {}))
    if (writer === 'open transaction') partition.openSince = offset
    if (writer !== 'transaction') return
    const epochs = { producerEpoch: 0, coordinatorEpoch: 0, leaderEpoch: 0 }
    partition.append(
      buildEndMarker({ type: 'commit', offset: offset + 1, producerId: PRODUCER, ...epochs, timestamp: 1n }),
    )
    partition.openSince = undefined
  }

  alterLink(name: string, value: string): Promise<unknown> {
    const altered = this.#fixture.engine.alterLinkConfigs(LINK, [{ name, operation: 'SET', value }], {
      validateOnly: false,
    })
    return this.#finish(altered).catch(ignoreRefusal)
  }

  deleteLink(): Promise<unknown> {
    return this.#finish(this.#fixture.engine.deleteLink(LINK, { force: true, validateOnly: false })).catch(
      ignoreRefusal,
    )
  }

  alterMirror(action: 'pause' | 'promote' | 'failover'): Promise<unknown> {
    const options = { selection: { names: [TOPIC] }, validateOnly: false, accept: ['SOURCE_WRITES'] }
    return this.#finish(this.#fixture.engine.alterMirrors(LINK, action, options)).catch(ignoreRefusal)
  }

  async silenceSource(durationMs: number): Promise<void> {
    this.#silentUntilMs = this.nowMs() + durationMs
    await this.#pass(durationMs)
  }

  async revokeAlter(durationMs: number): Promise<void> {
    const { admin } = this.#fixture.source
    const { effect } = admin
    admin.effect = () => Promise.reject(new SourceError('authorization', 'needs Alter'))
    await this.#pass(durationMs)
    admin.effect = effect
  }

  async #pass(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += TICK_MS) await this.#tick(TICK_MS)
  }
}
