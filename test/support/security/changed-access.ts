/** The requests with which another administrator changes access at the destination, while a link mirrors. */
import { deepStrictEqual, match, rejects, strictEqual } from 'node:assert/strict'
import { CreateDelegationTokenApi } from '../../../src/kafka/protocol/messages/38-create-delegation-token.ts'
import { ExpireDelegationTokenApi } from '../../../src/kafka/protocol/messages/40-expire-delegation-token.ts'
import type { ClientSecurity } from '../clients/client-record.ts'
import { jaasConfig } from '../clients/client-security.ts'
import { withBroker } from '../clients/direct.ts'
import { eventually } from '../eventually.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import type { Acl } from './acls-in-force.ts'
import { allow, CLUSTER, passwordOf } from './secured-cluster.ts'

/** The source lets `alice` read the group `billing`. `bob` has been granted Write on the mirror. */
export interface AccessSite {
  readonly mode: 'client' | 'joined'
  readonly mirror: string
  /** The destination, as a super user. */
  readonly here: TopicSide
  readonly bob: { readonly side: TopicSide; readonly auth: ClientSecurity }
  /** The findings of the readiness report, one on each line. */
  readonly report: () => Promise<string>
}

const WAIT = { timeoutMs: 60_000, intervalMs: 250 }
const ONE_RECORD = { partition: 0, idempotent: false, records: [{ value: 'foreign' }] }

/** Leaves the destination as it was, except for the quota. */
export async function changeAccess(site: AccessSite): Promise<void> {
  const { mode, mirror, here, report } = site
  const security = <T>(op: string, args: object) => here.call<T>('admin-security', { op, ...args })
  const allExist = (acls: readonly Acl[]) =>
    eventually(async () => {
      for (const filter of acls) strictEqual((await security<string[]>('acls', { filter })).length, 1, filter.join())
    }, WAIT)

  const fence: Acl = ['TOPIC', mirror, 'LITERAL', mode === 'client' ? 'User:bob' : 'User:*', '*', 'WRITE', 'DENY']
  const reverted = [fence, ...allow('alice', ['GROUP', 'billing'], 'READ')]
  await allExist(reverted)
  const deleted = await security<Record<string, string[]>>('delete-acls', { filters: reverted })
  strictEqual(Object.values(deleted).flat().length, reverted.length)

  const deny: Acl = ['GROUP', 'billing', 'LITERAL', 'User:alice', '*', 'READ', 'DENY']
  // The documented permissions of a node in client mode do not show quotas.
  const created = [deny, ...allow('lockstep', CLUSTER, 'DESCRIBE_CONFIGS')]
  await security('create-acls', { acls: created })
  await security('alter-scram', { delete: [['dave', 'SCRAM-SHA-256']] })
  const value = mode === 'client' ? 50_000_000 : 60_000_000
  await here.call('admin-cluster', { op: 'alter-quotas', user: 'bob', key: 'producer_byte_rate', value })
  await eventually(async () => {
    const text = await report()
    match(text, /^FAILED groups: User:alice loses Read on the group billing .*remove the DENY.*ACCESS_LOST/m)
    match(text, /^WARNING User:dave: The user has SCRAM credentials only at the source/m)
    match(text, new RegExp(`^INFO quotas: For user "bob", producer_byte_rate is not set .* ${value} at the dest`, 'm'))
  }, WAIT)
  await security('delete-acls', { filters: created })
  await security('alter-scram', { upsert: [['dave', 'SCRAM-SHA-256', 4096, passwordOf('dave')]] })

  await allExist(reverted)
  await rejects(site.bob.side.produce(mirror, ONE_RECORD), /TopicAuthorization/)
  await useToken(site)
}

/** A token has the permissions of its owner, so the fence binds it. A joined node accepts no token at all. */
async function useToken({ mode, here, mirror, bob }: AccessSite): Promise<void> {
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1n }
  const send = async <T>(call: Parameters<typeof withBroker<{ response: T }>>[1]) =>
    (await withBroker(here.bootstrap, call, bob.auth)).response
  const { errorCode, tokenId, hmac } = await send(broker => broker.send(CreateDelegationTokenApi, request))
  strictEqual(errorCode, 0)
  const jaas = jaasConfig({ ...bob.auth, user: tokenId, password: Buffer.from(hmac).toString('base64') })
  const properties = { 'sasl.jaas.config': jaas.replace(/;$/, ' tokenauth="true";') }
  const before = (await here.describe(mirror)).partitions
  // The broker learns of the token after the controller has responded.
  if (mode === 'client')
    await eventually(() => rejects(bob.side.produce(mirror, { ...ONE_RECORD, properties }), /TopicAuthorization/), WAIT)
  // The controller too looks the token up in a cache that it fills after its response.
  await eventually(async () => {
    const expired = await send(broker => broker.send(ExpireDelegationTokenApi, { hmac, expiryTimePeriodMs: -1n }))
    strictEqual(expired.errorCode, 0)
  }, WAIT)
  deepStrictEqual((await here.describe(mirror)).partitions, before)
}
