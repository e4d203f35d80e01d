/** Tests which mirror actions are repeated when the link coordinator changes. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorAction } from '../core/vocabulary/mirror-actions.ts'
import { linkError } from '../link/api/errors.ts'
import type { AlterRow, MirrorData } from '../rest/schemas/mirrors.ts'
import { RestFailure } from './rest-failure.ts'
import { isStillRunning, lacksResult, startMirrorAction } from './start-mirror-action.ts'

const coordinatorDied = new RestFailure(503, 'the request to the link coordinator failed', undefined, 50003)
const deposed = linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'another node is the coordinator' })
const busy = linkError('MIRROR_BUSY', { topic: 'b', action: 'failover', step: 'release', reason: 'broker 2 is behind' })
const sourceDown = linkError('SOURCE_NOT_AVAILABLE', { link: 'west', error: 'TIMEOUT_ERROR', reason: 'no response' })
const refused = { message: 'not allowed in this state', row: { restCode: 400 } }

/** Each response is an error, or the error of each topic. */
async function start(
  action: MirrorAction,
  responses: (Error | Record<string, (typeof refused & { code?: string }) | null>)[],
  { mirrors = [], timeoutMs = 10_000 }: { mirrors?: object[]; timeoutMs?: number } = {},
) {
  const sent: unknown[] = []
  const send = async (topics: unknown): Promise<AlterRow[]> => {
    sent.push(topics)
    const response = responses.shift() ?? coordinatorDied
    if (response instanceof Error) throw response
    return Object.entries(response).map(
      ([name, error]) =>
        ({
          mirror_topic_name: name,
          error_code: error?.row.restCode ?? null,
          error_message: error?.message,
          warnings: [] as string[],
          warning_codes: [] as string[],
          partitions: [] as AlterRow['partitions'],
          ...(error?.code && { error_name: error.code }),
        }) as AlterRow,
    )
  }
  const options = { deadlineMs: performance.now() + timeoutMs, intervalMs: 1 }
  const rows = await startMirrorAction({ action, send, list: async () => mirrors as MirrorData[] }, options)
  return { rows, sent, codes: rows.map(row => row.error_code) }
}

test('only topics that a change of coordinator has interrupted are sent again', async () => {
  const first = { a: null, b: busy, c: deposed, d: sourceDown, e: refused }
  const { rows, sent, codes } = await start('failover', [first, coordinatorDied, { c: null }])
  deepEqual(sent, [undefined, ['c'], ['c']])
  deepEqual(codes, [null, null, null, 50003, 400])
  match(rows[1]?.warnings.join() ?? '', /broker 2 is behind/)
})

test('errors are recognized by name whatever their text', async () => {
  const reworded = [busy, sourceDown].map(({ code, row }) => ({ code, row, message: 'other words' }))
  const misleading = { code: deposed.code, row: deposed.row, message: busy.message }
  const first = Object.fromEntries([...reworded, misleading].entries())
  const { rows, sent, codes } = await start('failover', [first, { 2: null }])
  deepEqual(sent, [undefined, ['2']])
  deepEqual(codes, [null, 50003, null])
  equal(rows[0]?.error_name, undefined)
})

for (const [action, begun, other] of [
  ['failover', { mirror_status: 'STOPPED' }, { mirror_status: 'ACTIVE' }],
  ['promote', { mirror_status: 'PENDING_STOPPED' }, { mirror_status: 'FAILED' }],
  ['resume', { mirror_status: 'ACTIVE' }, { mirror_status: 'STOPPED' }],
  ['truncate-and-restore', { mirror_status: 'PENDING_SETUP_FOR_RESTORE' }, { mirror_status: 'STOPPED' }],
  [
    'reverse-and-start-mirror',
    { mirror_status: 'PENDING_SYNCHRONIZE', reversal: { role: 'MIRROR' } },
    { mirror_status: 'STOPPED', reversal: null },
  ],
] as const)
  test(`a repeated ${action} counts as accepted only if the lost attempt has begun it`, async () => {
    const mirrors = [
      { mirror_topic_name: 'a', ...begun },
      { mirror_topic_name: 'b', ...other },
    ]
    const response = { a: refused, b: refused, misspelt: refused }
    deepEqual((await start(action, [coordinatorDied, response], { mirrors })).codes, [null, 400, 400])
    deepEqual((await start(action, [response], { mirrors })).codes, [400, 400, 400])
  })

test('a lost response and an unfinished action both lack a result, but only the latter is still running', async () => {
  const mirrors = [{ mirror_topic_name: 'a', mirror_status: 'STOPPED' }]
  const { rows } = await start('failover', [coordinatorDied, { a: refused, b: busy }], { mirrors })
  const reworded = rows.map(row => ({ ...row, warnings: ['other words'] }))
  deepEqual(reworded.map(lacksResult), [true, true])
  deepEqual(reworded.map(isStillRunning), [false, true])
})

test('the last error is reported at the timeout', async () => {
  await rejects(start('failover', [], { timeoutMs: 20 }), coordinatorDied)
  equal((await start('failover', [{ a: deposed }], { timeoutMs: 0 })).codes[0], 50003)
})
