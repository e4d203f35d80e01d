/** The consistency sets that a plan proposes, from what the source shows of its Streams applications. */
import { deepStrictEqual, doesNotMatch, match, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { DECLINED_KEY, SETS_KEY, setsOf } from '../../link/config/consistency-configs.ts'
import { parseLinkConfigs } from '../../link/config/link-configs.ts'
import { type Proposal, proposeSets } from './consistency-sets.ts'
import { linkEntry } from './files/link-entry.ts'
import { writingOf } from './files/runbook.ts'
import { failoverStep } from './files/standby-runbook.ts'
import type { Plan } from './plan.ts'
import { withOffsetsGrant } from './scan/missing-grants.ts'
import {
  type StreamsApplication,
  type StreamsScan,
  streamsApplications,
  writtenTogetherBy,
} from './scan/streams-scan.ts'

const application = (id: string, inputs: string[], outputs: string[]): StreamsApplication => {
  const internal = [`${id}-store-changelog`]
  return { id, inputs, internal, outputs: [...internal, ...outputs], isTransactional: true }
}
const COUNTER = application('counter', ['events'], ['counts'])

interface Case extends Partial<StreamsScan> {
  readonly mode?: string
  readonly hidesTopics?: boolean
  readonly connectOffsets?: string[]
  readonly group?: string
  readonly unselected?: string[]
}

function planOf({ mode = 'joined', hidesTopics, connectOffsets = [], group = '*', unselected = [], ...more }: Case) {
  const streams = {
    applications: [COUNTER],
    writtenTogether: [],
    unchecked: [],
    transactionVersion: 2,
    deniesOffsets: false,
    ...more,
  }
  const names = streams.applications
    .flatMap(({ inputs = [], internal, outputs }) => [inputs, internal, outputs].flat())
    .concat(streams.writtenTogether.flat())
  const source = {
    streams,
    access: { bootstrapServers: 'a:1' },
    topics: [...names, ...unselected].map(name => ({ name })),
    selected: names.filter(name => !unselected.includes(name)).map(name => ({ name })),
    groupFilters: [{ name: group, patternType: 'LITERAL', filterType: 'INCLUDE', topicTypes: [] }],
  }
  const facts = {
    source,
    choice: { mode },
    applications: { connectOffsets, streams: [] },
    hidesTopics: hidesTopics ?? false,
  }
  return { ...facts, nodes: [], request: { link: 'west', directory: 'plan', selection: new Map() } } as unknown as Plan
}

const configsOf = (plan: Plan) => (linkEntry(plan, new Map()) as { configs: Record<string, unknown> }).configs

const proposal = (facts: Case): Proposal => proposeSets(planOf(facts))

test('an application is recognized by its group type, its internal topics or its transactional ids', () => {
  const by = (id: string) => ({ transactionalIds: [`${id}-0b9d2c1e-7a41-4f0c-9d55-3c1f6e8a2b70-1`], unnamed: 0 })
  const writers = new Map([
    ['shop-eu-totals-changelog', by('shop')],
    ['totals', by('shop')],
    ['filtered', by('stateless')],
    ['ledger', { transactionalIds: ['plain-1'], unnamed: 0 }],
    ['shop-us-a-repartition', { transactionalIds: [], unnamed: 0 }],
    ['hidden-a-changelog', { transactionalIds: [], unnamed: 1 }],
  ])
  const groups = ['shop', 'shop-eu', 'shop-us', 'stateless', 'plain', 'hidden', 'typed'].map(groupId => ({
    groupId,
    type: groupId === 'typed' ? 'streams' : 'classic',
  }))
  deepStrictEqual(streamsApplications(groups, [...writers.keys()], writers).map(Object.values), [
    ['hidden', ['hidden-a-changelog'], [], undefined],
    ['shop', ['shop-eu-totals-changelog'], ['shop-eu-totals-changelog', 'totals'], true],
    ['shop-us', ['shop-us-a-repartition'], [], false],
    ['stateless', [], ['filtered'], true],
    ['typed', [], [], false],
  ])
})

test('a set has the inputs, the outputs and a prefix, and the finding names what is unknown', () => {
  const { sets, findings } = proposal({ unchecked: ['audit'] })
  deepStrictEqual(sets, [
    { name: 'counter', topics: ['counter-store-changelog', 'counts', 'events', 'counter-*'], groups: ['counter'] },
  ])
  match(findings.map(({ hint }) => hint).join(), /^Check that the set has every output.*audit are unknown\.$/)
  deepStrictEqual(proposal({ unselected: ['counter-notes'] }).sets[0]?.topics, [
    'counter-store-changelog',
    'counts',
    'events',
  ])
})

test("applications that share a topic form one set, which the plan's link has", () => {
  const applications = [
    application('a', ['in'], ['x']),
    application('a-b', ['other'], []),
    application('c', ['y'], ['out']),
    application('d', ['x'], ['y']),
  ]
  const { sets } = proposal({ applications })
  deepStrictEqual(sets, [
    { name: 'a-b', topics: ['a-b-store-changelog', 'other', 'a-b-*'], groups: ['a-b'] },
    {
      name: 'a',
      topics: ['a-store-changelog', 'c-store-changelog', 'd-store-changelog', 'in', 'out', 'x', 'y', 'c-*', 'd-*'],
      groups: ['a', 'c', 'd'],
    },
  ])
  const value = JSON.stringify(configsOf(planOf({ applications }))[SETS_KEY])
  const { configs } = parseLinkConfigs(new Map(Object.entries({ 'bootstrap.servers': 'a:1', [SETS_KEY]: value })))
  deepStrictEqual(setsOf(configs.overrides), sets)
  strictEqual(configsOf(planOf({ applications, mode: 'client' }))[SETS_KEY], undefined)
})

test('a set gets READ on __consumer_offsets if the source denies it', () => {
  const on = (name: string, operation: 'READ' | 'DESCRIBE') =>
    ({ resource: 'TOPIC', name, patternType: 'LITERAL', operations: [operation] }) as const
  const denied = planOf({ deniesOffsets: true })
  const { sets, findings } = proposeSets(denied)
  strictEqual(sets.length, 1)
  match(findings[0]?.message ?? '', /needs READ on the topic __consumer_offsets, which exposes/)
  deepStrictEqual(withOffsetsGrant([on('__consumer_offsets', 'DESCRIBE'), on('events', 'READ')], denied.source), [
    on('events', 'READ'),
    on('__consumer_offsets', 'READ'),
  ])
  deepStrictEqual(withOffsetsGrant([on('*', 'READ')], denied.source), [on('*', 'READ')])
  deepStrictEqual(withOffsetsGrant([], planOf({}).source), [])
})

test('a migration of transactional topics declines the sets', () => {
  const plan = planOf({ applications: [] })
  const source = { ...plan.source, selected: [{ name: 'ledger', isTransactional: true }] }
  const declined = (purpose: string) =>
    configsOf({ ...plan, source, request: { ...plan.request, purpose } } as unknown as Plan)[DECLINED_KEY]
  deepStrictEqual([declined('migration'), declined('disaster-recovery')], ['*', undefined])
})

test('an application that does not qualify gets one reason, unless the link copies none of its topics', () => {
  const changed = (more: Partial<StreamsApplication>): Case => ({ applications: [{ ...COUNTER, ...more }] })
  for (const [facts, reason] of [
    [{ mode: 'client' }, /needs joined or standalone mode/],
    [{ transactionVersion: 1 }, /transaction\.version=2/],
    [{ transactionVersion: undefined }, /transaction\.version=2/],
    [{ hidesTopics: true }, /may hide topics/],
    [changed({ isTransactional: undefined }), /does not name the transactional producers/],
    [changed({ isTransactional: false }), /exactly_once_v2/],
    [changed({ inputs: undefined }), /input topics are unknown/],
    [changed({ id: "it's*" }), /cannot name a set/],
    [{ unselected: ['counts'], group: 'other' }, /would not copy counts, the group counter\./],
    [{ unchecked: ['events'] }, /does not name every transactional producer of events/],
    [{ writtenTogether: [['events', 'audit']], unchecked: ['audit'] }, /every transactional producer of audit/],
    [
      { writtenTogether: [['events', 'audit']], unselected: ['audit'] },
      /also writes audit, which the link would not copy/,
    ],
    [{ writtenTogether: [['events', 'audit']], connectOffsets: ['audit'] }, /audit is a progress topic/],
    [{ connectOffsets: ['events'] }, /events is a progress topic/],
    [{ deniesOffsets: undefined }, /unknown whether the link may read/],
  ] satisfies [Case, RegExp][]) {
    const { sets, findings } = proposal(facts)
    deepStrictEqual([sets, findings.length], [[], 1])
    match(findings[0]?.message ?? '', reason)
  }
  deepStrictEqual(proposal({ unselected: ['events', 'counts', ...COUNTER.internal] }), { sets: [], findings: [] })
})

test('a set has all topics that a transactional producer of its topics writes, also through a third topic', () => {
  const writtenTogether = [
    ['ledger', 'audit'],
    ['events', 'audit'],
    ['mail', 'outbox'],
  ]
  const { sets, findings } = proposal({ writtenTogether })
  deepStrictEqual(sets[0]?.topics, ['audit', 'counter-store-changelog', 'counts', 'events', 'ledger', 'counter-*'])
  match(findings[0]?.message ?? '', /It includes audit, ledger, which/)
  match(findings[0]?.message ?? '', /write rate of .* is unknown, .* outage of 15 min/)
  const applications = [COUNTER, application('books', ['ledger'], [])]
  deepStrictEqual(
    proposal({ applications, writtenTogether }).sets.map(({ groups }) => groups),
    [['books', 'counter']],
  )
})

test('the topics that are written together are those of one transactional id', () => {
  const by = (...transactionalIds: string[]) => ({ transactionalIds, unnamed: 0 })
  const writers = new Map(Object.entries({ a: by('x', 'y'), b: by('x', 'y'), c: by('z'), d: undefined }))
  deepStrictEqual(writtenTogetherBy(writers), [['a', 'b']])
})

test("a runbook's failover explains the fallback only if the plan has a set, and never consents to it", () => {
  const text = (facts: Case): string => failoverStep(writingOf(planOf(facts), undefined)).parts.join('\n')
  match(text({}), /^lockstep failover --context \S+$.*would not end at its cut.*`--accept CUT_NOT_USED`/ms)
  doesNotMatch(text({ mode: 'client' }), /fallback/)
})
