/** Moves a shop between two regions as an operator does, and checks both clusters with Kafka's Java clients. */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { DAY_MS } from '../client-mode/late-history.ts'
import { eventually } from '../eventually.ts'
import { configsOf, rangesOf } from '../managed/service-site.ts'
import type { RecordRow } from '../scenarios/topic-side.ts'
import { verifyMirrors } from '../scenarios/verification.ts'
import { allow } from '../security/secured-cluster.ts'
import { LINK, type Region } from './region.ts'
import type { RegionPair } from './region-pair.ts'
import { HISTORY_BYTES, Shop } from './shop.ts'

export const WAIT = { timeoutMs: 60_000, intervalMs: 200 }
export const FORCED = '--force --wait=90s'

export type SwitchKind = 'reverse-and-start' | 'reverse-and-pause' | 'cutover'

export class Switchback {
  readonly shop: Shop
  primary: Region
  standby: Region
  readonly #pair: RegionPair
  /** What the writable side must have: the operator's ACLs, and the configs of each topic. */
  #acls: string[] = []
  readonly #configs = new Map<string, Record<string, string | undefined>>()
  #changes = 0

  private constructor(pair: RegionPair, shop: Shop) {
    this.#pair = pair
    this.shop = shop
    this.primary = pair.east
    this.standby = pair.west
  }

  /** Creates the shop in the east, and mirrors it. */
  static async open(pair: RegionPair, name: string): Promise<Switchback> {
    const switchback = new Switchback(pair, new Shop(name))
    const { shop, primary, standby } = switchback
    await shop.create(primary)
    if (!switchback.#isOpen) await switchback.#grant(shop.permissions)
    switchback.#acls = await primary.acls(name)
    for (const topic of shop.topics) switchback.#configs.set(topic, await configsOf(primary.admin, topic))
    await Promise.all(shop.topics.map(topic => standby.link.mirror(topic)))
    await switchback.assertInSync()
    await eventually(() => switchback.assertCopied(standby, shop.topics), WAIT)
    return switchback
  }

  get #isOpen(): boolean {
    return this.primary.shape.service?.allowsEveryone === true
  }

  get #hasFence(): boolean {
    return this.primary.shape.nodeProperties?.['lockstep.client.acl.fence.enable'] !== 'false'
  }

  /** One planned switch under load, after the operator has changed a config and an ACL. `how` replaces the commands. */
  async switchOver(kind: SwitchKind, how = () => this.#command(kind)): Promise<void> {
    const { shop, primary, standby } = this
    await Promise.all([shop.start(primary), this.#changeSettings()])
    const before = await Promise.all(shop.topics.map(topic => primary.mirroredBytes(topic)))
    const ids = await this.topicIds()
    if (!this.#hasFence) await shop.stop()
    await how()
    await shop.stop()
    this.swap()
    await this.assertSwitched()
    deepStrictEqual(await this.topicIds(), ids, 'a topic was replaced')
    for (const [index, topic] of shop.topics.entries()) {
      const bytes = (await primary.mirroredBytes(topic)) - (before[index] ?? 0)
      ok(bytes < HISTORY_BYTES / 2, `${primary.name} has copied ${bytes} bytes of ${topic} from ${standby.name}`)
    }
  }

  swap(): void {
    ;[this.primary, this.standby] = [this.standby, this.primary]
  }

  async #command(kind: SwitchKind): Promise<void> {
    const { shop, primary, standby } = this
    const topics = shop.topics.join(' ')
    if (kind === 'cutover') {
      await cutOver(standby, primary, shop.topics)
      await whenReady(primary, `mirror truncate-and-restore ${topics}`, FORCED)
      return
    }
    await whenReady(standby, `mirror ${kind} ${topics} --together`, FORCED)
    if (kind === 'reverse-and-start') return
    for (const topic of shop.topics) await primary.link.waitForStatus(topic, 'PAUSED')
    await primary.run(`mirror resume ${topics}`)
  }

  /** Each must be on the next primary. Where access needs no ACL, the first one on a topic would lock the shop out. */
  async #changeSettings(): Promise<void> {
    const { shop, primary, standby } = this
    const retention = { 'retention.ms': String((7 + ++this.#changes) * DAY_MS) }
    await primary.admin.alterConfigs(shop.orders, retention)
    this.#configs.set(shop.orders, { ...this.#configs.get(shop.orders), ...retention })
    const reader = `${shop.name}-reader-${this.#changes}`
    await this.#grant(allow(reader, ['TOPIC', this.#isOpen ? reader : shop.orders], 'READ'))
    const added = await primary.acls(`User:${reader}`)
    this.#acls = [...this.#acls, ...added].sort()
    await eventually(async () => deepStrictEqual(await standby.acls(`User:${reader}`), added), WAIT)
  }

  async #grant(acls: Shop['permissions']): Promise<void> {
    await this.primary.grant(acls)
    if (!this.#pair.syncsAcls) await this.standby.grant(acls)
  }

  /** The application must not be running. */
  async assertSwitched(): Promise<void> {
    const { shop, standby } = this
    await this.assertInSync()
    await this.assertUnfenced()
    if (!this.#hasFence) return
    const write = { partition: 0, idempotent: false, records: [{ key: 'key', value: 'through the write fence' }] }
    await Promise.all(shop.topics.map(topic => rejects(standby.application.produce(topic, write), /^JavaError/)))
  }

  /** The primary has the operator's configs and ACLs, and none of a fence or a write block. */
  async assertUnfenced(): Promise<void> {
    const { shop, primary } = this
    await eventually(async () => {
      for (const topic of shop.topics) deepStrictEqual(await configsOf(primary.admin, topic), this.#configs.get(topic))
      deepStrictEqual(await primary.acls(shop.name), this.#acls)
    }, WAIT)
  }

  /** The standby mirrors all topics up to their ends, and has the group's offsets. */
  async assertInSync(): Promise<void> {
    const { shop, primary, standby } = this
    await eventually(async () => {
      for (const topic of shop.topics) await assertFollows(standby, primary, topic)
      deepStrictEqual(await shop.offsetsAt(standby), await shop.offsetsAt(primary), 'the offsets of the group')
    }, WAIT)
  }

  /** The application finishes its work. Java consumers and `verify` must then find both clusters equal. */
  async assertComplete(): Promise<void> {
    const { shop, primary, standby } = this
    await shop.finish(primary)
    await this.assertInSync()
    const [copy, original] = await Promise.all([standby, primary].map(region => contentsOf(region, shop)))
    deepStrictEqual(copy, original)
    const verification = await verifyMirrors(standby.node, LINK, shop.topics)
    strictEqual(verification.outcome, 'EQUAL', JSON.stringify(verification))
    await this.assertUnfenced()
  }

  /** The control of the mirrored bytes: a full copy shows in them. */
  async assertCopied(region: Region, topics: readonly string[]): Promise<void> {
    for (const topic of topics) ok((await region.mirroredBytes(topic)) >= HISTORY_BYTES, `the bytes of ${topic}`)
  }

  /** Of the shop's topics, in the east and then in the west. */
  topicIds(): Promise<string[]> {
    const { east, west } = this.#pair
    return Promise.all(
      [east, west].flatMap(({ admin }) => this.shop.topics.map(async topic => (await admin.describe(topic)).id)),
    )
  }
}

/** With a write block, which stays at the source. */
export async function cutOver(mirror: Region, { shape }: Region, topics: readonly string[]): Promise<void> {
  const block = `--block-writes --source-allows-everyone ${shape.service?.allowsEveryone ?? false} --quiet-period 1s --accept SOURCE_WRITES`
  await whenReady(mirror, `cutover ${topics.join(' ')} ${block}`, '--force')
}

/** Runs a command once, after its dry run has passed. That waits for the syncs and for the other cluster's status. */
export async function whenReady(region: Region, command: string, flags: string): Promise<void> {
  await eventually(() => region.run(`${command} --dry-run`), { ...WAIT, intervalMs: 500 })
  await region.run(`${command} ${flags}`)
}

export async function assertFollows(mirror: Region, source: Region, topic: string): Promise<void> {
  const { mirror_status: status, reason } = await mirror.link.describe(topic)
  strictEqual(status, 'ACTIVE', `${topic} is ${status} in the ${mirror.name}: ${reason}`)
  const [copy, original] = await Promise.all([mirror, source].map(({ admin }) => rangesOf(admin, topic)))
  deepStrictEqual(copy, original, `${topic} has ${JSON.stringify(copy)}, and its source ${JSON.stringify(original)}`)
}

/** Each cluster compacts by itself, so only the last record of a key counts. A mirror's timestamps are CreateTime. */
async function contentsOf({ admin }: Region, shop: Shop): Promise<unknown[]> {
  const contents = shop.topics.map(async topic => {
    const lastOfKeys = (rows: readonly RecordRow[]) =>
      rows.filter((row, at) => rows.findLastIndex(one => one[3] === row[3]) === at)
    const partitions = Object.values(await admin.consume(topic, { isolation: 'read_committed' }))
    return partitions.map(({ records }) =>
      (topic === shop.balances ? lastOfKeys(records) : records).map(row => row.toSpliced(2, 1)),
    )
  })
  return await Promise.all(contents)
}
