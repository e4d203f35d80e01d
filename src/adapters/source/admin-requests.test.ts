/** A cutover once took a write block for removed although the source had failed to delete one of its ACLs. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { sourceAdmin } from './admin-requests.ts'

const { signal } = new AbortController()
const acl = {
  resourceType: 2,
  resourceName: 'orders',
  patternType: 3,
  principal: 'User:*',
  host: '*',
  operation: 4,
  permissionType: 2,
}
const success = { errorCode: ErrorCode.NONE, errorMessage: null }

function adminWith(response: object) {
  const pool = {
    sendToAny: (send: (to: object) => unknown) => send({ versionFor: () => 0, send: async () => ({ response }) }),
  }
  const timeout = { run: (work: (stop: AbortSignal) => unknown) => work(signal) }
  return sourceAdmin({ pool, timeout } as unknown as KafkaClient)
}

test('a deletion fails with the error of a single ACL', async () => {
  const deleting = (errorCode: number) =>
    adminWith({ filterResults: [{ ...success, matchingAcls: [{ ...acl, ...success, errorCode }] }] }).deleteAcls(
      [acl],
      signal,
    )
  await deleting(ErrorCode.NONE)
  await rejects(deleting(ErrorCode.UNKNOWN_SERVER_ERROR), /deleting ACLs: UNKNOWN_SERVER_ERROR/)
})

test('a change without a result has an unknown outcome', async () => {
  await rejects(adminWith({ filterResults: [] }).deleteAcls([acl], signal), { failure: 'retriable' })
  await rejects(adminWith({ results: [] }).createAcls([acl], signal), { failure: 'retriable' })
})

test('a group is hidden if the link may describe neither the group nor the cluster', async () => {
  const groups = [
    { groupId: 'open', errorCode: ErrorCode.NOT_COORDINATOR },
    { groupId: 'denied', errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED },
  ]
  const hiddenWith = (clusterAuthorizedOperations: number): Promise<string[]> =>
    adminWith({ ...success, groups, clusterAuthorizedOperations }).hiddenGroups(['open', 'denied'])
  deepEqual([await hiddenWith(0), await hiddenWith(1 << 8)], [['denied'], []])
})
