/**
 * Ends a history with a disaster. An application uses two mirrors that work, and its output lags. Whatever the history
 * has done to the link's other topics, a failover must return its group to the last commit whose output is mirrored.
 */
import { equal } from 'node:assert/strict'
import { REWIND_KEY } from '../../../src/link/config/recovery-configs.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { placeText } from '../../../src/link/tasks/groups/plan-group.ts'
import type { SimulationFixture } from './fixture.ts'
import { progressTopic } from './link-names.ts'
import type { Promises } from './promises.ts'

const GROUP = 'g-bystander'
/** Link `east` selects it. */
const OTHER = 'auto-other'
const EVENTS = ['deleted', 'recreated', 'paused', 'taken'] as const
/** A topic that cannot catch up is given up after this time. */
const REWIND_MS = 10_000
const SYNC_MS = 3500

export async function checkBystander(fixture: SimulationFixture, promises: Promises): Promise<void> {
  const { witness, clock } = fixture
  const works = (record: MirrorRecord) =>
    record.state === 'ACTIVE' &&
    fixture.sourceOf(record) &&
    !(fixture.has('progress') && record.mirrorTopic === progressTopic)
  const link = fixture.pick(
    [...witness.durable.links()].filter(({ linkId }) => witness.durable.mirrorsOf(linkId).filter(works).length > 1),
  )
  const mirrors = link ? witness.durable.mirrorsOf(link.linkId) : []
  const [input, output] = mirrors.filter(works)
  if (!link || !input || !output) return
  const model = fixture.modelOf(input.sourceClusterId)
  const work = async (waitMs: number): Promise<number> => {
    for (const {
      partitions: [log],
    } of model.topics.values()) {
      log?.append({ count: 3, gap: 0, kind: 'plain', serial: fixture.batches++ })
      log?.settleHighWatermark()
    }
    const offset = fixture.sourceOf(input)?.partitions[0]?.highWatermark ?? 0
    model.commit(GROUP, { topic: input.sourceTopic, partition: 0, offset, metadata: '' })
    model.wake()
    fixture.note(`${GROUP} commits ${offset} in ${input.sourceTopic}, and writes to ${output.sourceTopic}`)
    await clock.advance(waitMs)
    return offset
  }
  const act = (action: 'pause' | 'failover', records: readonly MirrorRecord[]) => {
    const request = { selection: { names: records.map(({ mirrorTopic }) => mirrorTopic) }, validateOnly: false }
    void fixture.request(
      `${action} ${request.selection.names}`,
      fixture.engine.alterMirrors(link.name, action, request),
      rows => fixture.note(JSON.stringify(rows.map(({ recovery, warnings }) => ({ recovery, warnings })))),
    )
  }
  const limit = { name: REWIND_KEY, operation: 'SET', value: String(REWIND_MS) } as const
  void fixture.request(REWIND_KEY, fixture.engine.alterLinkConfigs(link.name, [limit], { validateOnly: false }))
  const event = link.name === 'east' ? fixture.pick(EVENTS) : undefined
  if (event) {
    if (event === 'taken') fixture.cluster.addTopic(OTHER, 1)
    fixture.createSourceTopic(OTHER)
    await work(2 * SYNC_MS)
    if (event === 'paused')
      act(
        'pause',
        witness.durable.mirrorsOf(link.linkId).filter(({ mirrorTopic }) => mirrorTopic === OTHER),
      )
    if (event === 'deleted' || event === 'recreated') model.delete(OTHER)
    if (event === 'recreated') fixture.createSourceTopic(OTHER)
    fixture.note(`${OTHER} is ${event}`)
  }
  const covered = await work(REWIND_MS + SYNC_MS)
  act('pause', [output])
  await clock.advance(500)
  await work(SYNC_MS)
  if (fixture.random() < 0.5) model.outage = 'tcp'
  const running = witness.durable.mirrorsOf(link.linkId).filter(({ state }) => state !== 'STOPPED')
  for (const { topicId } of running) promises.failingOver.add(topicId)
  act('failover', running)
  await clock.advance(8000)
  const here = fixture.cluster.groups
    .get(GROUP)
    ?.offsets.get(placeText({ topic: input.mirrorTopic, partition: 0 }))?.offset
  equal(here, covered, `${GROUP} resumes at ${here}, but its output is complete up to ${covered}`)
  fixture.count(event ? 'protectedBesideEvents' : 'protectedBystanders')
}
