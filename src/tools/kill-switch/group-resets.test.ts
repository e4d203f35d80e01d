/** What the kill switch does with a group that is ahead of the recovery point, and in use on this cluster. */
import { deepEqual, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { GroupMembership } from '../../core/vocabulary/group-members.ts'
import { RecoveryFixture } from '../../link/fakes/recovery-fixture.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { decodeStateRecord } from '../../link/state/records/record-codec.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { resetGroups } from './group-resets.ts'
import { rewindsOf } from './rewind-points.ts'
import type { TopicPlan } from './topic-plan.ts'

const MEMBERS = [{ memberId: 'pod', clientId: 'billing', clientHost: '/10.0.0.1', instanceId: null }]

/** The link has synced offset 400 of `billing`, whose commit at the recovery point is 100. */
async function dryRunWith(offset: number, membership: GroupMembership, { start = 0, rewinds = true } = {}) {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(95)
  await fixture.engine.stop()
  const state = new DesiredState()
  for (const stored of fixture.cluster.stateRecords) state.apply(decodeStateRecord(stored))
  const mirror = state.mirrors().find(({ mirrorTopic }) => mirrorTopic === 'orders')
  ok(mirror)
  const cluster = {
    kafka: {
      listOffsets: async (_topic: string, _partitions: number[], { spec }: { spec: string }) =>
        new Map(spec === 'earliest' ? [[1, start]] : []),
    },
    retrying: (work: () => unknown) => work(),
    coordinatorOf: async () => 1,
    groupOffsets: async () => [{ topic: 'orders', partition: 1, offset, metadata: '', errorCode: 0 }],
    members: async () => membership,
  } as unknown as HostCluster
  const plan = { topic: { name: 'orders', partitions: [] }, mirror } as unknown as TopicPlan
  const request = { state, rewinds: (rewinds && rewindsOf(state).get(mirror.linkId)) || [], validateOnly: true }
  return (accept: string[] = []) => resetGroups(cluster, plan, { ...request, accept })
}

test('a member that has committed nothing does not keep the topic fenced', async () => {
  const dryRun = await dryRunWith(400, { hasMembers: true, members: MEMBERS })
  const offsets = [{ topic: 'orders', partition: 1, offset: 100, metadata: 'of billing' }]
  deepEqual(await dryRun(), { resets: [{ group: 'billing', offsets }], warnings: [] })
})

test('members that cannot be removed keep the topic fenced until the request names the loss', async () => {
  for (const lasting of [{ members: MEMBERS, keepsMembers: true }, { members: [] }] as const) {
    const dryRun = await dryRunWith(400, { hasMembers: true, ...lasting })
    await rejects(dryRun(), /"billing" cannot be reset.* has members.*--accept GROUPS_NOT_REWOUND/)
    match((await dryRun(['GROUPS_NOT_REWOUND'])).warnings.join(), /"billing" cannot be reset/)
  }
})

test('a synced offset that the log start offset has passed is raised to it', async () => {
  const offsets = [{ topic: 'orders', partition: 1, offset: 450, metadata: '' }]
  for (const rewinds of [true, false]) {
    const dryRun = (offset: number) => dryRunWith(offset, { hasMembers: false, members: [] }, { start: 450, rewinds })
    deepEqual(await (await dryRun(400))(), { resets: [{ group: 'billing', offsets }], warnings: [] })
    deepEqual(await (await dryRun(399))(), { resets: [], warnings: [] })
  }
})

// The command once counted this group as rewound, and printed nothing.
test("a client's commit stays, and a warning has the offset to reset it to", async () => {
  const { resets, warnings } = await (await dryRunWith(399, { hasMembers: false, members: [] }))()
  deepEqual(resets, [])
  match(warnings.join(), /"billing" is not rewound, because a client has committed .* to 100 in partition 1\.$/)
})
