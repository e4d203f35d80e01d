/** A tenant is a topic, a group and an ACL that appear at the source, are mirrored, and are deleted again. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { grant } from '../security/plain-cluster.ts'
import { allow } from '../security/secured-cluster.ts'
import { assertSameOffsets, assertSameRecords } from './comparison.ts'
import { PATIENT, type Site } from './site.ts'

const PARTITIONS = 4
const nameOf = (tenant: number): string => `tenant-${tenant}`
const aclsOf = (name: string): Acl[] => allow(name, ['TOPIC', name], 'READ')

export async function addTenant({ source, there }: Site, tenant: number): Promise<void> {
  const name = nameOf(tenant)
  await there.createTopic(name, { partitions: PARTITIONS })
  await grant(source, there, aclsOf(name))
  const generate = { count: 200, keys: 200 }
  await there.produce(name, { generate })
  await there.produce(name, { generate, transaction: { id: 'tenants', end: 'commit' } })
}

/** Checks that the destination has the tenant. Every other one is promoted before it is deleted. */
export async function removeTenant(site: Site, tenant: number): Promise<void> {
  const { here, there, link } = site
  const name = nameOf(tenant)
  const [acl] = aclsOf(name)
  const awaitAcls = (count: number) =>
    eventually(async () => {
      const found = await here.call<string[]>('admin-security', { op: 'acls', filter: acl })
      strictEqual(found.length, count, `the destination's ACLs of ${name}: ${JSON.stringify(found)}`)
    }, PATIENT)
  await eventually(() => assertSameRecords(site, name), PATIENT)
  // A commit at the start of a slow round would have expired by now.
  await there.call('admin-groups', { op: 'alter-offsets', group: name, offsets: { [`${name}-0`]: 10 } })
  await eventually(() => assertSameOffsets(site, name), PATIENT)
  await awaitAcls(1)
  // After a promote, the link would withhold the revocation.
  await there.call('admin-security', { op: 'delete-acls', filters: [acl] })
  await awaitAcls(0)
  if (tenant % 2 === 1) {
    await link.promoteAtOnce([name])
    await eventually(() => link.waitForStatus(name, 'STOPPED'), PATIENT)
  }
  deepStrictEqual(await there.call('admin-groups', { op: 'delete', groups: [name] }), { [name]: 'ok' })
  await there.deleteTopic(name)
  await here.deleteTopic(name)
}
