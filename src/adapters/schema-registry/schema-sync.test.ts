/** What a round copies, what it refuses, and what it costs. */
import { deepStrictEqual, match, ok, rejects, strictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { FakeRegistry } from './fakes/fake-registry.ts'
import { contentOf, referring, syncFixture, writesOf } from './fakes/sync-fixture.ts'

/** References against the order of the list, an id in two subjects, and soft deletes that depend on each other. */
function populate(source: FakeRegistry): void {
  source.register('orders', 'first')
  source.register('a/b.proto', 'address')
  source.register('orders', referring('second', 'a/b.proto'))
  source.register('twin', 'first')
  source.register('old-part', 'part')
  source.register('old', referring('whole', 'old-part'))
  source.deleteSubject('old')
  source.deleteSubject('old-part')
  source.softDelete('orders', 1)
  source.levels.set('', 'FULL').set('orders', 'NONE')
}

for (const listing of ['paged', 'unpaged', 'without deleted', 'absent'] as const) {
  test(`ids, versions, references, deletes and levels are copied once (list of schemas: ${listing})`, async t => {
    const { source, destination, failures } = await syncFixture(t)
    for (const registry of [source, destination]) Object.assign(registry, { listing, pageSizeMax: 2 })
    populate(source)
    deepStrictEqual(await failures(), {})
    deepStrictEqual(contentOf(destination), contentOf(source))
    deepStrictEqual(
      ['', 'orders', 'twin'].map(subject => destination.levels.get(subject)),
      ['BACKWARD', 'NONE', 'FULL'],
    )
    for (const subject of ['orders', 'old']) throws(() => destination.register(subject, 'other'), /IMPORT mode/)

    destination.requests.length = 0
    deepStrictEqual(await failures(), {})
    deepStrictEqual(writesOf(destination), [])

    source.register('twin', 'later')
    source.softDelete('twin', 1)
    source.register('orders', 'first')
    deepStrictEqual(await failures(), {})
    deepStrictEqual(contentOf(destination), contentOf(source))
    deepStrictEqual(writesOf(source), [])
  })

  test(`an id or version that means another schema overwrites nothing (list of schemas: ${listing})`, async t => {
    const { source, destination, round, failures } = await syncFixture(t)
    for (const registry of [source, destination]) registry.listing = listing
    for (const subject of ['same-id', 'same-version', 'longer', 'fine']) source.register(subject, subject)
    source.register('user', referring('user', 'same-id'))
    destination.register('local', 'local')
    destination.register('same-version', 'local version')
    destination.register('longer', 'longer')
    destination.seed({ subject: 'longer', version: 2, id: 50, schema: 'local addition', isDeleted: false })
    const before = contentOf(destination)
    const expected = { 'same-id': 'conflict', 'same-version': 'conflict', longer: 'conflict', user: 'reference' }
    deepStrictEqual(await failures(), expected)
    deepStrictEqual(contentOf(destination), ['fine v1 #4 fine', ...before])
    deepStrictEqual([...destination.modes.keys()], ['', 'fine'])
    match((await round())[0]?.error?.message ?? '', /the id 1 of version 1 means another schema .* of "local"/)

    for (const isPermanent of [false, true]) destination.deleteSubject('local', isPermanent)
    deepStrictEqual(await failures(), { 'same-version': 'conflict', longer: 'conflict' })
  })

  test(`a subject that the source recreated is a conflict (list of schemas: ${listing})`, async t => {
    const { source, failures } = await syncFixture(t)
    source.listing = listing
    source.register('orders', 'first')
    deepStrictEqual(await failures(), {})
    for (const isPermanent of [false, true]) source.deleteSubject('orders', isPermanent)
    source.register('orders', 'second')
    deepStrictEqual(await failures(), { orders: 'conflict' })
  })
}

test('a version that was deleted before any list showed it is copied', async t => {
  const { source, destination, failures } = await syncFixture(t)
  source.listing = 'without deleted'
  source.register('orders', 'first')
  await failures()
  source.register('orders', 'second')
  source.softDelete('orders', 2)
  deepStrictEqual(await failures(), {})
  deepStrictEqual(contentOf(destination), contentOf(source))
})

test('a reference outside the filter is copied and reported, with metadata and rules', async t => {
  const { source, destination, round } = await syncFixture(t)
  const extras = { schemaType: 'JSON', metadata: { properties: { owner: 'a' } }, ruleSet: { domainRules: [] } }
  source.register('other', 'other')
  source.register('part', 'part')
  source.register('orders', { ...referring('order', 'part'), ...extras })
  const recorded: unknown[] = []
  const results = await round({
    isSelected: subject => subject === 'orders',
    beforeLock: async subjects => void recorded.push(subjects, [...destination.modes.keys()]),
  })
  const synced = { versions: 1, syncedVersions: 1, error: undefined }
  deepStrictEqual(results, [
    { subject: 'orders', destinationSubject: 'orders', isSelected: true, references: ['part'], ...synced },
    { subject: 'part', destinationSubject: 'part', isSelected: false, references: [], ...synced },
  ])
  deepStrictEqual(recorded, [['orders', 'part'], ['']])
  deepStrictEqual(destination.versionsOf('orders'), source.versionsOf('orders'))
  deepStrictEqual(destination.versionsOf('other'), [])
})

test('a context and a new name apply to subjects and references, and keep ids apart', async t => {
  const { source, destination, failures, release } = await syncFixture(t, {
    context: 'eu',
    rename: name => `x.${name}`,
  })
  destination.register('local', 'local')
  source.register(':.team:part', 'part')
  source.register(':.team:whole', referring('whole', 'part'))
  source.register('orders', referring('order', ':.team:part'))
  deepStrictEqual(await failures(), {})
  deepStrictEqual(contentOf(destination), [
    ':.eu.team:x.part v1 #1 part',
    ':.eu.team:x.whole v1 #2 whole',
    ':.eu:x.orders v1 #1 order',
    'local v1 #1 local',
  ])
  deepStrictEqual(
    [':.eu.team:x.whole', ':.eu:x.orders'].map(name => destination.versionsOf(name)[0]?.references?.[0]?.subject),
    ['x.part', ':.eu.team:x.part'],
  )
  await release('orders')
  strictEqual(destination.register(':.eu:x.orders', 'new'), 100_002)
  strictEqual(destination.register('local', 'new'), 2)
})

test('subjects that would share a name, or cannot be named in a URL, are not copied', async t => {
  const { source, destination, failures } = await syncFixture(t, { rename: name => name.toLowerCase() })
  for (const subject of ['a', 'A', '..']) source.register(subject, subject)
  deepStrictEqual(await failures(), { a: 'conflict', A: 'conflict', '..': 'rejected' })
  deepStrictEqual(contentOf(destination), [])
})

test('a destination that reformats schemas is in sync, also after a restart', async t => {
  const { source, destination, failures, restart } = await syncFixture(t)
  destination.format = schema => schema.toUpperCase()
  populate(source)
  deepStrictEqual(await failures(), {})
  restart()
  destination.requests.length = 0
  deepStrictEqual(await failures(), {})
  deepStrictEqual(writesOf(destination), [])
})

test("a subject keeps the destination's global settings, and gets a level only if it needs one", async t => {
  const { source, destination, failures } = await syncFixture(t)
  destination.configs.set('', { normalize: true })
  for (const subject of ['same', 'strict', 'earlier']) source.register(subject, subject)
  source.levels.set('strict', 'FULL')
  destination.levels.set('earlier', 'BACKWARD')
  deepStrictEqual(await failures(), {})
  deepStrictEqual(
    ['same', 'strict', 'earlier'].map(subject => destination.configOf(subject)),
    ['BACKWARD', 'FULL', 'BACKWARD'].map(compatibilityLevel => ({ normalize: true, compatibilityLevel })),
  )
  strictEqual(destination.levels.has('same'), false)
  destination.requests.length = 0
  await failures()
  deepStrictEqual(writesOf(destination), [])
})

test('a discarded rule fails its subject with that reason, also after a restart, and later versions follow', async t => {
  const { source, destination, round, restart } = await syncFixture(t)
  Object.assign(destination, { discardsRules: true, keepsSettings: true })
  source.register('cards', { schema: 'card', ruleSet: { domainRules: [{ name: 'encrypt', type: 'ENCRYPT' }] } })
  source.register('plain', { schema: 'plain', ruleSet: { domainRules: [] } })
  for (const versions of [1, 2]) {
    const [cards, plain] = await round()
    match(cards?.error?.message ?? '', /has discarded the ruleSet of version 1/)
    deepStrictEqual([cards?.versions, cards?.syncedVersions, plain?.error], [versions, versions - 1, undefined])
    deepStrictEqual(contentOf(destination), contentOf(source))
    source.register('cards', 'later')
    restart()
  }
})

test('a copy with another guid fails its subject, unless the link ignores guids', async t => {
  for (const ignoresGuids of [false, true]) {
    const { source, destination, round } = await syncFixture(t, { ignoresGuids })
    source.hasGuids = destination.hasGuids = true
    destination.format = schema => schema.toUpperCase()
    for (const schema of ['SAME', 'normalized']) source.register(schema, schema)
    for (const _ of [1, 2])
      deepStrictEqual(
        (await round()).map(({ error }) => /has another guid/.test(error?.message ?? '')),
        [false, !ignoresGuids],
      )
  }
})

test('a full registry is not reported as one that cannot import', async t => {
  const { source, destination, preflight, round } = await syncFixture(t)
  source.register('orders', 'order')
  destination.versionsMax = 0
  for (const call of [preflight, round])
    await rejects(call(), {
      failure: 'rejected',
      message: /limit is reached\); if it has reached its limit of schemas/,
    })
  deepStrictEqual([...destination.modes.keys()], [''])
})

test('a round repairs a lost version, a deleted version and a changed mode', async t => {
  const { source, destination, failures } = await syncFixture(t)
  for (const subject of ['lost', 'deleted', 'opened']) source.register(subject, subject)
  await failures()
  for (const isPermanent of [false, true]) destination.deleteSubject('lost', isPermanent)
  destination.deleteSubject('deleted')
  destination.modes.delete('opened')
  deepStrictEqual(await failures(), {})
  deepStrictEqual(contentOf(destination), contentOf(source))
  for (const subject of ['lost', 'deleted', 'opened']) strictEqual(destination.modes.get(subject), 'IMPORT')
})

test('every returned id and version is checked', async t => {
  for (const field of ['id', 'version'] as const) {
    const { source, destination, failures } = await syncFixture(t)
    source.register('first', 'first')
    await failures()
    destination.ignored = [field]
    source.seed({ subject: 'orders', version: 3, id: 9, schema: 'order', isDeleted: false })
    deepStrictEqual(await failures(), { orders: 'ids-ignored' })
  }
})

test('a subject that the user may not write fails alone, and a dead registry fails the round', async t => {
  const { source, destination, failures } = await syncFixture(t)
  for (const subject of ['secret', 'public']) source.register(subject, subject)
  destination.intercept = ({ url }, response) => Boolean(url?.includes('secret') && response.writeHead(403).end())
  deepStrictEqual(await failures(), { secret: 'authorization' })
  source.close()
  await rejects(failures(), { failure: 'unavailable', message: /^cannot reach the source registry/ })
})

test('sweep: a new process completes a round that was interrupted at any write', async t => {
  for (let writes = 0, isComplete = false; !isComplete; writes++) {
    const { source, destination, failures, restart } = await syncFixture(t)
    source.register('part', 'part')
    source.register('whole', referring('whole', 'part'))
    source.deleteSubject('whole')
    source.levels.set('part', 'NONE')
    destination.intercept = (_, response) => writesOf(destination).length > writes && !!response.writeHead(401).end()
    isComplete = await failures().then(Boolean, () => false)
    destination.intercept = undefined
    restart()
    deepStrictEqual(await failures(), {})
    deepStrictEqual(contentOf(destination), contentOf(source))
    deepStrictEqual(Object.fromEntries(destination.modes), { '': 'READWRITE', part: 'IMPORT', whole: 'IMPORT' })
    strictEqual(destination.levels.get('part'), 'NONE')
    ok(destination.versionsOf('_lockstep-reserved-ids').every(one => one.isDeleted))
  }
})

test('a round over 10,000 unchanged versions takes 121 requests', async t => {
  const { source, destination, round } = await syncFixture(t)
  for (let id = 1; id <= 10_000; id++) {
    const subject = `subject-${Math.ceil(id / 50)}`
    for (const registry of [source, destination])
      registry.seed({ subject, version: ((id - 1) % 50) + 1, id, schema: `schema ${id}`, isDeleted: false })
    destination.modes.set(subject, 'IMPORT')
    destination.levels.set(subject, 'BACKWARD')
  }
  await round()
  for (const registry of [source, destination]) registry.requests.length = 0
  source.levels.set('subject-200', 'NONE')
  const results = await round()
  strictEqual(results.filter(({ syncedVersions, error }) => syncedVersions === 50 && !error).length, 200)
  deepStrictEqual([source.requests.length, destination.requests.length], [55, 66])
  deepStrictEqual(writesOf(destination), [])

  await round({ isUrgent: subject => subject === 'subject-200' })
  strictEqual(destination.levels.get('subject-200'), 'NONE')
})
