/** The careless operator's table covers the CLI, and the laws notice what they are meant to. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { COMMANDS } from '../../src/cli/command-table.ts'
import { AccessLaw, IN_FLIGHT_MS, type Rule } from '../support/careless/access-law.ts'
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

/** `actual` holds what the authorizers allow alice to read, such as `west orders`. The link does not select `salaries`. */
function accessLaw() {
  const actual = new Set<string>()
  const time = { nowMs: 0 }
  const law = new AccessLaw({
    clusters: ['east', 'west'],
    topics: ['orders'],
    permissions: ['orders', 'salaries'].map(name => ({
      user: 'alice',
      operation: 'READ',
      resource: 'TOPIC',
      name,
      isShared: name === 'orders',
    })),
    allows: (cluster, { name }) => actual.has(`${cluster} ${name}`),
    isFenced: () => false,
    nowMs: () => time.nowMs,
  })
  const violationsWith = (...allowed: string[]): string[] => {
    actual.clear()
    for (const each of allowed) actual.add(each)
    return law.violations()
  }
  const add = (kind: Rule['kind'], pattern: string): void =>
    law.record('east', rules => [...rules, { user: 'alice', kind, operation: 'READ', resource: 'TOPIC', pattern }])
  return { law, time, add, violationsWith }
}

const excess = (topic: string, cluster: string): string =>
  `law 3: alice can READ topic ${topic} at ${cluster}, which the administrators do not allow`
const LOCKED_OUT = 'law 3: alice cannot READ topic orders at west, and is locked out'

test('the third law lets a wildcard reach the other cluster only within the selection, and a DENY wins', () => {
  const { add, violationsWith } = accessLaw()
  add('ALLOW', '*')
  deepEqual(violationsWith('east orders', 'east salaries', 'west orders', 'west salaries'), [
    excess('salaries', 'west'),
  ])
  add('DENY', 'ord*')
  deepEqual(violationsWith('east orders', 'east salaries'), [excess('orders', 'east')])
})

test('a revoked permission may linger at the standby, but neither return nor pass a drill or a green switch', () => {
  const revoked = () => {
    const parts = accessLaw()
    parts.add('ALLOW', 'orders')
    deepEqual(parts.violationsWith('east orders', 'west orders'), [])
    parts.law.record('east', () => [])
    deepEqual(parts.violationsWith('west orders'), [])
    return parts
  }
  const [returning, switched, failedOver] = [revoked(), revoked(), revoked()]
  deepEqual(returning.law.violationsOfDrill('west'), [
    'law 3: the drill passes, but alice can READ topic orders at west',
  ])
  deepEqual([returning.violationsWith(), returning.violationsWith('west orders')], [[], [excess('orders', 'west')]])
  switched.law.move('orders', 'west', ['grants'])
  deepEqual(switched.violationsWith('west orders'), [excess('orders', 'west')])
  failedOver.law.move('orders', 'west', ['revocations'])
  deepEqual(failedOver.violationsWith('west orders', 'west salaries'), [excess('salaries', 'west')])
})

test('a grant that was revoked before it arrived may still arrive, for a limited time', () => {
  const { law, time, add, violationsWith } = accessLaw()
  add('ALLOW', 'orders')
  law.record('east', () => [])
  deepEqual([violationsWith(), violationsWith('west orders')], [[], []])
  time.nowMs = IN_FLIGHT_MS
  deepEqual([violationsWith(), violationsWith('west orders')], [[], [excess('orders', 'west')]])
})

test('only a failover may lock a user out, and only if the standby has never had the grant', () => {
  const after = (losses: readonly 'grants'[], ...earlier: string[]): string[] => {
    const { law, add, violationsWith } = accessLaw()
    add('ALLOW', 'orders')
    deepEqual(violationsWith('east orders', ...earlier), [])
    law.lose('east')
    deepEqual(violationsWith(), [])
    law.move('orders', 'west', losses)
    return violationsWith()
  }
  deepEqual([after([]), after(['grants']), after(['grants'], 'west orders')], [[LOCKED_OUT], [], [LOCKED_OUT]])
})

test('an accepted code excuses only the groups that its refusal names, and an unknown code excuses nothing', () => {
  const accepted = new Map(Object.entries({ GROUPS_NOT_SELECTED: 'billing is not synced', LINK_CHECK: 'web' }))
  deepEqual(namedLosses({ means: undefined, group: 'web', accepted, groups: ['web', 'billing'] }), [
    { kind: 'offsets', groups: ['billing'], isLasting: false },
  ])
})
