/**
 * Upgrades one site of each mode. The release has reversed a topic from each site to the next one, and hides records
 * beyond the cut of a consistency set in both modes that have sets.
 */
import { doesNotMatch, strictEqual } from 'node:assert/strict'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { SteppedBank } from '../consistency/stepped-bank.ts'
import { eventually } from '../eventually.ts'
import { JavaDriver } from '../java/driver.ts'
import { type Opened, settled } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { type Mode, type Site, startSite } from '../scenarios/site.ts'
import { isRolling, type Release, startUpgraded } from './previous-release.ts'

const WAIT = { intervalMs: 300 }
const RECORDS = 20
/** The transfers that `SteppedBank.open` makes. */
const AT_CUT = 2
const HIDDEN = 3

export async function assertSetsAndPairsUpgrade(opened: Opened, root: string, release: Release): Promise<void> {
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const start = (mode: Mode): Promise<Site> => startSite(opened, driver, { mode, root })
  const sites = await settled([start('standalone'), start('joined'), start('client')])
  const [standalone, joined, client] = sites
  const pairs = [new Pair(standalone, joined), new Pair(joined, client), new Pair(client, standalone)]
  await settled(pairs.map(pair => pair.create().then(() => pair.reverse())))
  const banks = await settled(
    [standalone, joined].map(site => SteppedBank.open(`${site.mode}-bank`, client.side, site)),
  )
  // The credits stay paused, so this version cannot find a cut of its own.
  await settled(banks.map(bank => bank.hide(HIDDEN)))

  for (const together of isRolling(release) ? sites.map(site => [site]) : [sites]) {
    await settled(together.map(({ mode, node }) => (mode === 'standalone' ? node.kill() : node.stop())))
    await settled(together.map(({ node }) => startUpgraded(node)))
    await settled(pairs.map(pair => pair.assertMirroring()))
  }
  await settled([...banks.map(assertFailsOverAtCut), ...pairs.map(pair => pair.reverse())])
  for (const { node } of sites) doesNotMatch(node.output, /state record cannot be read/)
}

async function assertFailsOverAtCut(bank: SteppedBank): Promise<void> {
  await bank.reports('CONSISTENT')
  await bank.awaitDebits()
  await bank.assertBooks(AT_CUT)
  await bank.failOverAt(AT_CUT)
}

/** A bidirectional link, and its one topic of the same name. */
class Pair {
  readonly #name: string
  #primary: Site
  #standby: Site
  #writes = 0

  constructor(primary: Site, standby: Site) {
    this.#name = `${primary.mode}-to-${standby.mode}`
    this.#primary = primary
    this.#standby = standby
  }

  async create(): Promise<void> {
    const configs = { 'metadata.max.age.ms': '1000' }
    const connect = (own: Site, { side: { bootstrap }, node: { clusterId } }: Site): Promise<MirrorLink> =>
      eventually(() => MirrorLink.createSide(own.node, this.#name, { bootstrap, clusterId, configs }), WAIT)
    await this.#primary.side.createTopic(this.#name, { assignments: [[1], [1]] })
    await connect(this.#primary, this.#standby)
    await (await connect(this.#standby, this.#primary)).mirror(this.#name)
    await this.assertMirroring()
  }

  async reverse(): Promise<void> {
    await eventually(() => this.#linkAt(this.#standby).must('reverse-and-start-mirror', [this.#name]), WAIT)
    ;[this.#primary, this.#standby] = [this.#standby, this.#primary]
    await this.#linkAt(this.#primary).waitForStatus(this.#name, 'STOPPED')
    await this.assertMirroring()
  }

  /** The primary accepts new records, and both sites then have all records at the same offsets. */
  async assertMirroring(): Promise<void> {
    const topic = this.#name
    await this.#linkAt(this.#standby).waitForStatus(topic, 'ACTIVE')
    await this.#primary.side.produce(topic, { generate: { count: RECORDS, keys: RECORDS, seed: ++this.#writes } })
    await eventually(async () => {
      const written = await readCommitted(this.#primary.side, topic)
      strictEqual(Object.values(written).flatMap(({ records }) => records).length, RECORDS * this.#writes)
      await assertHoldsExactly(this.#standby.side, topic, written)
    }, WAIT)
  }

  #linkAt({ node }: Site): MirrorLink {
    return MirrorLink.of(node, this.#name)
  }
}
