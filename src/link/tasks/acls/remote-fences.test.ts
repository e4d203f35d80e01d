/** Which ACLs of a client-mode peer belong to a write fence, although its status does not name them. */

import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { randomUuid } from '../../../core/uuid.ts'
import { sampleLink, sampleMirror } from '../../fakes/sample-records.ts'
import { type AclBinding, allowEveryone, denyWrites } from '../../ports/index.ts'
import type { SourceStatusView } from '../../remote/status/source-chain.ts'
import { clusterStatusRecord, decodeStatusRecord, mirrorStatusRecord } from '../../remote/status/status-codec.ts'
import { StatusContents } from '../../remote/status/status-contents.ts'
import type { MirrorStatus } from '../../remote/status/status-records.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { withoutFenceAcls } from './fence-acls.ts'
import { remoteFences } from './remote-fences.ts'

const link = sampleLink({ mode: 'BIDIRECTIONAL' })
const { linkId } = link
const topicId = randomUuid()
const deny = (user: string): AclBinding => ({ ...denyWrites('orders'), principal: `User:${user}` })
const synced = deny('banned')
const acls = [synced, deny('app'), allowEveryone('orders')]

interface Round {
  readonly own?: MirrorRecord['state']
  /** The peer's status before and after its ACLs are read. */
  readonly before?: Partial<MirrorStatus>
  readonly after?: Partial<MirrorStatus>
  readonly error?: Error
}

/** As in the product, a later read changes the contents of an earlier view. */
async function toSync({ own, before, after, error }: Round): Promise<readonly AclBinding[]> {
  const contents = new StatusContents()
  const publish = (status: Partial<MirrorStatus>) => {
    const mirror = { linkId, linkName: 'twin', mirrorTopic: 'orders', topicId, partitions: 1, configs: [], chain: [] }
    const state = { state: 'STOPPED', stateEpoch: 1, stateTimeMs: 1, chainEnd: 'origin' } as const
    contents.apply(decodeStatusRecord(mirrorStatusRecord({ ...mirror, ...state, ...status })))
  }
  contents.apply(decodeStatusRecord(clusterStatusRecord({ clusterId: 'peer', takesReverses: true, rebatches: true })))
  if (before) publish(before)
  const desired = {
    link: () => link,
    mirror: () => own && sampleMirror({ state: own }),
    ownsAcl: (_: unknown, acl: AclBinding) => acl === synced,
  }
  const newest = async (): Promise<SourceStatusView> => {
    if (after) publish(after)
    return error ? { kind: 'failed', error, contents } : { kind: 'read', contents }
  }
  const fencesOf = remoteFences(desired, { linkId, status: { newest } }, { kind: 'read', contents })
  return withoutFenceAcls(acls, await fencesOf(acls))
}

test("the ACLs of a peer's topic are synced while no fence can be there", async () => {
  deepEqual(await toSync({ own: 'ACTIVE' }), acls)
  deepEqual(await toSync({ own: 'ACTIVE', before: {} }), acls)
})

test('new ACLs wait while the peer sets or removes a fence, and those that were synced before stay', async () => {
  deepEqual(await toSync({ own: 'PENDING_SYNCHRONIZE' }), [synced])
  deepEqual(await toSync({ after: { state: 'PENDING_SETUP_FOR_RESTORE' } }), [synced])
  deepEqual(await toSync({ before: { state: 'PENDING_MIRROR' } }), [synced])
  deepEqual(await toSync({ before: { state: 'ACTIVE' }, after: { stateEpoch: 2 } }), [synced])
})

test('nothing is synced while the status of the peer cannot be read', async () => {
  await rejects(toSync({ error: new Error('no response') }), /no response/)
})
