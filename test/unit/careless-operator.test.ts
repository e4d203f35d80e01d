/** The careless operator's table covers the CLI, and the laws notice what they are meant to. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { COMMANDS } from '../../src/cli/command-table.ts'
import { COMMAND_LINES, UNDRAWN } from '../support/careless/commands.ts'
import { type TopicFacts, violationsOf, Waivers } from '../support/careless/laws.ts'
import { namedLosses } from '../support/careless/named-losses.ts'

test('the careless operator runs every command, unless the table gives a reason', () => {
  const isDrawn = (path: string): boolean => COMMAND_LINES.some(({ line }) => `${line} `.startsWith(`${path} `))
  const undrawn = COMMANDS.flatMap(({ path }) => (isDrawn(path) ? [] : path))
  deepEqual(undrawn.toSorted(), Object.values(UNDRAWN).flat().toSorted())
})

/** Partition 0 has a, b and c, of which a has expired. Partition 1 has x and y. */
const facts = (change: Partial<TopicFacts>): TopicFacts => ({
  name: 'orders',
  acknowledged: [...'axbyc'].map(value => ({ value, partition: value < 'x' ? 0 : 1, isExpired: value === 'a' })),
  isKept: () => true,
  processed: new Map(),
  waivers: new Waivers(),
  readOnlyAt: [],
  ...change,
})

test('the first law excuses only an expired record, and one whose loss is named', () => {
  const waivers = new Waivers()
  waivers.lost.add('x')
  waivers.unread.add('b')
  deepEqual(violationsOf(facts({ isKept: value => value === 'c', waivers })), [
    'law 1: no cluster and no export has 2 acknowledged records of orders, first b in partition 0',
  ])
})

test('the second law tells a skip from lag, and one group from another', () => {
  const waivers = new Waivers()
  waivers.of('audit').add('a').add('b')
  const processed = new Map(Object.entries({ web: new Set('ax'), billing: new Set('bcx'), audit: new Set('cy') }))
  deepEqual(violationsOf(facts({ processed, waivers, readOnlyAt: ['east'] })), [
    'law 2: group billing has skipped 1 acknowledged record of orders, first a in partition 0',
    'law 2: group audit has skipped 1 acknowledged record of orders, first x in partition 1',
    'law 2: no command makes orders writable at east',
  ])
})

test('an accepted code excuses only the groups that its refusal names, and an unknown code excuses nothing', () => {
  const accepted = new Map(Object.entries({ GROUPS_NOT_SELECTED: 'billing is not synced', LINK_CHECK: 'web' }))
  deepEqual(namedLosses({ means: undefined, group: 'web', accepted, groups: ['web', 'billing'] }), [
    { kind: 'offsets', groups: ['billing'], isLasting: false },
  ])
})
