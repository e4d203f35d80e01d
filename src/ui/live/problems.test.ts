/** What an operator is told first. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { type HealthCode, healthReasons } from '../../core/vocabulary/health-reasons.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import { linkStatus, problemsOf } from './problems.ts'
import { remoteClusters } from './remote-clusters.ts'

const link = (change: Partial<LinkData>): LinkData => ({
  ...{ kind: 'KafkaLinkData', metadata: { self: '', resource_name: null }, link_name: 'west', link_id: '' },
  ...{ cluster_link_id: '', source_cluster_id: null, destination_cluster_id: null, remote_cluster_id: null },
  ...{ topic_names: [], link_state: 'ACTIVE', link_error: 'NO_ERROR', link_error_message: null },
  ...{ link_error_time_ms: null, max_lag: null, max_lag_ms: null, mirrored_bytes: 0, mirror_status_counts: [] },
  ...{ troubled_mirror_count: 0, stranded_mirror_count: 0, category_counts: [], tasks: [] },
  ...{ link_mode: 'DESTINATION', bootstrap_servers: [], mirror_problems: [], catch_up: null },
  ...{ health: 'HEALTHY', health_reasons: [], mirror_health_counts: [] },
  ...change,
})
const failing = (name: string) => ({
  ...{ task_name: name, state: 'IN_ERROR', last_success_ms: null, reason: null },
  errors: [{ error_code: 'INTERNAL_ERROR', error_message: 'no' }],
})

const reason = (code: string, health: string, topics: readonly string[], message = 'why') => ({
  ...{
    code,
    health,
    message,
    mirror_count: topics.length,
    summary: healthReasons[code as HealthCode]?.words ?? 'new cause',
  },
  mirrors: topics.map(topic => ({ mirror_topic_name: topic, message })),
})

test('a link with an error is one thing, whatever it holds up', () => {
  const down = link({
    ...{ link_state: 'UNAVAILABLE', link_error: 'TIMEOUT_ERROR', link_error_message: 'no answer' },
    health_reasons: [reason('SOURCE_UNAVAILABLE', 'UNHEALTHY', ['a', 'b'], 'no answer')],
    tasks: [failing('AclSync'), failing('PartitionSync')],
  })
  const problems = problemsOf([down], [])
  equal(problems.length, 1)
  match(problems[0]?.detail ?? '', /^TIMEOUT_ERROR: no answer\. This affects 2 mirrors and 2 tasks\.$/)
})

test('each reason of the node is a problem, the worst first, even one that this web UI does not know', () => {
  const west = link({ health_reasons: [reason('TASK_FAILING', 'DEGRADED', []), reason('NEW_CAUSE', 'UNKNOWN', ['a'])] })
  const east = link({ link_name: 'east', health_reasons: [reason('MIRROR_FAILED', 'UNHEALTHY', ['a', 'b', 'c'])] })
  deepEqual(
    problemsOf([west, east], []).map(({ tone, title }) => [tone, title]),
    [
      ['bad', 'Link "east": 3 mirrors failed'],
      ['warn', 'Link "west": task failing'],
      ['warn', 'Link "west": 1 mirror new cause'],
    ],
  )
  deepEqual(problemsOf([link({ health_reasons: [] })], []), [])
})

test('an active link is green only if it is healthy', () => {
  const badge = (...of: Parameters<typeof reason>) => linkStatus(link({ health_reasons: [reason(...of)] }))
  deepEqual(linkStatus(link({ health_reasons: [] })), { value: 'ACTIVE', text: 'active' })
  deepEqual(badge('MIRROR_FAILED', 'UNHEALTHY', ['a', 'b']), { value: 'FAILED', text: 'active, 2 mirrors failed' })
  deepEqual(badge('NOT_REPLICATED', 'UNHEALTHY', ['a']), { value: 'FAILED', text: 'active, unhealthy' })
  deepEqual(badge('STALE_METADATA', 'UNKNOWN', ['a']), { value: 'WARNING', text: 'active, health unknown' })
  deepEqual(badge('TASK_FAILING', 'DEGRADED', []), { value: 'WARNING', text: 'active, degraded' })
})

test('links share a cluster by its id, or by address until they have connected', () => {
  const clusters = remoteClusters([
    link({ bootstrap_servers: ['a:1'] }),
    link({ bootstrap_servers: ['a:1'], source_cluster_id: 'A' }),
    link({ bootstrap_servers: ['a:2'], remote_cluster_id: 'A' }),
    link({ bootstrap_servers: ['b:1'] }),
  ])
  deepEqual(
    clusters.map(({ id, addresses, links }) => [id, addresses, links.length]),
    [
      ['A', ['a:1', 'a:2'], 3],
      [null, ['b:1'], 1],
    ],
  )
})

test('a first copy is a problem only if it is stuck', () => {
  const copying = (state: 'CATCHING_UP' | 'STALLED') =>
    link({
      health_reasons: [reason('NOT_CAUGHT_UP', 'DEGRADED', ['a'])],
      catch_up: { state, lag: 5, peak_lag: 10, percent: 50, remaining_ms: null },
    })
  const shown = (of: ReturnType<typeof link>) => [problemsOf([of], []).length, linkStatus(of).text]
  deepEqual(shown(copying('CATCHING_UP')), [0, 'active, catching up'])
  deepEqual(shown(copying('STALLED')), [1, 'active, degraded'])
})
