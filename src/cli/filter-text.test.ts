/** Filters as `apply` and `link create` show them. */
import { deepEqual, equal } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { ALL_ACLS } from '../core/filter-edits.ts'
import { FakeEngine } from '../rest/fakes/fake-engine.ts'
import { lockstep } from './fakes/run-command.ts'
import { filterText } from './filter-text.ts'

const filter = (filterType: string, patternType: string, name: string) => ({ name, patternType, filterType })

test('the text of a name filter shows its pattern type and its topic types', () => {
  const groupFilters = [
    { ...filter('include', 'literal', '*'), topicTypes: ['LOCAL_MIRROR', 'REMOTE_MIRROR'] },
    filter('EXCLUDE', 'PREFIXED', 'a'),
    filter('EXCLUDE', 'LITERAL', 'a*'),
    filter('EXCLUDE', 'REGEX', 'a*'),
    filter('EXCLUDE', 'PREFIXED', '*'),
  ]
  equal(
    filterText('consumer.offset.group.filters', JSON.stringify({ groupFilters })),
    'include * (LOCAL_MIRROR and REMOTE_MIRROR); exclude a*, "a*", regex "a*", "*"*',
  )
})

test('the text of an ACL filter has the fields that restrict it', () => {
  const aclFilters = [{ resourceFilter: { resourceType: 'topic', patternType: 'any', name: 'any' } }, {}]
  equal(filterText('acl.filters', JSON.stringify({ aclFilters })), 'ACLs with resourceType TOPIC, name "any"; all ACLs')
})

test('other properties and invalid filters have no text', () => {
  for (const value of ['', '{', '{}', 'null', '{"topicFilters":[{}]}'])
    equal(filterText('auto.create.mirror.topics.filters', value), undefined, value)
  equal(filterText('client.id', ALL_ACLS), undefined)
})

test('apply prints filters as text that fits the screen, and as JSON for programs', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-filters-'))
  t.after(() => rm(folder, { recursive: true }))
  const topicFilters = [
    filter('INCLUDE', 'PREFIXED', 'shop.'),
    filter('INCLUDE', 'LITERAL', 'payments'),
    filter('EXCLUDE', 'LITERAL', 'shop.tmp'),
  ]
  const configs = { 'acl.filters': ALL_ACLS, 'auto.create.mirror.topics.filters': { topicFilters } }
  const file = join(folder, 'links.json')
  await writeFile(file, JSON.stringify({ links: [{ name: 'west', configs }] }))
  const apply = (...more: string[]) =>
    lockstep(new FakeEngine(), ['apply', '-f', file, '--dry-run', ...more], undefined, 80)
  deepEqual((await apply()).out.split('\n').slice(0, 4), [
    '+ create link west',
    '    + acl.filters: all ACLs',
    '    + auto.create.mirror.topics.filters: include shop.*, payments; exclude',
    '        shop.tmp',
  ])
  const piped = await lockstep(new FakeEngine(), ['apply', '-f', file, '--dry-run'])
  equal(piped.out.split('\n')[1], '    + acl.filters: all ACLs')
  equal(JSON.parse((await apply('-o', 'json')).out).changes[0].configs[0].to, ALL_ACLS)
})
