/** Tests the commands that apply withheld ACL changes. */
import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { aclCommand } from './acl-command.ts'

const START = 'kafka-acls --bootstrap-server DESTINATION:9092'
const acl = {
  resourceType: 'TRANSACTIONAL_ID',
  resourceName: "o'brien $x",
  patternType: 'PREFIXED',
  principal: 'User:app',
  host: '*',
  operation: 'WRITE',
  permission: 'ALLOW',
}

test('a command names exactly one entry, and quotes what a shell would interpret', () => {
  strictEqual(
    aclCommand({ change: 'DELETE', acl }),
    `${START} --remove --force --allow-principal User:app --allow-host '*' --operation Write ` +
      `--transactional-id 'o'\\''brien $x' --resource-pattern-type prefixed`,
  )
  const cluster = { resourceType: 'CLUSTER', patternType: 'LITERAL', operation: 'IDEMPOTENT_WRITE', permission: 'DENY' }
  strictEqual(
    aclCommand({ change: 'CREATE', acl: { ...acl, ...cluster, host: '10.0.0.7' } }),
    `${START} --add --deny-principal User:app --deny-host 10.0.0.7 --operation IdempotentWrite --cluster`,
  )
})
