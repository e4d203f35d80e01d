/** Upgrades one joined node that keeps only tails. */
import { doesNotMatch, ok } from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { assertEqualTopics, waitUntilInSync } from '../scenarios/equality.ts'
import { type JoinedFixture, startJoinedFixture } from '../scenarios/joined-fixture.ts'
import { tailStartOf } from '../scenarios/logs.ts'
import { startUpgraded } from './previous-release.ts'
import { StoredRecoveryPoint } from './stored-recovery-point.ts'
import { StoredTails } from './stored-tails.ts'

const LIMIT = { 'lockstep.log.local.max.bytes': '65536' }
const RETENTION_CHECK = 'log.retention.check.interval.ms'
/** A node first applies retention this long after its start, however long the interval is. */
const FIRST_RETENTION_CHECK_MS = 30_000

export class TailUpgrade {
  readonly #fixture: JoinedFixture
  readonly #node: LockstepNode
  #seed = 0

  private constructor(fixture: JoinedFixture, node: LockstepNode) {
    this.#fixture = fixture
    this.#node = node
  }

  /** The node runs the release, and has dropped segments of the mirror `orders`. */
  static async start(opened: Opened, root: string): Promise<TailUpgrade> {
    const ofCluster = { 'broker.session.timeout.ms': '4000', 'log.cleaner.backoff.ms': '100' }
    const fixture = await opened.add(startJoinedFixture({ brokers: 1, properties: ofCluster }))
    const site = new TailUpgrade(
      fixture,
      await fixture.join({ root, properties: { ...LIMIT, [RETENTION_CHECK]: '86400000' } }),
    )
    await fixture.there.createTopic('orders')
    await (await fixture.link(site.#node)).mirror('orders')
    await site.#dropSegments()
    return site
  }

  /** Lets the release store tails and a recovery point, and kills it. */
  async assertUpgraded(): Promise<void> {
    const node = this.#node
    const [tails, point] = await Promise.all([
      delay(FIRST_RETENTION_CHECK_MS).then(() => StoredTails.create(this.#fixture, node)),
      StoredRecoveryPoint.create(this.#fixture, node),
    ])

    await node.kill()
    await this.#configure({ ...LIMIT, [RETENTION_CHECK]: '500' })
    await startUpgraded(node)
    await tails.assertServed()
    await Promise.all([tails.assertRetained(), point.assertFailoverRewinds(node)])

    await this.#dropSegments()
    await this.#assertEqual()
    doesNotMatch(node.output, /state record cannot be read/)
  }

  async #write(): Promise<void> {
    const generate = { count: 200, valueBytes: 1000, random: true, seed: ++this.#seed }
    await this.#fixture.there.produce('orders', { generate, batch: 10 })
  }

  async #dropSegments(): Promise<void> {
    const { there, here } = this.#fixture
    const earlierEnd = 200 * this.#seed
    await this.#write()
    await waitUntilInSync({ source: there, mirror: here }, 'orders')
    await eventually(async () => ok((await tailStartOf(this.#node, 'orders-0')) > earlierEnd))
  }

  #assertEqual(): Promise<void> {
    const { there, here, copies } = this.#fixture
    return assertEqualTopics({ source: there, mirror: here, replicas: [copies(this.#node)] }, 'orders')
  }

  /** Replaces the disk limit and the interval of retention in the node's file. */
  async #configure(properties: Readonly<Record<string, string>>): Promise<void> {
    const file = join(this.#node.dataDirectory, '..', 'server.properties')
    const others = (await readFile(file, 'utf8')).replace(/^(lockstep\.log\.local|log\.retention\.check)\..*\n/gm, '')
    const lines = Object.entries(properties).map(([name, value]) => `${name}=${value}\n`)
    await writeFile(file, [others, ...lines].join(''))
  }
}
