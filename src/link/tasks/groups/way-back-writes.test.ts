/** Which permissions of the primary's nodes are checked, and when. */
import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import { WayBackWrites } from './way-back-writes.ts'

function fixture() {
  const state = {
    nowMs: 0,
    missing: [] as string[],
    isDown: false,
    topics: ['orders'],
    asked: [] as object[],
    isListed: true,
  }
  const warnings: string[] = []
  const offsets = { billing: 'orders', excluded: 'orders', unrelated: 'clicks' }
  const source = {
    listGroups: async () =>
      !state.isListed
        ? { groups: [], problem: new Error('a broker is down') }
        : {
            groups: [
              ...[...Object.keys(offsets), 'unread'].map(groupId => ({
                groupId,
                protocolType: 'consumer',
                type: 'classic',
              })),
              { groupId: 'queue', protocolType: 'share', type: 'share' },
            ],
          },
    groupOffsets: async () => ({
      offsets: new Map(Object.entries(offsets).map(([group, topic]) => [group, [{ topic }]])),
      failures: new Map([['unread', new Error('the coordinator is loading')]]),
    }),
    shareGroupOffsets: async () => ({ offsets: new Map([['queue', [{ topic: 'orders' }]]]), failures: new Map() }),
  }
  const groupFilters = [
    { name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' },
    { name: 'excluded', patternType: 'LITERAL', filterType: 'EXCLUDE' },
  ]
  const values: Record<string, unknown> = {
    'consumer.offset.sync.enable': true,
    'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
  }
  const missingPermissions = async (names: object) => {
    if (state.isDown) throw new Error('connection refused')
    state.asked.push(names)
    return state.missing
  }
  const check = new WayBackWrites({
    clock: { monotonicMs: () => state.nowMs },
    destination: { missingPermissions },
    logger: { warn: (message: string) => warnings.push(message) },
  } as never)
  const run = async (change: Partial<typeof state>) => {
    Object.assign(state, change)
    const mirrors = state.topics.map(topic => ({ mirrorTopic: topic, state: 'ACTIVE', chain: [{ topic }] }))
    const half = { source, configs: { must: (key: string) => values[key] } }
    return (await check.errors(half as never, mirrors as never, new AbortController().signal))
      .map(({ message }) => message)
      .join()
  }
  return { state, run, warnings, values }
}

test('only the selected groups with offsets in a mirror are checked', async () => {
  const { state, run } = fixture()
  await run({})
  deepEqual(state.asked, [{ topics: ['orders'], groupIds: ['billing', 'queue'] }])
})

test('a revocation is found within the period, outlasts a failed check, and ends soon after the grant', async () => {
  const { run } = fixture()
  deepEqual([await run({}), await run({ nowMs: 29_000, missing: ['READ is missing'] })], ['', ''])
  match(await run({ nowMs: 30_000 }), /At the primary, READ is missing$/)
  match(await run({ nowMs: 35_000, missing: [], isDown: true }), /READ is missing/)
  deepEqual(await run({ nowMs: 40_000, isDown: false }), '')
})

test('the error ends when the cluster is no longer the primary', async () => {
  const { run } = fixture()
  match(await run({ missing: ['READ is missing'] }), /READ is missing/)
  deepEqual(await run({ topics: [] }), '')
})

test('groups that cannot be listed are still checked, while the filters select them', async () => {
  const { state, run, values } = fixture()
  await run({})
  await run({ nowMs: 30_000, isListed: false })
  deepEqual(state.asked[1], { topics: ['orders'], groupIds: ['billing', 'queue'] })
  const groupFilters = [{ name: 'queue', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  values['consumer.offset.group.filters'] = JSON.stringify({ groupFilters })
  await run({ nowMs: 60_000 })
  deepEqual(state.asked[2], { topics: ['orders'], groupIds: ['queue'] })
})

test('a check that keeps failing is logged once', async () => {
  const { run, warnings } = fixture()
  for (const nowMs of [0, 5000, 10_000]) await run({ nowMs, isDown: true })
  deepEqual(warnings, ['the permissions for a switchover or a failback cannot be checked'])
})
