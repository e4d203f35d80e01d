/** Fixed cutover results for the tests of REST. */
import type { CutoverView, LinkEngine } from '../../link/api/engine-api.ts'

const completed: CutoverView = {
  state: 'COMPLETED',
  pattern: '.*',
  topics: [{ mirrorTopic: 'orders', endOffsets: [10, 4] }],
  blocksWrites: true,
  writeBlock: 'CONFIRMED',
  blockedTopics: ['orders'],
  quietPeriodMs: 1000,
  startTimeMs: 1000,
  deadlineMs: 121_000,
  writesEndedMs: 1200,
  writableMs: 4400,
  strandedRecords: 0,
  rollbackReason: null,
  waitingFor: undefined,
  warnings: [],
}

export const fakeCutovers: LinkEngine['cutovers'] = {
  check: async () => ({ ready: true, checkedTimeMs: 1000, topics: ['orders'], checks: [] }),
  begin: async () => completed,
  describe: () => completed,
  abort: async () => completed,
  unblock: async () => ({ unblockedTopics: ['orders'], deniedTopics: [], blockedTopics: [] }),
}
