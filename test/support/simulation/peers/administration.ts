/**
 * Administrators and clients change both clusters of a planned pair, under faults and between switches. The link must
 * never change the primary, and the standby must follow it.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import type { MirrorAction } from '../../../../src/core/vocabulary/mirror-actions.ts'
import { aclsOf, createAcls, deleteAcls, hasAcl } from '../../../../src/link/fakes/acl-notation.ts'
import { batchAt } from '../../../../src/link/fakes/engine-fixture.ts'
import { PRIMARY_HALF, STANDBY_HALF } from '../../../../src/link/fakes/planned-halves.ts'
import { faultAtRandom, heal } from './peer-actions.ts'
import type { PeersRun } from './peers-run.ts'
import type { SimulatedPeer } from './simulated-peer.ts'

const FIRST_TOPIC = 'shop.0'
const RECORDS = 1000
const ROUNDS = 4
const CHANGES = 14
const SIZE = 'max.message.bytes'

const isWildcard = (acl: string): boolean => acl.endsWith(' *')
/** The link narrows the copy of a wildcard to its selection. */
const formsOf = (acl: string): string[] => (isWildcard(acl) ? [acl, acl.replace(/\*$/, 'shop.*')] : [acl])

export class Administration {
  readonly counts = { switches: 0, disasters: 0, revocations: 0 }
  readonly #run: PeersRun
  #primary: SimulatedPeer
  /** Every ACL that has been created, and where. */
  readonly #acls = new Map<string, SimulatedPeer>()
  /** The ACLs that both clusters had when they were last compared. */
  #common: readonly string[] = []
  #serial = 0
  #expected: unknown

  constructor(run: PeersRun) {
    this.#run = run
    this.#primary = run.fixture.east
  }

  get #standby(): SimulatedPeer {
    return this.#run.fixture.other(this.#primary)
  }

  async simulate(): Promise<void> {
    const { fixture } = this.#run
    for (const side of fixture.sides) {
      side.cluster.showsAcls = true
      side.cluster.cluster.deniesWithoutAcl = true
      side.cluster.cluster.defaultConfigs.set(SIZE, '1000000')
      side.start()
    }
    await fixture.step(1000)
    fixture.east.cluster.cluster.addTopic(FIRST_TOPIC, 1)
    fixture.east.cluster.write(FIRST_TOPIC, batchAt(0, RECORDS))
    await fixture.until(fixture.west.cluster.link('twin', STANDBY_HALF))
    await fixture.step(1000)
    await fixture.until(fixture.east.cluster.link('twin', PRIMARY_HALF))
    await fixture.step(6000)
    for (let round = 0; round < ROUNDS; round++) {
      await this.#work(fixture.sides)
      await this.#compare()
      await (fixture.random() < 0.5 ? this.#switchOver() : this.#disaster())
    }
    await this.#compare()
  }

  #stateOf({ cluster: side }: SimulatedPeer) {
    const topics = [...side.cluster.topics.values()].map(
      ({ name, logs, configs }) => `${name} ${logs.length} ${configs.get(SIZE) ?? 1000000}`,
    )
    const offset = side.cluster.groups.get('billing')?.offsets.get(`${FIRST_TOPIC}/0`)?.offset
    const acls = [...this.#acls.keys()].filter(acl => formsOf(acl).some(form => hasAcl(side, form)))
    return { acls, topics: topics.sort(), offset }
  }

  #pass(ms: number): Promise<void> {
    this.#expected = this.#stateOf(this.#primary)
    return this.#run.fixture.step(ms, () =>
      deepEqual(this.#stateOf(this.#primary), this.#expected, 'the link has changed the primary'),
    )
  }

  async #work(sides: readonly SimulatedPeer[]): Promise<void> {
    const { fixture } = this.#run
    for (let change = 0; change < CHANGES; change++) {
      this.#change(fixture.pick([this.#primary, ...sides]) ?? this.#primary)
      if (fixture.random() < 0.3)
        faultAtRandom(this.#run, fixture.pick(fixture.sides) ?? this.#primary, 0.7 + 0.3 * fixture.random())
      await this.#pass(250 + fixture.below(4000))
    }
    heal(this.#run)
    await this.#pass(30_000)
  }

  #change(side: SimulatedPeer): void {
    const { fixture } = this.#run
    const { cluster } = side.cluster
    const isPrimary = side === this.#primary
    const serial = ++this.#serial
    const topic = fixture.pick([...cluster.topics.values()].filter(({ name }) => !name.includes('stray')))
    ok(topic)
    const changes = {
      grants: () => {
        const acls = [
          `ALLOW user${serial} READ TOPIC ${fixture.pick([topic.name, 'shop.*', '*'])}`,
          `DENY other${serial} READ TOPIC ${topic.name}`,
        ]
        for (const acl of acls) this.#acls.set(acl, side)
        createAcls(side.cluster, ...acls)
      },
      revokes: () => {
        const revoked = this.#stateOf(side).acls.filter(() => fixture.random() < 0.4)
        if (isPrimary) this.counts.revocations += revoked.length
        deleteAcls(side.cluster, ...revoked.flatMap(formsOf))
      },
      'creates a topic': () => cluster.addTopic(`shop.${isPrimary ? '' : 'stray'}${serial}`, 1 + fixture.below(2)),
      'grows a topic': () => isPrimary && cluster.growTopic(topic.topicId, topic.logs.length + 1),
      'alters a config': () => cluster.alterConfigs(topic.topicId, new Map([[SIZE, String(2_000_000 + serial)]])),
      commits: () => this.#commit(side, isPrimary ? serial : fixture.below(RECORDS)),
    }
    const [name, change] = fixture.pick(Object.entries(changes)) ?? []
    fixture.note(`${side.name} ${name} (${serial}, ${topic.name})`)
    change?.()
  }

  #commit({ cluster }: SimulatedPeer, offset: number): void {
    cluster.cluster.commit('billing', [{ topic: FIRST_TOPIC, partition: 0, offset, metadata: '', leaderEpoch: 1 }])
  }

  /** The administrator then removes what only the standby has, because the next primary would keep it. */
  async #compare(): Promise<void> {
    const standby = this.#standby.cluster
    standby.engine.runTask('twin', 'AutoCreateMirror')
    // A commit that equals the standby's is no conflict yet.
    for (let commit = 0; commit < 3; commit++) {
      this.#commit(this.#primary, ++this.#serial)
      await this.#pass(12_000)
    }
    const wanted = this.#stateOf(this.#primary)
    const surplus = this.#stateOf(this.#standby).acls.filter(acl => !wanted.acls.includes(acl))
    for (const [acl, origin] of this.#acls)
      ok(!isWildcard(acl) || !hasAcl(this.#run.fixture.other(origin).cluster, acl), `the link has copied ${acl}`)
    // An administrator's wildcard also applies outside the link, so only an administrator may delete it.
    const isOwnWildcard = (acl: string): boolean => isWildcard(acl) && hasAcl(standby, acl)
    deepEqual(
      surplus.filter(acl => this.#common.includes(acl) && !isOwnWildcard(acl)),
      [],
      'the standby has kept a revoked ACL',
    )
    deleteAcls(standby, ...surplus.flatMap(formsOf))
    for (const { name } of [...standby.cluster.topics.values()])
      if (name.includes('stray')) standby.cluster.deleteTopic(name)
    deepEqual(this.#stateOf(this.#standby), wanted)
    this.#common = wanted.acls
  }

  async #act(side: SimulatedPeer, action: MirrorAction): Promise<void> {
    const { fixture } = this.#run
    fixture.note(`${side.name} is asked: ${action}`)
    // The clients of a primary without any ACL seem to need none.
    const accept = aclsOf(this.#primary.cluster.cluster).length === 0 ? ['LOCKOUT'] : []
    const rows = await fixture.until(
      side.cluster.engine.alterMirrors('twin', action, { selection: { pattern: '.*' }, validateOnly: false, accept }),
    )
    ok(rows?.length)
    for (const { errorMessage } of rows) equal(errorMessage, null)
  }

  async #switchOver(): Promise<void> {
    await this.#act(this.#standby, 'reverse-and-start-mirror')
    this.#primary = this.#standby
    await this.#pass(20_000)
    this.counts.switches++
  }

  async #disaster(): Promise<void> {
    this.#primary.cluster.process.kill()
    await this.#act(this.#standby, 'failover')
    this.#primary = this.#standby
    await this.#work([this.#primary])
    await this.#act(this.#standby, 'truncate-and-restore')
    await this.#pass(10_000)
    this.counts.disasters++
  }
}
