/** What can keep a topic with records from becoming a client-mode mirror. Each scenario has its own topics. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findCoordinators } from '../../../src/kafka/client/group-requests.ts'
import {
  addPartitionToTransaction,
  endTransaction,
  initProducerId,
  over,
  type SendInVersions,
} from '../../../src/kafka/client/transaction-requests.ts'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { withBroker } from '../clients/direct.ts'
import { eventually } from '../eventually.ts'
import { rangesOf } from '../managed/service-site.ts'
import { produceBatch } from '../scenarios/colliding-producers.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { authOf } from '../security/plain-cluster.ts'
import type { Region } from './region.ts'
import type { RegionPair } from './region-pair.ts'
import { assertFollows, cutOver, FORCED, WAIT, whenReady } from './switchback.ts'

const RECORDS = 10

async function createMirrored({ east, west }: RegionPair, topic: string): Promise<void> {
  await east.admin.createTopic(topic, { replicationFactor: east.shape.isLarge ? 3 : 1 })
  await east.admin.produce(topic, { generate: { count: RECORDS } })
  await west.run(`mirror create ${topic}`)
  await eventually(() => assertFollows(west, east, topic), WAIT)
}

/** The next record gets this offset in the west, and the east mirrors it. */
async function assertContinuesAt({ east, west }: RegionPair, topic: string, offset: number): Promise<void> {
  deepStrictEqual((await west.admin.produce(topic, { generate: { count: 3 } })).first, { 0: offset })
  await eventually(() => assertFollows(east, west, topic), WAIT)
  const [copy, original] = await Promise.all([east, west].map(({ admin }) => admin.consume(topic)))
  deepStrictEqual(copy, original)
}

async function assertRestoreRefused(region: Region, topic: string, reason: RegExp): Promise<void> {
  // The other cluster publishes its stop a moment after the command has returned.
  await eventually(async () => match((await region.link.restore(topic))?.error_message ?? 'accepted', reason), WAIT)
}

async function assertRecopyExports(region: Region, topic: string, value: string): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
  try {
    await whenReady(region, `mirror truncate-and-restore ${topic} --recopy --export-dir ${folder}`, FORCED)
    const exported = globSync(join(folder, '*/*/*.log')).map(file => readFileSync(file).includes(value))
    deepStrictEqual(exported, [true])
  } finally {
    await rm(folder, { recursive: true })
  }
}

/** Only the coordinator knows such a transaction, and its marker moves the log end. */
export async function transactionWithoutRecords(pair: RegionPair): Promise<void> {
  const { east, west } = pair
  const [reversed, restored, transactionalId] = ['added-reversed', 'added-restored', 'added']
  await Promise.all([createMirrored(pair, reversed), createMirrored(pair, restored)])
  await west.link.failOver([restored])
  const atCoordinator = <Result extends { errorCode: number }>(request: (send: SendInVersions) => Promise<Result>) =>
    eventually(async () => {
      const brokers = east.admin.bootstrap.split(',')
      const [address = ''] = brokers
      const found = await withBroker(
        address,
        to => findCoordinators(to, [transactionalId], { keyType: 1 }),
        authOf('admin'),
      )
      const coordinator = brokers[(found.get(transactionalId)?.nodeId ?? 0) - 1]
      ok(coordinator)
      const result = await withBroker(coordinator, to => request(over(to)), authOf('admin'))
      strictEqual(result.errorCode, ErrorCode.NONE)
      return result
    }, WAIT)
  const transaction = {
    transactionalId,
    ...(await atCoordinator(send => initProducerId(send, transactionalId, 600_000))),
  }
  for (const topic of [reversed, restored])
    await atCoordinator(send => addPartitionToTransaction(send, transaction, { topic, partition: 0 }))

  await whenReady(west, `mirror reverse-and-start ${reversed}`, '--force')
  await assertRestoreRefused(east, restored, /it has open transactions/)
  await eventually(async () => match((await east.link.describe(reversed)).reason ?? '', /1 open transaction/), WAIT)
  deepStrictEqual(await rangesOf(east.admin, reversed), [[0, RECORDS]])
  strictEqual((await west.link.describe(reversed)).mirror_status, 'PENDING_SYNCHRONIZE')

  await atCoordinator(send => endTransaction(send, transaction, 'abort'))
  await west.link.waitForStatus(reversed, 'STOPPED')
  await assertContinuesAt(pair, reversed, RECORDS + 1)
  await assertRestoreRefused(east, restored, /without a new copy.*ends at offset 11/)
}

/** A cluster that is killed during a commit can complete the transaction without writing its markers. */
export async function hangingTransaction(pair: RegionPair): Promise<void> {
  const { east, west } = pair
  const topic = 'hanging'
  await createMirrored(pair, topic)
  await west.link.failOver([topic])
  const verify = (value: string) =>
    east.admin.call('alter-configs', {
      type: 'BROKER',
      name: '',
      set: { 'transaction.partition.verification.enable': value },
    })
  const records = [{ timestamp: BigInt(Date.now()), key: null, value: Buffer.from('undecided') }]
  const open = buildBatch({ records, producerId: 10n ** 9n, producerEpoch: 0, baseSequence: 0, transactional: true })
  const brokers = east.admin.bootstrap.split(',')
  await verify('false')
  await eventually(() => Promise.any(brokers.map(broker => produceBatch(broker, topic, open, authOf('admin')))), WAIT)
  await verify('true')

  await assertRecopyExports(east, topic, 'undecided')
  await assertContinuesAt(pair, topic, RECORDS)
}

export async function operatorsDeny(pair: RegionPair): Promise<void> {
  const { east, west } = pair
  const topic = 'denied'
  const onTopic = (operation: string, type: string): Acl => ['TOPIC', topic, 'LITERAL', 'User:*', '*', operation, type]
  await createMirrored(pair, topic)
  await west.link.failOver([topic])
  // The first ACL on a topic ends the access that needs none.
  const acls = [...(east.shape.service?.allowsEveryone ? [onTopic('ALL', 'ALLOW')] : []), onTopic('WRITE', 'DENY')]
  // A DENY that the new primary has too is no write block.
  for (const region of [east, west]) await region.grant(acls)
  await assertRestoreRefused(east, topic, /DENY WRITE for User:\* from \* on TOPIC 'denied'\W+ stops the nodes too/)
  ok((await east.acls(`name=${topic},`)).some(acl => acl.includes('DENY')))
  await west.admin.call('admin-security', { op: 'delete-acls', filters: acls.slice(-1) })
  await whenReady(east, `mirror truncate-and-restore ${topic}`, FORCED)
  await assertContinuesAt(pair, topic, RECORDS)
}

/** No source record follows, so only the check of idle logs can find the write. */
export async function foreignWriteAfterReverse(pair: RegionPair): Promise<void> {
  const { east, west } = pair
  const topic = 'foreign'
  await createMirrored(pair, topic)
  await whenReady(west, `mirror reverse-and-start ${topic}`, FORCED)
  await assertContinuesAt(pair, topic, RECORDS)
  await east.admin.produce(topic, { records: [{ value: 'of a super user' }] })
  strictEqual((await east.link.waitForStatus(topic, 'FAILED')).mirror_topic_error, 'FOREIGN_WRITE')
  await assertRecopyExports(east, topic, 'of a super user')
  await assertContinuesAt(pair, topic, RECORDS + 3)
}

/** Kafka keeps the ACLs of a deleted topic. */
export async function blockWithoutTopic(pair: RegionPair): Promise<void> {
  const { east, west } = pair
  const topic = 'blocked'
  await createMirrored(pair, topic)
  await cutOver(west, east, [topic])
  const blocks = async () => (await east.acls(topic)).filter(acl => acl.includes('DENY') && !acl.includes('User:app'))
  await east.admin.deleteTopic(topic)
  ok((await blocks()).length > 0)
  await eventually(() => east.run(`mirror create ${topic}`), WAIT)
  await assertContinuesAt(pair, topic, RECORDS)
  deepStrictEqual(await blocks(), [])
}
