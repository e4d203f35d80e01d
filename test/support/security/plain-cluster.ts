/**
 * SASL/PLAIN and an authorizer on every listener of a cluster, for fixtures whose nodes have only the documented
 * permissions.
 */
import { deepStrictEqual } from 'node:assert/strict'
import type { ClientSecurity } from '../clients/client-record.ts'
import { jaasConfig } from '../clients/client-security.ts'
import type { KafkaCluster } from '../kafka/cluster.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { type Acl, areInForce } from './acls-in-force.ts'
import { AUTHORIZER, passwordOf } from './secured-cluster.ts'

const USERS = ['broker', 'admin', 'lockstep', 'peer', 'app'] as const
type User = (typeof USERS)[number]

export const SUPER_USERS = 'User:broker;User:admin'

export const authOf = (user: User): ClientSecurity => ({
  protocol: 'SASL_PLAINTEXT',
  caFile: '',
  mechanism: 'PLAIN',
  user,
  password: passwordOf(user),
})

/** The properties of a broker or a joined node that authenticates as `user`. */
export function securityOf(user: User): Record<string, string> {
  const accepted = USERS.map(name => ` user_${name}="${passwordOf(name)}"`).join('')
  const jaas = jaasConfig(authOf(user)).replace(/;$/, `${accepted};`)
  return {
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.plaintext.plain.sasl.jaas.config': jaas,
    'listener.name.controller.plain.sasl.jaas.config': jaas,
    'authorizer.class.name': AUTHORIZER,
    'super.users': SUPER_USERS,
  }
}

/** Resolves when every broker has applied the ACLs. */
export async function grant(
  cluster: Pick<KafkaCluster, 'bootstrap'>,
  admin: TopicSide,
  acls: readonly Acl[],
): Promise<void> {
  const outcomes = await admin.call<object>('admin-security', { op: 'create-acls', acls })
  deepStrictEqual(new Set(Object.values(outcomes)), new Set(['ok']))
  await areInForce(acls, cluster.bootstrap.split(','), authOf('admin'))
}
