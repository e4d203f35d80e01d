/**
 * Release 0.3.0 stamped the fillers of client mode with the current time. In a topic with old records, searches by time
 * then fail beyond the first segment, and that release's own retention deleted every record.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { DAY_MS, HISTORY_START, searchHistory, writeHistory } from '../client-mode/late-history.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { lockstep } from '../scenarios/command-line.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { verifyMirrors } from '../scenarios/verification.ts'

const WAIT = { intervalMs: 300 }
const OWN_RETENTION = { 'topic.config.sync.include': 'segment.ms' }
const LONG = { 'retention.ms': String(30 * DAY_MS) }
const SHORT = { 'retention.ms': String(3 * DAY_MS) }
/** It differs from the mirrors' own values, which would otherwise count as copies of it. */
const OF_SOURCE = { 'retention.ms': String(4 * DAY_MS) }
/** The link `archive` does not sync retention, and `following` does so until after the upgrade. */
const MIRRORS = {
  'old-active': { link: 'archive', configs: LONG },
  'old-promoted': { link: 'archive', configs: LONG },
  'old-emptied': { link: 'archive', configs: SHORT },
  'old-shortened': { link: 'following', configs: {} },
}
type Topic = keyof typeof MIRRORS
const TOPICS = Object.keys(MIRRORS) as Topic[]

interface Sides {
  readonly there: TopicSide
  /** A cluster of two brokers with small segments. */
  readonly here: TopicSide
}

export class DatedFillers {
  readonly #sides: Sides
  readonly #times = new Map<Topic, number[]>()

  private constructor(sides: Sides) {
    this.#sides = sides
  }

  /** Lets a node of 0.3.0 cause the damage, and checks that it has. */
  static async create(sides: Sides, node: LockstepNode): Promise<DatedFillers> {
    const { there, here } = sides
    const fillers = new DatedFillers(sides)
    const { bootstrap } = there
    const link = await eventually(() => MirrorLink.create(node, 'archive', { bootstrap, configs: OWN_RETENTION }), WAIT)
    await MirrorLink.create(node, 'following', { bootstrap })
    for (const topic of TOPICS) {
      // The source deletes nothing, because its only segment has recent records.
      await there.createTopic(topic, { configs: OF_SOURCE })
      fillers.#times.set(topic, await writeHistory(there, topic))
      await linkOf(node, topic).mirror(topic, MIRRORS[topic].configs)
    }
    for (const topic of TOPICS) {
      const [start, end] = await rangeOf(there, topic)
      const expected = [topic === 'old-emptied' ? end : start, end]
      await eventually(async () => deepStrictEqual(await rangeOf(here, topic), expected), WAIT)
    }
    await link.must('promote', ['old-promoted'])
    await link.waitForStatus('old-promoted', 'STOPPED')
    for (const topic of ['old-active', 'old-promoted'] as const)
      strictEqual((await fillers.#search(here, topic)).at(-1), -1)
    return fillers
  }

  /** Follows the remedies that this version names. No mirror is left afterwards. */
  async assertDetectedAndRemedied(node: LockstepNode): Promise<void> {
    await Promise.all([
      this.#recreatesMirror(node),
      this.#replacesReplica(node),
      this.#deletesOnlyExpired(node),
      this.#findsLoss(node),
    ])
    const mirrors = TOPICS.filter(topic => topic !== 'old-promoted')
    for (const topic of mirrors) await eventually(() => linkOf(node, topic).must('promote', [topic]), WAIT)
    for (const topic of mirrors) await linkOf(node, topic).waitForStatus(topic, 'STOPPED')
    await this.#assertLikeSource(node, 'old-active')
  }

  async #recreatesMirror(node: LockstepNode): Promise<void> {
    await eventually(async () => match(await reasonsOf(node, 'old-active'), /TIME_SEARCH_FAILS.*created again/), WAIT)
    await recreate(node, 'old-active')
    await this.#assertLikeSource(node, 'old-active')
  }

  async #replacesReplica(node: LockstepNode): Promise<void> {
    const { here } = this.#sides
    const topic = 'old-promoted'
    await eventually(async () => match(await reasonsOf(node, topic), /TIME_SEARCH_FAILS.*kafka-reassign/), WAIT)
    const other = (await here.describe(topic)).partitions[0]?.leader === 1 ? 2 : 1
    await here.call('admin-cluster', { op: 'reassign', partitions: { [`${topic}-0`]: [other] } })
    await this.#assertLikeSource(node, topic)
  }

  /** The nodes begin to apply the mirror's retention only now, while searches still fail. */
  async #deletesOnlyExpired(node: LockstepNode): Promise<void> {
    const { there, here } = this.#sides
    const topic = 'old-shortened'
    await linkOf(node, topic).alter(OWN_RETENTION)
    const { status, stderr } = await lockstep(node, [
      'mirror',
      'update',
      topic,
      '--config',
      `retention.ms=${SHORT['retention.ms']}`,
      '--accept=RECORDS_DELETED',
    ])
    strictEqual(status, 0, stderr)
    const start = await eventually(async () => {
      const [logStart] = await rangeOf(here, topic)
      // Over 10,000 records have expired. Only whole batches are deleted, and one holds up to 5,000.
      ok(logStart > HISTORY_START + 5000, `${topic} starts at ${logStart}`)
      return logStart
    }, WAIT)
    const [[firstKept = 0] = []] = await there.offsetsForTimes(topic, 0, [Date.now() - 3 * DAY_MS])
    ok(start <= firstKept, `${start} is above the first offset within the retention, ${firstKept}`)
  }

  async #findsLoss(node: LockstepNode): Promise<void> {
    const topic = 'old-emptied'
    const verification = await verifyMirrors(node, 'archive', [topic])
    strictEqual(verification.outcome, 'INCOMPLETE')
    match(JSON.stringify(verification), /deleted records that are within its retention\.ms/)
    await recreate(node, topic)
    const [, end] = await rangeOf(this.#sides.there, topic)
    await eventually(async () => strictEqual((await rangeOf(this.#sides.here, topic))[1], end), WAIT)
    await eventually(async () => strictEqual((await verifyMirrors(node, 'archive', [topic])).outcome, 'EQUAL'), WAIT)
  }

  async #assertLikeSource(node: LockstepNode, topic: Topic): Promise<void> {
    const { there, here } = this.#sides
    const expected = [await rangeOf(there, topic), await this.#search(there, topic), '']
    const found = async () => [
      await rangeOf(here, topic),
      await this.#search(here, topic),
      await reasonsOf(node, topic),
    ]
    await eventually(async () => deepStrictEqual(await found(), expected), WAIT)
    await assertHoldsExactly(here, topic, await readCommitted(there, topic))
  }

  #search(side: TopicSide, topic: Topic): Promise<number[]> {
    return searchHistory(side, topic, this.#times.get(topic) ?? [])
  }
}

const linkOf = (node: LockstepNode, topic: Topic): MirrorLink => MirrorLink.of(node, MIRRORS[topic].link)

async function recreate(node: LockstepNode, topic: Topic): Promise<void> {
  await node.rest.call('DELETE', `/topics/${topic}`)
  await eventually(() => linkOf(node, topic).mirror(topic, MIRRORS[topic].configs), WAIT)
}

async function reasonsOf(node: LockstepNode, topic: Topic): Promise<string> {
  const { health_reasons = [] } = await linkOf(node, topic).describe(topic)
  return health_reasons.map(({ code, message }) => `${code}: ${message}`).join('\n')
}

async function rangeOf(side: TopicSide, topic: Topic): Promise<[start: number, end: number]> {
  const [{ logStart = -1, highWatermark = -1 } = {}] = (await side.describe(topic)).partitions
  return [logStart, highWatermark]
}
