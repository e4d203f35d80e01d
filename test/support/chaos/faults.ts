// The faults of the chaos suite, and their choice from a seed.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../../src/core/async/random.ts'
import { eventually } from '../eventually.ts'
import type { KafkaNode } from '../kafka/node.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'
import type { JoinedFixture } from '../scenarios/joined-fixture.ts'
import type { ChaosNode } from './chaos-node.ts'
import { logDamage } from './log-damage.ts'

export interface Fault {
  readonly kind: string
  readonly text: string
  /** Resolves when the fault is over. */
  readonly inject: () => Promise<void>
}

export interface FaultTargets {
  readonly fixture: JoinedFixture
  readonly nodes: readonly ChaosNode[]
  /** Partition directories that every node has. */
  readonly partitions: readonly string[]
  /** The longest fault. It should exceed a broker session. */
  readonly durationMsMax: number
  readonly random: Random
}

type Process = Pick<KafkaNode, 'kill' | 'stop' | 'start' | 'freeze' | 'thaw'>

/**
 * One to three overlapping faults of different processes. At most one damages a disk: with `min.insync.replicas=2`,
 * two damaged disks may hold the only copies of a committed record.
 */
export function nextFaults(targets: FaultTargets): Fault[] {
  const { fixture, nodes, random } = targets
  const first = pick(nodes, random)
  const second = pick(
    nodes.filter(node => node !== first),
    random,
  )
  const faults = [random() < 0.6 ? diskDamage(first, targets) : nodeFault(first, targets)]
  if (random() < 0.85) faults.push(nodeFault(second, targets))
  if (random() < 0.6) {
    const kafka = pick([...fixture.cluster.nodes, ...fixture.source.nodes], random)
    const role = kafka.isBroker ? 'broker' : 'controller'
    const name = fixture.source.nodes.includes(kafka) ? 'the source' : `${role} ${kafka.id}`
    // A JVM takes long to start, so Kafka is frozen more often than it is restarted.
    faults.push((random() < 0.3 ? processFault : freeze)(name, kafka, targets))
  }
  return staggered(faults, random)
}

/** Lets each fault begin at another time within a second. */
export function staggered(faults: readonly Fault[], random: Random): Fault[] {
  return faults.map(fault => {
    const afterMs = integerBelow(1000, random)
    return { ...fault, inject: () => delay(afterMs).then(fault.inject) }
  })
}

/** Logs the faults and adds their kinds to those of the run. Resolves when all of them are over. */
export function injectAll(faults: readonly Fault[], kinds: string[]): Promise<unknown> {
  for (const { kind, text } of faults) console.log(`${new Date().toISOString()} fault ${kinds.push(kind)}: ${text}`)
  return Promise.all(faults.map(({ inject }) => inject()))
}

export function countsOf(kinds: readonly string[]): string {
  const groups = Map.groupBy(kinds, kind => kind)
  return Array.from(groups, ([kind, { length }]) => `${kind}: ${length}`).join(', ')
}

export function fault(kind: string, text: string, steps: readonly (() => unknown)[]): Fault {
  const inject = async (): Promise<void> => {
    for (const step of steps) await step()
  }
  return { kind, text, inject }
}

function freeze(name: string, process: Process, { durationMsMax, random }: FaultTargets): Fault {
  const ms = integerBelow(durationMsMax, random)
  return fault('freeze', `${name} is frozen for ${ms} ms`, [
    () => process.freeze(),
    () => delay(ms),
    () => process.thaw(),
  ])
}

function processFault(name: string, process: Process, targets: FaultTargets): Fault {
  const { durationMsMax, random } = targets
  const ms = integerBelow(durationMsMax, random)
  const start = () => process.start()
  const choices = [
    fault('fast restart', `${name} is killed and started at once`, [() => process.kill(), start]),
    fault('crash', `${name} is killed and down for ${ms} ms`, [() => process.kill(), () => delay(ms), start]),
    fault('clean restart', `${name} is stopped and started`, [() => process.stop(), start]),
    freeze(name, process, targets),
  ]
  return pick(choices, random)
}

function nodeFault(node: ChaosNode, targets: FaultTargets): Fault {
  const { durationMsMax, random } = targets
  const name = `node ${node.id}`
  const choice = random()
  if (choice < 0.4) return processFault(name, node.process, targets)
  const ms = 1000 + integerBelow(durationMsMax - 1000, random)
  if (choice < 0.65) {
    const steps = [() => node.fillDisk(), () => delay(ms), () => node.freeDisk()]
    return fault('full disk', `${name} has a full disk for ${ms} ms`, steps)
  }
  const [peers, addresses] = pick(Object.entries(peerGroups(targets)), random)
  const steps = [() => node.partitionFrom(addresses), () => delay(ms), () => node.partitionFrom([])]
  return fault('partition', `${name} is partitioned from ${peers} for ${ms} ms`, steps)
}

function peerGroups({ fixture, nodes }: FaultTargets): Record<string, string[]> {
  const controllers = fixture.cluster.controllerAddresses.split(',')
  const replicas = [...fixture.cluster.bootstrap.split(','), ...nodes.map(({ process }) => process.bootstrap)]
  const rest = nodes.map(({ process }) => process.rest.origin)
  return {
    'the controller': controllers,
    'the other replicas': replicas,
    'the source': [fixture.source.bootstrap],
    'its whole cluster': [...controllers, ...replicas, ...rest],
  }
}

function diskDamage(node: ChaosNode, { partitions, random }: FaultTargets): Fault {
  const { process } = node
  const hit = [...new Set([pick(partitions, random), pick(partitions, random)])]
  const [kind, damageLog] = pick(Object.entries(logDamage), random)
  const damageLogs = async (): Promise<void> => {
    await node.takeSnapshot()
    for (const directory of hit.map(name => join(process.dataDirectory, name)))
      if (existsSync(directory)) await damageLog(directory)
  }
  const ofVolume = [
    { text: 'an empty volume', apply: () => node.emptyVolume() },
    { text: 'an older snapshot of its volume', apply: () => node.restoreSnapshot() },
  ]
  const damage = random() < 0.35 ? pick(ofVolume, random) : { text: `${kind} in ${hit.join(', ')}`, apply: damageLogs }
  const end = random() < 0.8 ? 'kill' : 'stop'
  const steps = [() => process[end](), damage.apply, () => process.start()]
  return fault('disk damage', `node ${node.id} restarts after a ${end} with ${damage.text}`, steps)
}

/** Takes a crash-consistent snapshot of a running node. */
export async function snapshotWhileFrozen(node: ChaosNode): Promise<void> {
  node.process.freeze()
  // A system call that is in flight may still rename a file.
  await eventually(() => node.takeSnapshot()).finally(() => node.process.thaw())
}
