// Raw requests of transactional producers, brokers and administrators to Apache Kafka 4.3.1 and to Lockstep: equal
// answers, and equal records.
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { after, test } from 'node:test'
import { UpdateFeaturesApi } from '../../../src/kafka/protocol/messages/57-update-features.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { everythingIsInForce } from '../../support/parity/in-force.ts'
import type { ParityCase } from '../../support/parity/parity-case.ts'
import { createParityTopics } from '../../support/parity/parity-topics.ts'
import { type Peer, send } from '../../support/parity/raw-exchange.ts'
import { transactionAdminCases } from '../../support/parity/transaction-admin-cases.ts'
import { transactionCases } from '../../support/parity/transaction-cases.ts'
import { versionTwoCases } from '../../support/parity/transaction-version-two-cases.ts'
import { skipWithout } from '../../support/requirements.ts'

const skip = skipWithout('java')
const opened = new Opened()
after(() => opened.close())

const cases: readonly ParityCase[] = [...transactionCases, ...versionTwoCases, ...transactionAdminCases]

async function startBoth(): Promise<readonly [Peer, Peer]> {
  const [cluster, node] = await opened.all<[KafkaCluster, LockstepNode]>([
    KafkaCluster.start({ version: '4.3.1', kafkaDefaults: true }),
    LockstepNode.start({ properties: { 'transaction.state.log.num.partitions': '4' } }),
  ])
  const peer = (name: Peer['name'], bootstrap: string): Peer => {
    return { name, port: Number(bootstrap.split(':').at(-1)), topicIds: new Map() }
  }
  const both = [peer('kafka', cluster.bootstrap), peer('lockstep', node.bootstrap)] as const
  await Promise.all(both.map(createParityTopics))
  return both
}

async function compare(both: readonly [Peer, Peer]): Promise<void> {
  const surprises: { case: string; kafka: string; lockstep: string }[] = []
  for (const one of cases) {
    const [kafka, lockstep] = await Promise.all([one.query(both[0]), one.query(both[1])])
    if (kafka !== lockstep) surprises.push({ case: one.name, kafka, lockstep })
  }
  deepStrictEqual(surprises, [])
}

const SAFE_DOWNGRADE = 2

async function setTransactionVersion(peer: Peer, level: number): Promise<void> {
  const featureUpdates = [{ feature: 'transaction.version', maxVersionLevel: level, upgradeType: SAFE_DOWNGRADE }]
  const request = { timeoutMs: 60_000, featureUpdates }
  const response = await send(peer, { api: UpdateFeaturesApi, request, version: 1 })
  if (typeof response === 'string') throw new Error(`UpdateFeatures: ${response}`)
  deepStrictEqual([response.errorCode, response.results.map(({ errorCode }) => errorCode)], [0, [0]], peer.name)
}

test('every case has a name of its own', () => {
  strictEqual(new Set(cases.map(({ name }) => name)).size, cases.length)
})

test(`${cases.length} requests are answered as Kafka 4.3.1 answers them`, { skip }, async () => {
  await compare(await startBoth())
})

test('and so they are when the cluster has gone back to transaction version 1', { skip }, async () => {
  const both = await startBoth()
  await Promise.all(both.map(peer => setTransactionVersion(peer, 1)))
  await Promise.all(both.map(everythingIsInForce))
  await compare(both)
})
