/** A mirror record from before 0.6.0 does not say whether the operator or the link has set its retention. */
import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { mirroring } from '../fakes/groups-fixture.ts'
import { decodeStateRecord, mirrorStateRecord } from '../state/records/record-codec.ts'

const REAL = { validateOnly: false }

for (const [isOwn, origin] of [
  [false, 'DEFAULT'],
  [true, 'MIRROR'],
] as const)
  test(`a limit that equals the source's has the origin ${origin} if the operator has${isOwn ? '' : ' not'} set it`, async t => {
    const fixture = await mirroring()
    t.after(() => fixture.engine.stop())
    const setAtSource = async (value: string) => {
      fixture.source.topics.get('orders')?.configs.set('retention.ms', { value, overridden: true })
      await fixture.engine.runTask('west', 'TopicConfigsSync')
      await fixture.settle()
    }
    await setAtSource('5000')
    await fixture.engine.alterLinkConfigs(
      'west',
      [{ name: 'topic.config.sync.include', operation: 'SET', value: 'segment.ms' }],
      REAL,
    )
    if (isOwn) await fixture.engine.alterOwnRetention('orders', new Map([['retention.ms', '5000']]), REAL)
    await fixture.engine.stop()
    const { stateRecords } = fixture.cluster
    const last = stateRecords.map(decodeStateRecord).findLast(change => change.kind === 'mirror')
    ok(last)
    const { copiedRetention: _unknown, ...released } = last.record
    stateRecords.push(mirrorStateRecord(released))
    await fixture.start()
    await setAtSource('5000')
    await setAtSource('-1')
    const { retention } = fixture.engine.listMirrors({ link: 'west', status: undefined })[0] ?? {}
    equal(`${retention?.origin} ${retention?.retentionMs}`, `${origin} 5000`)
  })
