/** A link of two joined nodes whose forwarded Java producers keep running through a rolling upgrade. */

import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import { ForwardingLoad, PARTITIONS, readNumbered } from '../forwarding/forwarding-load.ts'
import { JavaDriver } from '../java/driver.ts'
import type { KafkaCluster } from '../kafka/cluster.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { lockstep } from '../scenarios/command-line.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { promoteAtOnce } from './promote-at-once.ts'

/** Named after the stage of the upgrade at which they stop. */
const TOPICS = ['promoted-before', 'promoted-during', 'cut-over-after'] as const
type Topic = (typeof TOPICS)[number]
const WAIT = { intervalMs: 300 }

interface Parts {
  readonly node: LockstepNode
  readonly link: MirrorLink
  readonly here: TopicSide
  readonly load: ForwardingLoad
}

export class ForwardingLink {
  readonly #parts: Parts
  readonly #mirrors = new Set<Topic>(TOPICS)

  private constructor(parts: Parts) {
    this.#parts = parts
  }

  static async start(opened: Opened, cluster: KafkaCluster, node: LockstepNode): Promise<ForwardingLink> {
    const [source, driver] = await opened.all<[LockstepNode, JavaDriver]>([
      LockstepNode.start(),
      JavaDriver.start({ version: '4.3.1' }),
    ])
    const there = new TopicSide(driver, source)
    const here = new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory: cluster.node(1).dataDirectory })
    for (const topic of TOPICS) await there.createTopic(topic, { partitions: PARTITIONS })
    const remote = { bootstrap: source.bootstrap, configs: { 'mirror.produce.forwarding.enable': 'true' } }
    const link = await eventually(() => MirrorLink.create(node, 'forwarding', remote), WAIT)
    for (const topic of TOPICS) await link.mirror(topic)
    await waitForStandbys(here, TOPICS)
    for (const topic of TOPICS)
      await eventually(async () => strictEqual((await link.describe(topic)).health, 'HEALTHY'), WAIT)
    const read = (topic: string) => readNumbered(here, topic)
    const load = await ForwardingLoad.start(opened, {
      bootstrap: here.bootstrap,
      topics: TOPICS,
      read,
      clients: ['java'],
    })
    await load.check()
    return new ForwardingLink({ node, link, here, load })
  }

  /** A node may stop only while the other one can take over, or a Kafka broker would reject the producers. */
  waitForStandbys(): Promise<void> {
    return waitForStandbys(this.#parts.here, [...this.#mirrors])
  }

  async promote(topic: Topic): Promise<void> {
    const { link } = this.#parts
    await eventually(() => promoteAtOnce(link, [topic]), WAIT)
    await link.waitForStatus(topic, 'STOPPED')
    this.#mirrors.delete(topic)
  }

  /** Afterwards every topic must hold each acknowledged record, and those of idempotent producers once and in order. */
  async cutOver(): Promise<void> {
    const { node, load } = this.#parts
    await this.waitForStandbys()
    const run = async (flags: string): Promise<void> => {
      const { status, stdout, stderr } = await lockstep(node, `cutover --link forwarding ${flags}`.split(' '))
      strictEqual(status, 0, `${stdout}${stderr}`)
    }
    await eventually(() => run('--dry-run'), WAIT)
    await run('--force --quiet-period 1s')
    await load.check()
  }
}

async function waitForStandbys(here: TopicSide, topics: readonly string[]): Promise<void> {
  for (const topic of topics)
    await eventually(async () => {
      for (const { isr } of (await here.describe(topic)).partitions)
        deepStrictEqual(new Set(isr), new Set([1, 1001, 1002]), `the ISR of ${topic}`)
    }, WAIT)
}
