/** The faults of the chaos suite for client mode, and their choice from a seed. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../../src/core/async/random.ts'
import { ProduceApi } from '../../../src/kafka/protocol/messages/00-produce.ts'
import { WriteTxnMarkersApi } from '../../../src/kafka/protocol/messages/27-write-txn-markers.ts'
import type { ClientFixture } from '../client-mode/client-fixture.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'
import { type ClientLoad, PARTITIONS, TOPICS } from './client-load.ts'
import { type Fault, fault, staggered } from './faults.ts'
import type { FaultyNetwork } from './faulty-network.ts'
import type { ForeignWriter } from './foreign-writer.ts'

export interface ClientNode {
  readonly name: string
  readonly process: LockstepNode
  readonly network: FaultyNetwork
}

export interface ClientFaultTargets {
  readonly fixture: ClientFixture
  /** The last one joins and leaves. */
  readonly nodes: readonly ClientNode[]
  readonly load: ClientLoad
  readonly foreignWriter: ForeignWriter
  readonly random: Random
}

/** With a shorter one, the heartbeats on a busy machine time out so often that the nodes cannot work. */
export const SESSION_TIMEOUT_MS = 5000
export const REQUEST_TIMEOUT_MS = 4000
/** A node waits for one request timeout after a lost connection. A slow machine needs the rest of it. */
const DELAY_MS_MAX = REQUEST_TIMEOUT_MS - 1500
/** After a takeover it also waits for a lease, and the takeover itself takes a session timeout. */
const ORPHAN_DELAY_MS_MAX = REQUEST_TIMEOUT_MS + 2000
/** A node may have nothing to write. */
const WRITE_WAIT_MS = 1500

const WRITES = {
  Produce: [ProduceApi.request.apiKey],
  WriteTxnMarkers: [WriteTxnMarkersApi.request.apiKey],
}
const EFFECTS = ['delayed request', 'late request', 'lost request', 'delayed response', 'lost response'] as const
const INTERNAL_TOPICS = ['__lockstep_client_state', '__consumer_offsets', '__transaction_state']

/** How many requests each effect has met. A fault that meets none proves nothing. */
export const affectedRequests = new Map<string, number>()

/** About five overlapping faults: at most one of each node, and one of the brokers. */
export function nextClientFaults(targets: ClientFaultTargets): Fault[] {
  const { nodes, random } = targets
  const victim = pick(nodes.slice(0, -1), random)
  const ofNodes = nodes.flatMap(node => {
    const isRunning = node.process.pid !== undefined
    if (node === nodes.at(-1) && random() < (isRunning ? 0.25 : 0.6)) return membershipChange(node)
    if (!isRunning) return []
    return (random() < (node === victim ? 0.75 : 0.15) ? processFault : networkFault)(node, random)
  })
  const others = [random() < 0.25 ? brokerRestart(targets) : leaderChange(targets)]
  if (random() < 0.6) others.push(expiry(targets))
  if (random() < 0.3 && !targets.foreignWriter.hasWritten) others.push(foreignWrite(targets))
  return staggered([...ofNodes, ...others], random)
}

function membershipChange({ name, process }: ClientNode): Fault {
  return process.pid === undefined
    ? fault('node joins', `${name} joins`, [() => process.start()])
    : fault('node leaves', `${name} leaves`, [() => process.stop()])
}

function count(effect: string): void {
  affectedRequests.set(effect, (affectedRequests.get(effect) ?? 0) + 1)
}

/** The process ends or freezes just after it has sent a write, which the network holds. */
function processFault({ name, process, network }: ClientNode, random: Random): Fault {
  const kind = pick(['kill -9', 'SIGTERM', 'freeze'] as const, random)
  const [api, apiKeys] = pick(Object.entries(WRITES), random)
  const delayMs = integerBelow(kind === 'SIGTERM' ? DELAY_MS_MAX : ORPHAN_DELAY_MS_MAX, random)
  const downMs = kind === 'freeze' ? SESSION_TIMEOUT_MS + 500 + integerBelow(6000, random) : integerBelow(2000, random)
  const holdNextWrite = async () => {
    const sent = Promise.withResolvers<boolean>()
    network.interference = { effect: 'delayed request', delayMs, apiKeys, onRequest: () => sent.resolve(true) }
    if (await Promise.race([sent.promise, delay(WRITE_WAIT_MS, false)])) count(`held at ${kind}`)
    network.interference = undefined
  }
  const [begin, end] = {
    'kill -9': [() => process.kill(), () => process.start()] as const,
    SIGTERM: [() => process.stop(), () => process.start()] as const,
    freeze: [() => process.freeze(), () => process.thaw()] as const,
  }[kind]
  const text = `${kind} of ${name} for ${downMs} ms, while its ${api} request is held for ${delayMs} ms`
  return fault(kind, text, [holdNextWrite, begin, () => delay(downMs), end])
}

function networkFault({ name, network }: ClientNode, random: Random): Fault {
  const effect = pick(EFFECTS, random)
  const [api, apiKeys] = pick([...Object.entries(WRITES), ['all APIs', undefined] as const], random)
  const delayMs = integerBelow(effect === 'delayed response' ? 1.5 * REQUEST_TIMEOUT_MS : DELAY_MS_MAX, random)
  const ms = 1000 + integerBelow(3000, random)
  return fault(effect, `${effect} of ${name} for ${ms} ms: ${api}, delay ${delayMs} ms`, [
    () => (network.interference = { effect, delayMs, apiKeys, onRequest: () => count(effect) }),
    () => delay(ms),
    () => (network.interference = undefined),
  ])
}

function brokerRestart({ fixture, random }: ClientFaultTargets): Fault {
  const broker = fixture.cluster.node(pick([2, 3], random))
  const end = pick(['kill', 'stop'] as const, random)
  const steps = [() => broker[end](), () => broker.start()]
  return fault('broker restart', `broker ${broker.id} restarts after a ${end}`, steps)
}

/** Moves the leaders of all mirrors, or those of the link state and of Kafka's coordinators. */
function leaderChange({ fixture: { here }, random }: ClientFaultTargets): Fault {
  const topics = random() < 0.6 ? TOPICS : INTERNAL_TOPICS
  const move = async (topic: string) => {
    const moved = (await here.describe(topic)).partitions.map(({ partition, leader, replicas }) => {
      const next = replicas.indexOf(leader) + 1
      return [`${topic}-${partition}`, [...replicas.slice(next), ...replicas.slice(0, next)]]
    })
    await here.call('admin-cluster', { op: 'reassign', partitions: Object.fromEntries(moved) })
    // A broker that has just restarted cannot lead until it is in sync.
    await here.electLeaders(topic, 'preferred')
  }
  const moveAll = () => Promise.all(topics.map(topic => eventually(() => move(topic), { intervalMs: 500 })))
  return fault('leader change', `the leaders of ${topics.join(', ')} change`, [moveAll])
}

function expiry({ load, random }: ClientFaultTargets): Fault {
  const topic = pick(['plain', 'transactions'] as const, random)
  const ms = 1000 + integerBelow(2000, random)
  const steps = [() => load.expireProducers(topic, ms), () => delay(ms)]
  return fault('expired producer', `the producer state of ${topic} expires during a pause of ${ms} ms`, steps)
}

function foreignWrite({ foreignWriter, random }: ClientFaultTargets): Fault {
  const partition = integerBelow(PARTITIONS, random)
  const remedy = pick(['mirror again', 'delete records'] as const, random)
  const steps = [() => foreignWriter.write(partition, remedy)]
  return fault('foreign write', `a super user writes to partition ${partition}; the remedy will be: ${remedy}`, steps)
}
