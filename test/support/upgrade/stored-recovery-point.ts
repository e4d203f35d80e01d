/** A group whose synced offset is ahead of its output, and a recovery point that an earlier release recorded for it. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import type { AlterMirrorsResponse } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { awaitRecoveryPoint } from '../recovery/await-point.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'

const WAIT = { intervalMs: 300 }
const LINK = 'standby'
const GROUP = 'billing'
const TOPICS = ['job-input', 'job-output']
const SYNCING = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': JSON.stringify({
    groupFilters: [{ name: GROUP, patternType: 'LITERAL', filterType: 'INCLUDE' }],
  }),
}
const AT_POINT = 100
const LATEST = 400

interface Sides {
  readonly there: TopicSide
  readonly here: TopicSide
}

export class StoredRecoveryPoint {
  readonly #here: TopicSide
  readonly #createdMs: number

  private constructor(here: TopicSide, createdMs: number) {
    this.#here = here
    this.#createdMs = createdMs
  }

  /** The output's mirror stays paused, so no later release can take a newer recovery point. */
  static async create({ there, here }: Sides, node: LockstepNode): Promise<StoredRecoveryPoint> {
    const runJob = async (from: number, to: number): Promise<void> => {
      for (const topic of TOPICS) await there.produce(topic, { generate: { count: to - from } })
      const commit = { op: 'alter-offsets', group: GROUP, offsets: { 'job-input-0': to } }
      await there.call('admin-groups', commit)
      await assertGroupAt(here, to)
    }
    for (const topic of TOPICS) await there.createTopic(topic)
    const remote = { bootstrap: there.bootstrap, configs: SYNCING }
    const link = await eventually(() => MirrorLink.create(node, LINK, remote), WAIT)
    for (const topic of TOPICS) await link.mirror(topic)
    await runJob(0, AT_POINT)
    await awaitRecoveryPoint(node.rest, LINK)
    await link.must('pause', ['job-output'])
    await runJob(AT_POINT, LATEST)
    return new StoredRecoveryPoint(here, Date.now())
  }

  async assertFailoverRewinds(node: LockstepNode): Promise<void> {
    await assertGroupAt(this.#here, LATEST)
    const link = MirrorLink.of(node, LINK)
    const rows = (await link.failOver(TOPICS)) as AlterMirrorsResponse['data']
    const { recovery_point: point, group_offsets: groups = [] } =
      rows.find(row => row.mirror_topic_name === 'job-input') ?? {}
    ok(point?.is_used && point.time_ms !== null && point.time_ms < this.#createdMs, JSON.stringify(point))
    deepStrictEqual(
      groups.map(group => [group.group_id, group.repeated_records]),
      [[GROUP, LATEST - AT_POINT]],
    )
    await assertGroupAt(this.#here, AT_POINT)
  }
}

function assertGroupAt(side: TopicSide, offset: number): Promise<void> {
  const request = { op: 'offsets', group: GROUP, partitions: ['job-input-0'] }
  return eventually(async () => {
    const offsets = await side.call<Record<string, readonly unknown[] | null>>('admin-groups', request)
    deepStrictEqual(offsets['job-input-0']?.[0], offset)
  }, WAIT)
}
