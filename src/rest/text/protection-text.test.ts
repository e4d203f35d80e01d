/** One cause has one entry, and no fault leaves a link protected. */
import { deepEqual, equal, notEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { type HealthCode, healthReasons } from '../../core/vocabulary/health-reasons.ts'
import { causesOf, isSourceLost, protectionOf } from './protection-text.ts'

const ALL = Object.keys(healthReasons) as HealthCode[]
const NODE = { node_id: 1, health: 'HEALTHY', health_message: null }

function linkWith(codes: readonly HealthCode[], change: object = {}) {
  const reasons = codes.map(code => ({
    code,
    health: healthReasons[code].level,
    message: 'a cause',
    mirror_count: 20,
    mirrors: [],
  }))
  const counts = [{ mirror_status: 'ACTIVE', count: 20 }]
  const link = { link_name: 'west', link_state: 'ACTIVE', link_error: 'NO_ERROR', link_error_message: null }
  return { ...link, mirror_status_counts: counts, health: 'HEALTHY', health_reasons: reasons, ...change } as never
}

const codesOf = (link: never, nodes: object[] = [NODE]): string[] =>
  causesOf(link, nodes as never).map(({ code }) => code)

test('no reason, and no pair of reasons, leaves a link protected', () => {
  equal(protectionOf(causesOf(linkWith([]), [NODE as never])), 'PROTECTED')
  for (const one of ALL)
    for (const other of ALL)
      notEqual(protectionOf(causesOf(linkWith([one, other]), [])), 'PROTECTED', `${one} ${other}`)
})

test('the effects of an outage are left out, and another fault is not', () => {
  const effects = ['LAG_UNKNOWN', 'TASK_FAILING', 'CUT_STALLED', 'RECOVERY_POINT_TOO_OLD'] as const
  deepEqual(codesOf(linkWith(['SOURCE_UNAVAILABLE', 'BROKER_OUT_OF_SYNC', ...effects])), [
    'SOURCE_UNAVAILABLE',
    'BROKER_OUT_OF_SYNC',
  ])
  deepEqual(codesOf(linkWith(effects)), effects)
})

test('what lowers no health still needs action: a pause, a missing recovery point and a lost node', () => {
  deepEqual(codesOf(linkWith([], { mirror_status_counts: [{ mirror_status: 'PAUSED', count: 1 }] })), ['PAUSED'])
  deepEqual(codesOf(linkWith([], { recovery_point: { age_ms: null, held_back_by: [] } })), ['RECOVERY_POINT_TOO_OLD'])
  const lost = [2, 3].map(id => ({ node_id: id, health: 'FENCED', health_message: null }))
  deepEqual(codesOf(linkWith(['NODE_UNREACHABLE']), [NODE, ...lost]), ['NODE_UNHEALTHY'])
})

test('a topic that waits for the export of a failback is not protected', () => {
  const counts = [{ mirror_status: 'PENDING_SETUP_FOR_RESTORE', count: 2 }]
  const causes = causesOf(linkWith(['IN_TRANSITION'], { mirror_status_counts: counts }), [])
  deepEqual([protectionOf(causes), causes.length], ['NOT_PROTECTED', 1])
})

test('a source is lost with the first failed probe, but not because it refuses a password', () => {
  equal(isSourceLost(linkWith([], { link_error: 'TIMEOUT_ERROR' })), true)
  equal(isSourceLost(linkWith([], { link_state: 'FAILED', link_error: 'AUTHENTICATION_ERROR' })), false)
})

test('a lost source ends the protection before any mirror has noticed it', () => {
  const link = linkWith(['LINK_ERROR'], { link_error: 'BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR' })
  deepEqual([codesOf(link), protectionOf(causesOf(link, []))], [['SOURCE_UNAVAILABLE'], 'NOT_PROTECTED'])
})

test("the nodes' refused password is one cause", () => {
  const refused = { ...NODE, health: 'UNHEALTHY', health_message: 'refused', credentials_error: 'refused' }
  deepEqual(codesOf(linkWith(['CREDENTIALS_REFUSED', 'TASK_FAILING']), [refused]), ['CREDENTIALS_REFUSED'])
  deepEqual(codesOf(linkWith([]), [NODE, refused]), ['NODE_UNHEALTHY'])
})
