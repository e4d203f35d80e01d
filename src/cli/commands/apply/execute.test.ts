/** What an apply does when the cluster has changed since its plan. */
import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminClient } from '../../../admin/admin-client.ts'
import { execute } from './execute.ts'
import type { LinkPlan } from './plan.ts'

test('a mirror that has been failed over since the plan is not deleted', async () => {
  const statuses = new Map([
    ['clicks', 'SOURCE_UNAVAILABLE'],
    ['orders', 'STOPPED'],
  ])
  const deleted: string[] = []
  const admin = {
    describeMirror: async (_link: string, topic: string) => ({ mirror_status: statuses.get(topic) }),
    deleteTopic: async (topic: string) => void deleted.push(topic),
    listMirrors: async () => [],
  }
  const mirrors = [...statuses.keys()].map(topic => ({ action: 'delete', topic, declared: { state: 'deleted' } }))
  const plan = {
    declared: { name: 'west' },
    mirrors,
    failures: [],
    warnings: [],
    codes: new Map(),
  } as unknown as LinkPlan
  await execute(admin as unknown as AdminClient, [plan], 1000)
  deepEqual(deleted, ['clicks'])
  match(String(plan.failures), /^Cannot delete mirror "orders": it has become STOPPED/)
})
