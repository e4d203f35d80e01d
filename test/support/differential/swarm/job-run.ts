/**
 * An application that shares a link with the swarm's histories. It reads orders and writes invoices, meets one routine
 * event, and is failed over while its output lags. Its output must not be lost without a warning that names its group,
 * and an event on another topic must not end its protection.
 */
import { doesNotMatch, equal, ok } from 'node:assert/strict'
import type { AlterMirrorsResponse, AlterRow } from '../../../../src/rest/schemas/mirrors.ts'
import { retryingKafkaJs } from '../../clients/kafkajs.ts'
import { eventually } from '../../eventually.ts'
import type { LockstepNode } from '../../lockstep-process.ts'
import { awaitRecoveryPoint } from '../../recovery/await-point.ts'
import { MirrorLink } from '../../scenarios/mirror-link.ts'
import type { TopicSide } from '../../scenarios/topic-side.ts'
import { createsMirrors, type SwarmJob } from './plan.ts'
import type { Site } from './site.ts'

const POLL = { intervalMs: 500, timeoutMs: 180_000 }
const ORDERS_PER_ROUND = 5

export class JobRun {
  readonly plan: SwarmJob
  /** `rewound` or `warned`, once the failover has been judged. */
  outcome: string | undefined
  readonly #site: Site
  readonly #node: LockstepNode
  readonly #link: MirrorLink
  readonly #topics = ['orders', 'invoices', 'other']
  #output = 'invoices'
  /** Each order has one record in the output. */
  #orders = 0
  #earlierOutput = 0

  constructor(plan: SwarmJob, site: Site, node: LockstepNode) {
    this.plan = plan
    this.#site = site
    this.#node = node
    this.#link = MirrorLink.of(node, plan.link.name)
  }

  /** Call it once the link exists. */
  async start(): Promise<void> {
    const { link } = this.plan
    for (const topic of this.#topics) await this.#site.source.createTopic(this.#atSource(topic))
    for (const topic of createsMirrors(link) ? [] : this.#topics) {
      const body = { source_topic_name: this.#atSource(topic), mirror_topic_name: this.#here(topic) }
      await eventually(() => this.#node.rest.call('POST', `/links/${link.name}/mirrors`, body), POLL)
    }
    // A mirror that starts at the latest offset must have begun before the first order.
    for (const topic of this.#topics)
      await eventually(async () => equal((await this.#link.describe(this.#here(topic))).max_lag, 0), POLL)
  }

  async play(round: number): Promise<void> {
    const { source } = this.#site
    const other = this.#atSource('other')
    const event = round === this.plan.round ? this.plan.event : undefined
    if (event === 'other-deleted') await source.deleteTopic(other)
    if (event === 'other-paused') await this.#pause('other')
    if (event === 'other-paused') await source.produce(other, { generate: { count: 5 } })
    if (event === 'other-transaction') {
      const [transaction, properties] = [{ id: other, end: 'open' } as const, { 'transaction.timeout.ms': '900000' }]
      await source.produce(other, { generate: { count: 5 }, transaction, properties })
    }
    await this.#work()
  }

  /** Rejects if the failover breaks a rule. */
  async failOver(options: object): Promise<void> {
    const { link, event } = this.plan
    const { mirror } = this.#site
    const hasLimit = 'consumer.offset.rewind.max.ms' in link.configs
    await eventually(() => this.#link.alter({ 'consumer.offset.sync.ms': '1000' }), POLL)
    const running = this.#topics.filter(topic => topic !== 'other' || event !== 'other-paused')
    await this.#awaitOffset()
    await awaitRecoveryPoint(this.#node.rest, link.name, running.map(this.#here))
    const covered = this.#orders
    if (event === 'new-output') await this.#writeToNewTopic()
    else await this.#pause('invoices')
    await this.#work()
    await this.#awaitOffset()
    if (event === 'local-commit') await commit(mirror, this.#group, { [`${this.#here('orders')}-0`]: this.#orders - 1 })
    const member = event === 'early-member' ? await this.#join() : undefined
    const rows = await this.#alter('failover', {
      mirror_topic_names: this.#topics.map(this.#here),
      ...options,
    }).finally(() => member?.disconnect())
    const [offset, written] = [await eventually(() => this.#offset(), POLL), await this.#outputCount()]
    const warnings = rows.flatMap(row => row.warnings ?? [])
    const isWarned = warnings.some(text => /may be missing/.test(text) && text.includes(this.#group))
    const state = `${this.#group} (${event}) resumes at ${offset} with ${written} outputs: ${warnings.join(' | ')}`
    ok(offset !== undefined && (offset <= written || isWarned), state)
    // A short rewind limit can pass on a slow machine, and the failover leaves a commit of this cluster alone.
    const isProtected = !hasLimit && event !== 'local-commit'
    if (isProtected) ok(offset <= written && (offset >= covered || event === 'other-paused'), state)
    this.outcome = offset <= written ? 'rewound' : 'warned'
  }

  readonly #atSource = (name: string): string => `${this.plan.link.name}-job-${name}`

  readonly #here = (name: string): string =>
    `${this.plan.link.configs['cluster.link.prefix'] ?? ''}${this.#atSource(name)}`

  get #group(): string {
    return ('consumer.group.prefix.enable' in this.plan.link.configs ? this.#here : this.#atSource)('group')
  }

  async #work(): Promise<void> {
    const { source } = this.#site
    for (const topic of ['orders', this.#output])
      await source.produce(this.#atSource(topic), { generate: { count: ORDERS_PER_ROUND } })
    this.#orders += ORDERS_PER_ROUND
    await commit(source, this.#atSource('group'), { [`${this.#atSource('orders')}-0`]: this.#orders })
  }

  /** The name is taken at the destination, so the link selects the topic and cannot mirror it. */
  async #writeToNewTopic(): Promise<void> {
    await this.#site.mirror.createTopic(this.#here('new'))
    await this.#site.source.createTopic(this.#atSource('new'))
    this.#output = 'new'
    this.#earlierOutput = this.#orders
  }

  async #outputCount(): Promise<number> {
    const { 0: partition } = await eventually(() => this.#site.mirror.consume(this.#here(this.#output)), POLL)
    return this.#earlierOutput + (partition?.records.length ?? 0)
  }

  async #offset(): Promise<number | undefined> {
    const request = { op: 'offsets', group: this.#group }
    const offsets = await this.#site.mirror.call<Record<string, number[] | undefined>>('admin-groups', request)
    return offsets[`${this.#here('orders')}-0`]?.[0]
  }

  #awaitOffset(): Promise<void> {
    return eventually(async () => equal(await this.#offset(), this.#orders), POLL)
  }

  #pause(topic: string): Promise<unknown> {
    return this.#alter('pause', { mirror_topic_names: [this.#here(topic)] })
  }

  #alter(action: string, body: object): Promise<AlterRow[]> {
    return eventually(async () => {
      const path = `/links/${this.plan.link.name}/mirrors:${action}`
      const { data } = (await this.#node.rest.call('POST', path, body)) as AlterMirrorsResponse
      for (const row of data) ok(/^$|already/.test(row.error_message ?? ''), row.error_message ?? '')
      return data
    }, POLL)
  }

  async #join() {
    const consumer = retryingKafkaJs(this.#site.mirror.bootstrap).consumer({
      groupId: this.#group,
      maxWaitTimeInMs: 200,
    })
    await consumer.subscribe({ topics: [this.#here('orders')] })
    const joined = new Promise(resolve => consumer.on(consumer.events.GROUP_JOIN, resolve))
    await consumer.run({ autoCommit: false, eachMessage: async () => {} })
    await joined
    return consumer
  }
}

const commit = (side: TopicSide, group: string, offsets: Record<string, number>): Promise<void> =>
  eventually(async () => {
    const request = { op: 'alter-offsets', group, offsets }
    doesNotMatch(JSON.stringify(await side.call('admin-groups', request)), /error/i)
  }, POLL)
