/** These commands once read only the outer error code of a response, and reported a failed item as a success. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { Forwarding } from './forwarded-commands.ts'
import { JoinedClusterCommands } from './joined-cluster-commands.ts'
import { joinedAclCommands } from './joined-security-commands.ts'

const success = { errorCode: ErrorCode.NONE, errorMessage: null }
const failure = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: 'not stored' }

const responding = (response: object) =>
  ({
    image: { acls: new Map() },
    change: async () => response,
    changeUnless: async () => response,
  }) as unknown as Forwarding

test('a deletion fails with the error of a single ACL', async () => {
  const acl = {
    resourceType: 2,
    resourceName: 'orders',
    patternType: 3,
    principal: 'User:*',
    host: '*',
    operation: 4,
    permissionType: 2,
  }
  const forwarding = responding({ filterResults: [{ ...success, matchingAcls: [{ ...acl, ...failure }] }] })
  deepEqual(await joinedAclCommands(forwarding).deleteAcls([acl]), [{ ...failure, acls: [] }])
})

test('an update fails with the error of a single feature', async () => {
  const commands = new JoinedClusterCommands(responding({ ...success, results: [{ feature: 'f', ...failure }] }))
  const result = await commands.updateFeatures([{ feature: 'f', level: 1, upgradeType: 'upgrade' }], {
    validateOnly: false,
  })
  equal(result.errorCode, failure.errorCode)
})
