/** Which retention a failover takes from a source topic that has changed since the mirror was paused. */
import { equal } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { EngineFixture, linkRequest, mirrorRequest } from '../../fakes/engine-fixture.ts'

const DAY_MS = 86_400_000
const REQUEST = { selection: { names: ['orders'] }, validateOnly: false }
const LINKS = { synced: {}, unsynced: { 'topic.config.sync.include': 'delete.retention.ms' } }

async function pausedMirror(t: TestContext, linkConfigs: Record<string, string>) {
  const fixture = new EngineFixture()
  await fixture.start()
  t.after(() => fixture.engine.stop())
  const { source, engine } = fixture
  source.addTopic('orders', 1).configs.set('retention.ms', { value: String(DAY_MS), overridden: true })
  await engine.createLink(linkRequest('west', linkConfigs), { validateOnly: false, validateLink: true })
  await engine.createMirror('west', mirrorRequest('orders'))
  const round = async () => {
    await fixture.clock.advance(5000)
    await fixture.settle()
  }
  await round()
  await engine.alterMirrors('west', 'pause', REQUEST)
  const failOver = async (validateOnly: boolean) => {
    const done = engine.alterMirrors('west', 'failover', { ...REQUEST, validateOnly })
    for (let count = 0; count < 3; count++) await round()
    await done
  }
  return {
    source,
    setDays: (days: number) =>
      source.topics.get('orders')?.configs.set('retention.ms', { value: String(days * DAY_MS), overridden: true }),
    dryRun: () => failOver(true),
    async daysAfterFailover() {
      await failOver(false)
      return Number(fixture.cluster.topicNamed('orders')?.configs.get('retention.ms')) / DAY_MS
    },
  }
}

type Source = EngineFixture['source']
const ID_REQUESTS = {
  answered: () => {},
  denied: (source: Source) => source.unreadable.add('orders'),
  unanswered: (source: Source) => Object.assign(source, { metadataSilence: new Promise(() => {}) }),
}

for (const [kind, configs] of Object.entries(LINKS)) {
  for (const [outcome, arrange] of Object.entries(ID_REQUESTS)) {
    test(`a longer retention applies (${kind}, request for the topic id ${outcome})`, async t => {
      const { source, setDays, daysAfterFailover } = await pausedMirror(t, configs)
      setDays(365)
      source.topics.get('orders')?.configs.set('retention.bytes', { value: '1', overridden: true })
      arrange(source)
      equal(await daysAfterFailover(), 365)
    })

    test(`a shorter retention needs the same source topic (${kind}, request for the topic id ${outcome})`, async t => {
      for (const isRecreated of [true, false]) {
        const { source, setDays, dryRun, daysAfterFailover } = await pausedMirror(t, configs)
        setDays(365)
        await dryRun()
        if (isRecreated) source.addTopic('orders', 1)
        setDays(30)
        arrange(source)
        equal(await daysAfterFailover(), outcome === 'answered' && !isRecreated ? 30 : 365)
      }
    })
  }

  test(`the retention that a dry run has read outlasts the source topic (${kind})`, async t => {
    const { source, setDays, dryRun, daysAfterFailover } = await pausedMirror(t, configs)
    setDays(365)
    await dryRun()
    source.topics.delete('orders')
    equal(await daysAfterFailover(), 365)
  })
}
