/** Joining, serving, being forgotten and leaving, against a quorum in memory that registers brokers as Kafka's does. */
import { deepStrictEqual, notStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { systemClock } from '../../../core/async/clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { randomUuid, type Uuid } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../../kafka/protocol/messages/62-broker-registration.ts'
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../../kafka/protocol/messages/64-unregister-broker.ts'
import { MetadataRecordType } from '../../../kafka/protocol/metadata-records/registry.ts'
import { MemoryFileSystem } from '../../log/fakes/memory-file-system.ts'
import { lockstepEndpoint } from '../../metadata/lockstep-nodes.ts'
import { BrokerIncarnation } from './broker-incarnation.ts'
import { ClusterMembership } from './cluster-membership.ts'
import type { FakeQuorum } from './fakes/fake-quorum.ts'
import { controllerRequestsOf, feature, observe, startQuorum } from './fakes/observe-quorum.ts'
import type { HeartbeatReport } from './heartbeat-loop.ts'
import { HeartbeatMemory } from './heartbeat-memory.ts'

/** The heartbeat thread as the test plays it. */
class ScriptedHeartbeats {
  readonly memory = new HeartbeatMemory()
  beats = 0
  report: (report: HeartbeatReport) => void = () => {}

  beatSoon(): void {
    this.beats++
  }

  /** A heartbeat of the present registration is answered. */
  respond(changes: Partial<Extract<HeartbeatReport, { kind: 'responded' }>> = {}): void {
    const brokerEpoch = Number(this.memory.brokerEpoch)
    this.report({
      kind: 'responded',
      brokerEpoch,
      fenced: this.memory.wantFence,
      caughtUp: true,
      shouldShutDown: this.memory.wantShutDown,
      hung: false,
      ...changes,
    })
  }

  async close(): Promise<void> {}
}

/** Registers whoever asks, as records of the log; first come the given refusals. */
function registers(quorum: FakeQuorum, refusals: number[] = []): BrokerRegistrationRequest[] {
  const requests: BrokerRegistrationRequest[] = []
  quorum.commands.set(62, ({ body, apiVersion }) => {
    const request = BrokerRegistrationRequest.decode(body, apiVersion)
    requests.push(request)
    const errorCode = refusals.shift() ?? 0
    const brokerEpoch = BigInt(errorCode === 0 ? quorum.endOffset : -1)
    if (errorCode === 0) {
      const { brokerId, incarnationId, rack, logDirs, listeners: endPoints } = request
      const value = { brokerId, incarnationId, brokerEpoch, endPoints, features: [], rack, fenced: true, logDirs }
      quorum.append([{ type: MetadataRecordType.RegisterBroker, version: 3, value }])
    }
    return BrokerRegistrationResponse.encode({ throttleTimeMs: 0, errorCode, brokerEpoch }, apiVersion)
  })
  return requests
}

const listeners = [{ name: 'PLAINTEXT', host: 'h', port: 1, securityProtocol: 0 }, lockstepEndpoint('http://h:2')]

async function member(t: TestContext, refusals?: number[]) {
  const quorum = await startQuorum(t, {
    serves: new Map([
      [62, 4],
      [64, 0],
    ]),
  })
  quorum.append([feature('metadata.version', 29)])
  const requests = registers(quorum, refusals)
  const { observer } = observe(t, quorum)
  const fs = new MemoryFileSystem()
  await fs.createDirectory('/data')
  const incarnation = await BrokerIncarnation.begin({ fs, directory: '/data', lockScope: 'b' })
  const heartbeats = new ScriptedHeartbeats()
  const membership = new ClusterMembership({
    observer,
    controllerRequests: controllerRequestsOf(t, quorum),
    incarnation,
    node: {
      nodeId: 1001,
      clusterId: quorum.clusterId,
      directoryId: randomUuid(),
      rack: null,
    },
    heartbeats: report => {
      heartbeats.report = report
      return heartbeats
    },
    backoff: { nextMs: () => 1, reset: () => {} } as never,
    registerMs: 10_000,
    clock: systemClock,
    logger: silentLogger,
  })
  t.after(() => membership.close())
  await observer.subscribe(membership.subscriber)
  return { quorum, observer, incarnation, heartbeats, membership, requests }
}

test('joining registers, fenced and cordoned, and tells the offset that was really applied', async t => {
  const { observer, heartbeats, membership, requests } = await member(t)
  await membership.join(listeners)
  strictEqual(membership.brokerEpoch, 1)
  strictEqual(observer.image.brokers.get(1001)?.fenced, true)
  const { memory } = heartbeats
  deepStrictEqual([memory.brokerEpoch, memory.wantFence, memory.cordoned, memory.metadataOffset], [1n, true, true, 1n])
  strictEqual(requests[0]?.previousBrokerEpoch, -1n)
  strictEqual(heartbeats.beats > 0, true)
})

test('serving resolves with the heartbeat that unfences, handing over with the one that lets us stop', async t => {
  const { heartbeats, membership } = await member(t)
  await membership.join(listeners)
  const steps: string[] = []
  const serving = membership.serve().then(() => steps.push('serves'))
  heartbeats.respond({ fenced: true })
  await new Promise(resolve => setImmediate(resolve))
  deepStrictEqual(steps, [])
  heartbeats.respond({ fenced: false })
  await serving
  const left = membership.handOver()
  heartbeats.respond({ shouldShutDown: true })
  await left
  strictEqual(heartbeats.memory.wantShutDown, true)
})

function register(
  quorum: FakeQuorum,
  state: { incarnationId: Uuid; fenced: boolean; inControlledShutdown?: boolean; endPoints?: typeof listeners },
): void {
  const value = {
    brokerId: 1001,
    brokerEpoch: 1n,
    endPoints: listeners,
    features: [],
    rack: null,
    logDirs: [],
    ...state,
  }
  quorum.append([{ type: MetadataRecordType.RegisterBroker, version: 3, value }])
}

for (const isReused of [true, false])
  test(`a starting node ${isReused ? 'fences the session of its own' : 'waits for the session of another'} incarnation`, async t => {
    const { quorum, observer, incarnation, heartbeats, membership } = await member(t)
    const incarnationId = isReused ? incarnation.id : randomUuid()
    register(quorum, { incarnationId, fenced: false })
    await observer.reached()
    const waiting = membership.fencePredecessor()
    deepStrictEqual([heartbeats.memory.brokerEpoch, heartbeats.memory.wantFence], [isReused ? 1n : -1n, true])
    register(quorum, { incarnationId, fenced: true })
    await waiting
    strictEqual(observer.image.brokers.get(1001)?.fenced, true)
  })

const registerKafkaBroker = (quorum: FakeQuorum): void =>
  register(quorum, { incarnationId: randomUuid(), fenced: true, endPoints: listeners.slice(0, 1) })

test('a node neither waits for the id of a Kafka broker nor registers under it', async t => {
  const { quorum, observer, membership, requests } = await member(t)
  registerKafkaBroker(quorum)
  await observer.reached()
  await rejects(membership.fencePredecessor(), /1001 belongs to a Kafka broker/)
  await rejects(membership.join(listeners), /1001 belongs to a Kafka broker/)
  strictEqual(requests.length, 0)
})

test('a node that replaces the registration of a broker that it had not seen unregisters without a heartbeat', async t => {
  const { quorum, membership, heartbeats } = await member(t)
  const registering = quorum.commands.get(62)
  quorum.commands.set(62, (request, controller) => {
    registerKafkaBroker(quorum)
    return registering?.(request, controller)
  })
  const unregistered: number[] = []
  quorum.commands.set(64, ({ body, apiVersion }) => {
    unregistered.push(UnregisterBrokerRequest.decode(body, apiVersion).brokerId)
    return UnregisterBrokerResponse.encode({ throttleTimeMs: 0, errorCode: 0, errorMessage: null }, apiVersion)
  })
  await rejects(membership.join(listeners), /registered at the same time.*restart that broker/)
  deepStrictEqual([unregistered, membership.brokerEpoch, heartbeats.memory.brokerEpoch], [[1001], -1, -1n])
})

test('a running node does not take its id back from a Kafka broker', async t => {
  const { quorum, membership, requests } = await member(t)
  await membership.join(listeners)
  registerKafkaBroker(quorum)
  await rejects(membership.join(listeners), /1001 belongs to a Kafka broker/)
  strictEqual(requests.length, 1)
})

test('an incarnation from a restored volume is replaced if it has shut down since', async t => {
  const { quorum, observer, incarnation, membership } = await member(t)
  const incarnationId = incarnation.id
  register(quorum, { incarnationId, fenced: true, inControlledShutdown: true })
  await observer.reached()
  await membership.fencePredecessor()
  notStrictEqual(incarnation.id, incarnationId)
})

test('a node is fenced once when it resigns, and for as long as its disk has failed', async t => {
  const { heartbeats, membership } = await member(t)
  await membership.join(listeners)
  const serving = membership.serve()
  heartbeats.respond()
  await serving
  const steps = [
    () => membership.resign(),
    () => heartbeats.respond({ fenced: false }),
    () => heartbeats.respond(),
    () => membership.diskChanged(true),
    () => heartbeats.respond(),
    () => membership.diskChanged(false),
  ]
  const wanted = steps.map(step => {
    step()
    return heartbeats.memory.wantFence
  })
  deepStrictEqual(wanted, [true, true, false, true, true, false])
})

test('who cannot go on leading asks to be fenced, at once', async t => {
  const { heartbeats, membership } = await member(t)
  await membership.join(listeners)
  const serving = membership.serve()
  heartbeats.respond()
  await serving
  const { beats } = heartbeats
  membership.fence()
  deepStrictEqual([heartbeats.memory.wantFence, heartbeats.beats], [true, beats + 1])
})

test('the session of another life is waited for', async t => {
  const duplicate = ErrorCode.DUPLICATE_BROKER_REGISTRATION
  const { membership, requests } = await member(t, [duplicate, duplicate])
  await membership.join(listeners)
  strictEqual(requests.length, 3)
})

test('a refusal says why', async t => {
  const { membership } = await member(t, [ErrorCode.CLUSTER_AUTHORIZATION_FAILED])
  await rejects(membership.join(listeners), /CLUSTER_AUTHORIZATION_FAILED.*lacks CLUSTER_ACTION/)
  strictEqual(membership.brokerEpoch, -1)
})

test('a cluster that forgot us is joined again, and an old report changes nothing', async t => {
  const { heartbeats, membership, requests } = await member(t)
  await membership.join(listeners)
  heartbeats.report({ kind: 'stale', brokerEpoch: 0 })
  strictEqual(membership.brokerEpoch, 1)
  heartbeats.report({ kind: 'stale', brokerEpoch: 1 })
  strictEqual(membership.brokerEpoch, -1)
  while (membership.brokerEpoch < 0) await new Promise(resolve => setImmediate(resolve))
  strictEqual(requests.length, 2)
})

test('closing ends a registration that waits for a quorum that is gone', async t => {
  const { quorum, membership } = await member(t)
  await quorum.close()
  const joining = rejects(membership.join(listeners), /shutting down/)
  await membership.close()
  await joining
})
