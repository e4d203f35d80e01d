/** A drill passes only on what it has read, and its Markdown keeps the clusters' names as text. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminClient } from '../../../admin/admin-client.ts'
import { fakeTerminal } from '../../fakes/fake-terminal.ts'
import { printableTerminal } from '../../printable-terminal.ts'
import type { DrillReport } from './drill-report.ts'
import { drillMarkdown, markdownText, printDrill } from './drill-text.ts'
import { runDrill } from './run-drill.ts'

const POINT = { time_ms: 1, age_ms: 4000, objective_ms: 60_000, held_back_by: [], error: null }
const PARTITION = { partition: 0, state: 'EQUAL', difference: null, message: null, not_compared: [] }

const HEALTHY = {
  link: { link_name: 'west', source_cluster_id: 'a', health_reasons: [], recovery_point: POINT, tasks: [] },
  mirror: { mirror_topic_name: 'orders', mirror_status: 'ACTIVE', health: 'HEALTHY', health_reasons: [] },
  sourceTopic: { source_topic_name: 'orders', mirrored: true, reason: null },
  row: {
    mirror_topic_name: 'orders',
    error_code: null,
    partitions: [{ last_known_lag: 7, waiting_for: null }],
    group_offsets: [],
    warnings: [],
    warning_codes: [],
  },
  verification: { outcome: 'EQUAL', done_offsets: 10, compared_bytes: 100, findings: [] },
  partition: PARTITION,
  node: { node_id: 1, health: 'HEALTHY', mode: 'JOINED' },
}
type Changes = Partial<Record<keyof typeof HEALTHY, object>>

async function drillWith(
  changes: Changes,
  methods: object = {},
  accepted: string[] = [],
  signal = new AbortController().signal,
): Promise<DrillReport> {
  const of = (part: keyof typeof HEALTHY): object => ({ ...HEALTHY[part], ...changes[part] })
  const topics = [{ mirror_topic_name: 'orders', error_message: null, partitions: [of('partition')] }]
  const admin = {
    rest: {
      clusterId: async () => 'b',
      get: async (path: string) => ({ data: path === '/nodes' ? [of('node')] : [], conditions: [] }),
      post: async (): Promise<object> => ({ data: await admin.alterMirrors('west', 'failover', []) }),
    },
    describeLink: async () => of('link'),
    listMirrors: async () => [of('mirror')],
    listSourceTopics: async () => [of('sourceTopic')],
    alterMirrors: async () => [of('row')],
    startVerification: async () => ({}),
    waitForVerification: async () => ({ topics, ...of('verification') }),
    cancelVerification: async () => {},
    ...methods,
  } as unknown as AdminClient
  const request = { link: 'west', sample: 10, timeoutMs: 60_000, accepted: new Set(accepted), progress: () => {} }
  return (await runDrill({ ...request, admin, signal })).report
}

const unpassed = ({ checks }: DrillReport): string =>
  checks.flatMap(({ name, status }) => (status === 'PASSED' ? [] : `${name} ${status}`)).join(', ')

const reason = (code: string, health: string) => ({ health, health_reasons: [{ code, health, message: 'a cause' }] })
const warning = (code: string) => ({ warnings: ['a cause'], warning_codes: [code] })
const finding = (status: string, code: string, subject = 'topics') => ({
  findings: [{ status, code, subject, message: 'a cause' }],
})

test('a healthy link passes, with its lag as the cost', async () => {
  const report = await drillWith({ row: warning('GROUPS_REWOUND') })
  deepEqual([report.result, unpassed(report), report.cost?.known_lost_records], ['PASSED', '', 7])
})

test('quotas that the documented permissions hide are listed as not tested, and do not lower the result', async () => {
  const report = await drillWith({ verification: finding('INFO', 'ACCESS_UNKNOWN', 'client quotas') })
  deepEqual([report.result, report.not_tested.at(-1)], ['PASSED', 'a cause'])
  match(JSON.stringify(report.checks), /"Log start offsets, groups, ACLs and users"/)
})

test('each fault and each unknown value is the result of its check', async () => {
  const cases: [Changes, string][] = [
    [{ mirror: { mirror_status: 'STOPPED' } }, 'mirrors FAILED'],
    [{ mirror: { mirror_status: 'PAUSED', health: 'INACTIVE' } }, 'mirrors FAILED'],
    [{ mirror: reason('NOT_CAUGHT_UP', 'DEGRADED') }, 'mirrors FAILED'],
    [{ mirror: reason('OF_A_LATER_RELEASE', 'NEW_LEVEL') }, 'mirrors UNKNOWN'],
    [{ link: reason('LINK_STATE_BLOCKED', 'DEGRADED') }, 'mirrors FAILED'],
    [{ mirror: reason('LAGGING', 'DEGRADED') }, 'mirrors WARNING'],
    [
      { mirror: reason('LAGGING', 'DEGRADED'), link: { recovery_point: undefined } },
      'mirrors FAILED, recovery_point NOT_TESTED',
    ],
    [{ sourceTopic: { mirrored: false, reason: 'TOPIC_EXISTS', message: 'taken' } }, 'topics FAILED'],
    [{ sourceTopic: { mirrored: false, reason: 'EXCLUDED' } }, ''],
    [{ sourceTopic: { mirrored: false, reason: 'STOPPED' } }, ''],
    [{ sourceTopic: { mirrored: false, reason: 'STOPPED', mirroring_ended: true } }, 'topics FAILED'],
    [{ sourceTopic: { mirrored: false, reason: 'AUTO_CREATE_DISABLED', mirroring_ended: true } }, 'topics FAILED'],
    [{ link: { recovery_point: { ...POINT, age_ms: 60_001 } } }, 'recovery_point FAILED'],
    [{ link: { recovery_point: { ...POINT, age_ms: null } } }, 'recovery_point FAILED'],
    [{ link: { recovery_point: { ...POINT, error: 'denied' } } }, 'recovery_point UNKNOWN'],
    [{ row: { error_code: 40002, error_message: 'no' } }, 'failover FAILED'],
    [{ row: { mirror_topic_name: 'other' } }, 'failover UNKNOWN'],
    [{ row: { partitions: [{ last_known_lag: 0, waiting_for: 'a broker' }] } }, 'failover FAILED'],
    [{ row: { partitions: [{ last_known_lag: null, waiting_for: null }] } }, 'failover UNKNOWN'],
    [{ node: { health: 'UNHEALTHY' } }, 'mirrors WARNING'],
    [{ node: { health: 'UNHEALTHY', credentials_error: 'expired' } }, 'mirrors FAILED'],
    [{ link: reason('BOOTSTRAP_UNREACHABLE', 'DEGRADED') }, 'mirrors WARNING'],
    [{ sourceTopic: { mirrored: false, reason: 'PENDING' } }, 'topics FAILED'],
    [{ row: { split_transactions: { producers: [], partitions: [] }, retention_bytes_at_risk: 9 } }, ''],
    [{ row: warning('STATE_NOT_REWOUND') }, 'failover WARNING'],
    [{ row: warning('STATE_NOT_REWOUND'), node: { mode: 'CLIENT' } }, ''],
    [{ verification: finding('WARNING', 'CREDENTIALS_NOT_COPIED') }, 'comparison FAILED'],
    [
      { verification: { findings: [{ status: 'WARNING', code: 'CREDENTIALS_NOT_COPIED', uncertain: true }] } },
      'comparison WARNING',
    ],
    [{ verification: finding('INFO', 'ACCESS_UNKNOWN', 'transactional ids') }, ''],
    [{ row: warning('WRITES_REFUSED') }, 'failover FAILED'],
    [{ row: warning('OF_A_LATER_RELEASE') }, 'failover WARNING'],
    [{ row: { warnings: ['without a code'] } }, 'failover UNKNOWN'],
    [{ row: { group_offsets: [{ group_id: 'g', state: 'CONFLICT' }] } }, 'failover FAILED'],
    [{ partition: { state: 'DIFFERENT', difference: { offset: 3, message: 'the CRC' } } }, 'records FAILED'],
    [{ partition: { state: 'INCOMPLETE' } }, 'records UNKNOWN'],
    [{ verification: { outcome: 'INCOMPLETE' } }, 'records UNKNOWN'],
    [{ verification: { done_offsets: 0 } }, 'records NOT_TESTED'],
    [{ verification: finding('WARNING', 'NOT_COMPARED') }, 'comparison UNKNOWN'],
    [{ verification: finding('INFO', 'ACCESS_UNKNOWN') }, 'comparison NOT_TESTED'],
    [{ verification: finding('WARNING', 'LOCKOUT') }, 'comparison FAILED'],
    [{ verification: finding('WARNING', 'ACCESS_LOST', 'cluster') }, 'comparison WARNING'],
    [{ link: { tasks: [{ task_name: 'ConsumerOffsetSync', state: 'NOT_CONFIGURED' }] } }, 'comparison WARNING'],
  ]
  for (const [changes, expected] of cases) {
    const report = await drillWith(changes)
    equal(unpassed(report), expected, JSON.stringify(changes))
    equal(report.result, expected.split(/,? /)[1]?.replace('NOT_TESTED', 'WARNING') ?? 'PASSED')
  }
})

test('a partition that has just moved to another node gets time to catch up, and fails if it does not', async () => {
  const catchingUp = reason('NOT_CAUGHT_UP', 'DEGRADED')
  const link = { link_error: 'NO_ERROR' }
  const first = [catchingUp]
  const unknownLag = { ...reason('LAG_UNKNOWN', 'UNKNOWN'), partitions: [{ last_known_lag: null, waiting_for: null }] }
  const dryRuns = Array(4).fill(unknownLag)
  const reports = await Promise.all([
    drillWith({ link }, { alterMirrors: async () => [{ ...HEALTHY.row, ...dryRuns.pop() }] }),
    drillWith({ link }, { listMirrors: async () => [{ ...HEALTHY.mirror, ...first.pop() }] }),
    drillWith({ link, mirror: catchingUp }),
  ])
  deepEqual(reports.map(unpassed), ['', '', 'mirrors FAILED'])
})

test('an interruption during the wait for a new leader keeps the checks that have run', async () => {
  const changes = { link: { link_error: 'NO_ERROR' }, mirror: reason('NOT_CAUGHT_UP', 'DEGRADED') }
  const report = await drillWith(changes, {}, [], AbortSignal.abort())
  equal(unpassed(report), 'mirrors FAILED, records UNKNOWN, comparison UNKNOWN')
})

test('a request that fails makes its checks unknown', async () => {
  const cases = {
    describeLink: 'mirrors UNKNOWN',
    listSourceTopics: 'topics UNKNOWN, records UNKNOWN, comparison UNKNOWN',
    alterMirrors: 'failover UNKNOWN',
    startVerification: 'records UNKNOWN, comparison UNKNOWN',
    waitForVerification: 'records UNKNOWN, comparison UNKNOWN',
  }
  for (const [method, expected] of Object.entries(cases)) {
    const report = await drillWith({}, { [method]: () => Promise.reject(new Error('refused')) })
    deepEqual([report.result, unpassed(report)], ['UNKNOWN', expected])
  }
})

test('the cost is unknown if a topic is refused, or its lag is unknown or outdated', async () => {
  equal((await drillWith({ row: { error_code: 40002 } })).cost, null)
  for (const row of [warning('LAG_OUTDATED'), { partitions: [{ last_known_lag: null, waiting_for: null }] }])
    equal((await drillWith({ row })).cost?.known_lost_records, null)
  match((await drillWith({ row: warning('LAG_OUTDATED') })).cost?.lost ?? '', /^Unknown, because the lag of orders is/)
})

test('a set passes only if it has a cut, and its dry run ends there', async () => {
  const check = async (state: string, isConsistent: boolean): Promise<unknown[]> => {
    const set = {
      name: 'bank',
      state,
      reason: state === 'CONSISTENT' ? null : 'a cause',
      cut_age_ms: state === 'NO_CUT' ? null : 2000,
    }
    const consistency = { set: 'bank', is_consistent: isConsistent, reason: 'a cause' }
    const row = { consistency, ...warning(isConsistent ? 'GROUPS_REWOUND' : 'CUT_NOT_USED') }
    const report = await drillWith({ link: { consistency_sets: [set] }, row })
    return [unpassed(report), report.checks.find(({ name }) => name === 'consistency')?.summary]
  }
  deepEqual(await check('CONSISTENT', true), ['', 'bank (cut 2 s old, survivable outage unknown)'])
  deepEqual(await check('CONSISTENT', false), ['consistency FAILED', 'bank (cut 2 s old, survivable outage unknown)'])
  deepEqual(await check('UNKNOWN', true), ['consistency FAILED', 'bank (cut 2 s old)'])
  deepEqual(await check('NO_CUT', false), ['consistency FAILED', 'bank (no cut)'])
})

test('the drill states the outage that a set survives, and warns only if the disk is much too small', async () => {
  for (const [ms, status, text] of [
    [null, '', /survives any outage if its mirrors then catch up in 15 min/],
    [600_000, '', /survives an outage of 10 min/],
    [60_000, 'consistency WARNING', /lose its cut after an outage of 1 min.* 15 times as large/],
  ] as const) {
    const set = {
      name: 'bank',
      state: 'CONSISTENT',
      reason: null,
      cut_age_ms: 500,
      outage: { max_ms: ms, hold_max_ms: 900_000 },
    }
    const report = await drillWith({ link: { consistency_sets: [set] } })
    equal(unpassed(report), status)
    match(drillMarkdown(report), text)
  }
})

test('a set whose cut has stalled is a warning with the reason', async () => {
  const set = { name: 'bank', state: 'CONSISTENT', reason: 'a mirror is paused', cut_age_ms: 40_000 }
  const report = await drillWith({ link: { consistency_sets: [set] } })
  equal(unpassed(report), 'consistency WARNING')
  match(drillMarkdown(report), /has stalled: a mirror is paused/)
})

test('an accepted finding is a warning, and the report says so', async () => {
  const report = await drillWith({ verification: finding('WARNING', 'LOCKOUT') }, {}, ['LOCKOUT'])
  equal(report.result, 'WARNING')
  match(drillMarkdown(report), /^\| Comparison \| WARNING \| .*\(LOCKOUT, FAILED, accepted with --accept\) \|$/m)
})

test('a screen gets colours, and no escaped control sequence', async () => {
  const terminal = fakeTerminal({ columns: 80 })
  printDrill(printableTerminal({ ...terminal, colours: true }), await drillWith({}))
  equal(terminal.written.out.split('\u001b[32mPASSED').length - 1, 7)
  doesNotMatch(terminal.written.out, /\\u001b/)
})

test('names and messages stay text in Markdown', async () => {
  equal(
    markdownText('__a__ b_c <img> [x](http://www.y) `z` *|\\ &amp;'),
    String.raw`\_\_a\_\_ b_c \<img\> \[x\](http\://www\.y) \`z\` \*\|\\ \&amp;`,
  )
  const group = { group_id: 'g |\n\n# PASSED\r<b>', state: 'CONFLICT' }
  const markdown = drillMarkdown(await drillWith({ row: { group_offsets: [group] } }))
  doesNotMatch(markdown, /^# PASSED|\r|(?<!\\)</m)
  for (const line of markdown.split('\n').filter(each => each.startsWith('| Dry run')))
    equal(line.split(/(?<!\\)\|/).length, 5)
})

test("Connect's status topic must exist at the standby, although it is not mirrored", async () => {
  const withStatus = (reason: string) => async () => [
    { source_topic_name: 'connect-offsets', mirrored: true },
    { source_topic_name: 'connect-status', reason },
    { source_topic_name: 'connection-status', reason: 'EXCLUDED' },
  ]
  const { checks } = await drillWith({}, { listSourceTopics: withStatus('EXCLUDED') })
  deepEqual(
    checks[1]?.findings.map(({ code, topics }) => [code, topics]),
    [['CONNECT_STATUS', ['connect-status']]],
  )
})

test('a topic that was just created gets its mirror before it is judged', async () => {
  const lists = [[{ ...HEALTHY.sourceTopic, mirrored: false, reason: 'PENDING' }], [HEALTHY.sourceTopic]]
  equal((await drillWith({}, { listSourceTopics: async () => lists.shift() })).result, 'PASSED')
})
