/** Shows with Kafka's Java clients that each imitation refuses what its service does, and accepts a similar request. */
import { deepStrictEqual, rejects } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { authOf, grant } from '../security/plain-cluster.ts'
import { allow } from '../security/secured-cluster.ts'
import type { ManagedDestination } from './managed-destination.ts'
import type { ServiceName } from './services.ts'

const TOPIC = 'control'
const RECORD = { idempotent: false, records: [{ key: 'k', value: 'v' }] }
const POLICY_VIOLATION = { javaClass: 'PolicyViolationException' }
const CAP = 8 << 20

/** Creates the topic as the nodes' principal, through the nodes' listener. */
async function controlOf({ application }: ManagedDestination): Promise<TopicSide> {
  const { driver, bootstrap, dataDirectory } = application
  const side = new TopicSide(driver, { bootstrap, dataDirectory, auth: authOf('lockstep') })
  await side.createTopic(TOPIC)
  return side
}

async function assertNotEditable(side: TopicSide, configs: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, value] of Object.entries(configs)) {
    await rejects(side.createTopic(`${TOPIC}-refused`, { configs: { [name]: value } }), POLICY_VIOLATION)
    await rejects(side.alterConfigs(TOPIC, { [name]: value }), POLICY_VIOLATION)
  }
  await side.alterConfigs(TOPIC, { 'max.message.bytes': String(CAP) })
}

async function assertFirstAclLocksOut({ cluster, here }: ManagedDestination, side: TopicSide): Promise<void> {
  await side.produce(TOPIC, RECORD)
  await grant(cluster, here, allow('app', ['TOPIC', TOPIC], 'READ'))
  await rejects(side.produce(TOPIC, RECORD), { javaClass: 'TopicAuthorizationException' })
}

export const CONTROLS: Readonly<Record<ServiceName, (destination: ManagedDestination) => Promise<void>>> = {
  'MSK Provisioned': async destination => assertFirstAclLocksOut(destination, await controlOf(destination)),
  async 'MSK Express'(destination) {
    const side = await controlOf(destination)
    await assertNotEditable(side, { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'false' })
    const old = { ...RECORD, records: [{ value: 'v', timestamp: Date.now() - 2 * 86_400_000 }] }
    await rejects(side.produce(TOPIC, old), { javaClass: 'InvalidTimestampException' })
    await assertFirstAclLocksOut(destination, side)
  },
  async 'MSK Serverless'(destination) {
    const side = await controlOf(destination)
    await assertNotEditable(side, { 'message.timestamp.after.max.ms': '1', 'max.message.bytes': String(CAP + 1) })
    await rejects(side.alterConfigs(TOPIC, { 'cleanup.policy': 'compact' }), POLICY_VIOLATION)
    await rejects(side.deleteRecords(TOPIC, { 0: 0 }), { javaClass: 'UnsupportedVersionException' })
    await destination.here.deleteRecords(TOPIC, { 0: 0 })
  },
  async Aiven(destination) {
    const side = await controlOf(destination)
    const acls = allow('app', ['TOPIC', TOPIC], 'READ')
    const outcomes = async (request: object) => Object.values(await side.call<object>('admin-security', request))
    const failed = [{ error: 'UnknownServerException' }]
    deepStrictEqual(await outcomes({ op: 'create-acls', acls }), failed)
    await grant(destination.cluster, destination.here, acls)
    deepStrictEqual(await outcomes({ op: 'delete-acls', filters: acls }), failed)
  },
  async 'Confluent Cloud'(destination) {
    const side = await controlOf(destination)
    await assertNotEditable(side, {
      'compression.type': 'producer',
      'unclean.leader.election.enable': 'false',
      'max.message.bytes': String(CAP + 1),
    })
    await rejects(side.alterConfigs(TOPIC, { 'cleanup.policy': 'compact,delete' }), POLICY_VIOLATION)
    await side.alterConfigs(TOPIC, { 'cleanup.policy': 'compact' })
    await eventually(() => side.alterConfigs(TOPIC, { 'cleanup.policy': 'compact,delete' }))
  },
  async Google(destination) {
    const side = await controlOf(destination)
    await assertNotEditable(side, { 'compression.type': 'zstd' })
    const unsupported = { javaClass: 'UnsupportedCompressionTypeException' }
    await rejects(side.produce(TOPIC, { ...RECORD, codec: 'zstd' }), unsupported)
    await side.produce(TOPIC, { ...RECORD, codec: 'lz4' })
  },
}
