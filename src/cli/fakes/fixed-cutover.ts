/** The fixed node's responses about cutovers. */
const finding = { status: 'WARNING', subject: 'billing', message: 'The group also reads audit, outside this cutover.' }

const completed = {
  link_name: 'west',
  state: 'COMPLETED',
  blocks_writes: true,
  write_block: 'CONFIRMED',
  blocked_topics: ['orders'],
  start_time_ms: 1_796_020_760_000,
  deadline_ms: 1_796_020_880_000,
  time_without_writers_ms: 3200,
  stranded_records: 0,
  warnings: [],
  topics: [{ mirror_topic_name: 'orders', end_offsets: [1200, 1187] }],
}

export const FIXED_CUTOVER: Readonly<Record<string, unknown>> = {
  'POST /links/west/cutover:check': {
    link_name: 'west',
    ready: true,
    mirror_topic_names: ['orders'],
    checks: [
      { name: 'lag', status: 'PASSED', findings: [] },
      { name: 'groups', status: 'WARNING', findings: [finding] },
    ],
  },
  'POST /links/west/cutover': completed,
  'GET /links/west/cutover': completed,
  'GET /links/west/cutover/groups': {
    data: [
      { group_id: 'billing', resumed: true, has_members: true, lag: 12, problem: null },
      { group_id: 'reports', resumed: false, has_members: false, lag: 2387, problem: null },
      { group_id: 'search', resumed: null, has_members: null, lag: null, problem: 'no response within 3000 ms' },
    ],
  },
  'POST /links/west/cutover:unblock': {
    link_name: 'west',
    unblocked_topics: ['orders'],
    denied_topics: [],
    blocked_topics: ['payments'],
  },
  'DELETE /links/west/cutover': completed,
}
