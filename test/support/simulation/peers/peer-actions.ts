// What happens between the two sides at random: operators change roles, clients write and read, links go and come back,
// processes die, disks and the network misbehave.

import type { MirrorAction } from '../../../../src/core/vocabulary/mirror-actions.ts'
import { textsOf } from '../../../../src/core/vocabulary/warnings.ts'
import { soundDisk } from '../simulated-process.ts'
import type { PeersRun } from './peers-run.ts'
import type { SimulatedPeer } from './simulated-peer.ts'

const actions: readonly (readonly [MirrorAction, number])[] = [
  ['reverse-and-start-mirror', 6],
  ['reverse-and-pause-mirror', 1],
  ['failover', 3],
  ['truncate-and-restore', 4],
  ['promote', 1],
  ['pause', 1],
  ['resume', 2],
]

/** Writes after which a crash tells most. */
const durable = ['append state', 'append status', 'truncate', 'take over', 'hand over', 'commit group offsets', 'flush']

/** One random action; what takes time goes on beside those that follow. */
export function actAtRandom(run: PeersRun): void {
  const { fixture, clients } = run
  const side = fixture.sides[fixture.below(2)] ?? fixture.east
  const topic = fixture.pick(fixture.topics) ?? ''
  const chance = fixture.random()
  if (chance < 0.3) clients.produce(side, topic, { transactional: fixture.random() < 0.15 })
  else if (chance < 0.35) clients.endTransactions()
  else if (chance < 0.42) readAtRandom(run)
  else if (chance < 0.46) logsAtRandom(run, side, topic)
  else if (chance < 0.63) send(run, { side, action: drawn(run), topics: somebodys(run, topic) })
  else if (chance < 0.65) changeOfMind(run, topic)
  else if (chance < 0.67) requestOnBoth(run, topic)
  else if (chance < 0.672) deleteLink(run, side)
  else if (chance < 0.7) relink(run)
  else faultAtRandom(run, side, chance)
}

/** `chance` is between 0.7 and 1. */
export function faultAtRandom(run: PeersRun, side: SimulatedPeer, chance: number): void {
  if (chance < 0.78) crash(run, side)
  else if (chance < 0.87) restart(run)
  else if (chance < 0.94) cut(run, side)
  else misbehave(run, side)
}

function readAtRandom({ fixture, groups }: PeersRun): void {
  if (fixture.random() < 0.3) groups.move()
  groups.consume()
}

function logsAtRandom({ fixture, clients }: PeersRun, side: SimulatedPeer, topic: string): void {
  const chance = fixture.random()
  if (chance < 0.4) clients.compact(side, topic)
  else if (chance < 0.8) clients.retain(side, topic)
  else clients.grow(side, topic)
}

/** Both sides are well, and talk. Those that were dead start. */
export function heal({ fixture }: PeersRun): void {
  fixture.note('everything heals')
  for (const side of fixture.sides) {
    side.isCutOff = false
    Object.assign(side.faults, soundDisk)
    // A crash that was planned and has not come yet does not come any more.
    if (side.isDead || side.cluster.process.isDoomed) side.start()
  }
}

export interface ActionRequest {
  readonly side: SimulatedPeer
  readonly action: MirrorAction
  readonly topics: readonly string[]
  /** The operator gives up the side that has taken over last on purpose. */
  readonly isDeliberate?: boolean
}

/** An operator asks a side; the answer is noted when it comes. */
export function send(
  run: PeersRun,
  { side, action, topics, isDeliberate }: ActionRequest,
): Promise<string | undefined> {
  const { fixture } = run
  if (side.isDead) return Promise.resolve('dead')
  const together = topics.length > 1 && action !== 'truncate-and-restore' && fixture.random() < 0.7
  fixture.note(`${side.name} is asked: ${action} ${topics}${together ? ' together' : ''}`)
  run.divergences.recordRequest(side, action, topics)
  const isRestore = action === 'truncate-and-restore'
  const options = {
    selection: { names: topics },
    validateOnly: false,
    together,
    ...(action === 'promote' && { accept: ['SOURCE_WRITES'] }),
    ...(isRestore
      ? { accept: (isDeliberate ?? fixture.random() < 0.7) ? ['PRIMARY_RESTORED'] : [], paused: fixture.random() < 0.2 }
      : {}),
  }
  return side.cluster.engine.alterMirrors('twin', action, options).then(
    rows => {
      for (const { mirrorTopicName, errorMessage, warnings } of rows)
        fixture.note(
          `${side.name} answers ${action} ${mirrorTopicName}: ${errorMessage ?? ''}${textsOf(warnings).join(' ')}`,
        )
      return rows.map(({ errorMessage }) => errorMessage ?? '').find(message => message !== '') ?? ''
    },
    (error: unknown) => {
      fixture.note(`${side.name} fails at ${action}: ${error instanceof Error ? error.message : error}`)
      return 'failed'
    },
  )
}

/** One topic, or all of them. */
const somebodys = ({ fixture }: PeersRun, topic: string): readonly string[] =>
  fixture.random() < 0.3 ? fixture.topics : [topic]

/** A reverse, and a failover of either side while it is under way. */
function changeOfMind(run: PeersRun, topic: string): void {
  const { fixture } = run
  const mirror = fixture.sides.find(side => side.status(topic) === 'ACTIVE')
  if (!mirror) return
  send(run, { side: mirror, action: 'reverse-and-start-mirror', topics: [topic] })
  const side = fixture.random() < 0.7 ? mirror : fixture.other(mirror)
  fixture.clock.after(fixture.below(4000), () => void send(run, { side, action: 'failover', topics: [topic] }))
}

/** Two operators who do not know of each other. */
function requestOnBoth(run: PeersRun, topic: string): void {
  const action = run.fixture.random() < 0.7 ? 'truncate-and-restore' : 'failover'
  for (const side of run.fixture.sides) send(run, { side, action, topics: [topic] })
}

function drawn({ fixture }: PeersRun): MirrorAction {
  const all = actions.reduce((sum, [, weight]) => sum + weight, 0)
  let left = fixture.below(all)
  for (const [action, weight] of actions) {
    left -= weight
    if (left < 0) return action
  }
  return 'resume'
}

/** With everything that it mirrors failed over, and what it has recorded forgotten. */
function deleteLink({ fixture, divergences }: PeersRun, side: SimulatedPeer): void {
  if (!side.isLinked) return
  fixture.note(`the link is deleted at ${side.name}`)
  fixture.deletedLinks++
  divergences.recordRequest(side, 'delete link')
  side.cluster.engine.deleteLink('twin', { force: true, validateOnly: false }).then(
    () => fixture.note(`${side.name} has deleted its link`),
    (error: unknown) => fixture.note(`${side.name} does not delete its link: ${error}`),
  )
}

/** Links that were deleted are created anew; resolves when that is answered. */
export async function relink({ fixture }: PeersRun): Promise<void> {
  for (const side of fixture.sides) {
    if (side.isDead || side.isLinked) continue
    fixture.note(`${side.name} is linked again`)
    await side.cluster.link('twin', fixture.linkConfigs()).then(
      () => fixture.note(`${side.name} has its link`),
      (error: unknown) => fixture.note(`${side.name} has no link: ${error instanceof Error ? error.message : error}`),
    )
  }
}

/** At once, at one of its next effects, or at its next durable write; before or after it has happened. */
function crash({ fixture }: PeersRun, side: SimulatedPeer): void {
  if (side.isDead) return
  const { process } = side.cluster
  const when = fixture.random() < 0.5 ? 'before' : 'after'
  if (fixture.random() < 0.4) {
    const name = fixture.pick(durable) ?? ''
    fixture.note(`${side.name} dies ${when} the next '${name}'`)
    process.planCrashAt(name, when)
    return
  }
  const at = fixture.below(25)
  fixture.note(`${side.name} dies at effect ${at} from now`)
  if (at === 0) process.kill()
  else process.planCrash({ at, side: when })
}

function restart({ fixture }: PeersRun): void {
  for (const side of fixture.sides)
    if (side.isDead) {
      fixture.note(`${side.name} starts again`)
      side.start()
    }
}

/** The network between the sides, in one direction or both; or it is whole again. */
function cut({ fixture }: PeersRun, side: SimulatedPeer): void {
  const isCut = fixture.sides.some(({ isCutOff }) => isCutOff)
  const both = fixture.random() < 0.6
  for (const each of fixture.sides) each.isCutOff = !isCut && (both || each === side)
  fixture.note(
    isCut ? 'the network is whole again' : `the network is cut ${both ? 'in both directions' : `for ${side.name}`}`,
  )
}

function misbehave({ fixture }: PeersRun, side: SimulatedPeer): void {
  const isSound = side.faults.failureRate === 0
  const faults = { failureRate: 0.08, lostResponseRate: 0.04, latencyMsMax: 400 }
  Object.assign(side.faults, isSound ? faults : soundDisk)
  fixture.note(`the disk of ${side.name} is ${isSound ? 'bad' : 'sound'}`)
}
