/**
 * What may happen in one step of the simulation: at the source and to our node. Chosen at random, with what operators
 * ask for and what syncs follow.
 */
import { type Action, needing } from './action.ts'
import { openTransactionsOf } from './consumer-view.ts'
import { cutoverActions } from './cutovers.ts'
import type { SimulationFixture } from './fixture.ts'
import { sourceTopicNames } from './link-names.ts'
import { operatorActions } from './operator-actions.ts'
import type { Promises } from './promises.ts'
import { schemaActions } from './schemas.ts'
import { soundDisk } from './simulated-process.ts'
import type { SourceLog } from './source-log.ts'
import { syncActions } from './sync-actions.ts'
import { soundNetwork } from './world.ts'

const onSomeLog = (
  name: string,
  weight: number,
  change: (log: SourceLog, fixture: SimulationFixture, isBlocked: boolean) => string,
): Action => ({
  name,
  weight,
  act: fixture => {
    const model = fixture.random() < 0.7 ? fixture.source : fixture.east
    const topic = fixture.pick([...model.topics.values()])
    const partition = fixture.below(topic?.partitions.length ?? 1)
    const log = topic?.partitions[partition]
    if (!log) return
    fixture.note(`${name} ${topic.name}-${partition}: ${change(log, fixture, model.isBlocked(topic.name))}`)
    model.wake()
  },
})

const kinds = ['plain', 'plain', 'plain', 'idempotent', 'transactional', 'commit', 'abort'] as const

function appendSome(log: SourceLog, fixture: SimulationFixture, isBlocked: boolean): string {
  for (let count = 1 + fixture.below(5); count > 0; count--) {
    const gap = !log.compaction && fixture.random() < 0.15 ? 1 + fixture.below(30) : 0
    const kind = fixture.pick(fixture.has('transactions') ? kinds : kinds.slice(0, 4)) ?? 'plain'
    // A producer that the write block refuses aborts its transaction.
    if (isBlocked && openTransactionsOf(log.batches).length === 0) break
    log.append({ count: 1 + fixture.below(6), gap, kind: isBlocked ? 'abort' : kind, serial: fixture.batches++ })
  }
  if (fixture.random() < 0.8) log.settleHighWatermark()
  return `end ${log.logEndOffset}, high watermark ${log.highWatermark}`
}

const sourceActions: readonly Action[] = [
  onSomeLog('append', 40, appendSome),
  onSomeLog('high watermark', 8, log => {
    log.settleHighWatermark()
    return `${log.highWatermark}`
  }),
  onSomeLog('election', 6, (log, fixture) => {
    log.elect(fixture.below(10), fixture.clock.monotonicMs())
    return `epoch ${log.leaderEpoch}, high watermark ${log.highWatermark}`
  }),
  needing(
    'uncleanElections',
    onSomeLog('unclean election', 3, (log, fixture, isBlocked) => {
      // A cleaner that has relied on the lost records is not modelled.
      if (log.compaction) return 'skipped'
      const reach = Math.max(0, log.logEndOffset - log.logStartOffset)
      log.truncateTo(log.logEndOffset - fixture.below(Math.min(reach, 60) + 1))
      if (fixture.random() < 0.6) appendSome(log, fixture, isBlocked)
      return `epoch ${log.leaderEpoch} from ${log.logEndOffset}`
    }),
  ),
  needing(
    'retention',
    onSomeLog('retention', 5, (log, fixture) => {
      log.raiseLogStart(log.logStartOffset + fixture.below(log.highWatermark - log.logStartOffset + 1))
      return `log start ${log.logStartOffset}`
    }),
  ),
  {
    name: 'cleaner',
    needs: 'compaction',
    weight: 20,
    act: fixture => {
      for (const model of fixture.sources)
        for (const topic of model.topics.values()) for (const log of topic.partitions) log.clean()
      fixture.note('the cleaners run')
    },
  },
  {
    name: 'topic deleted',
    needs: 'deletedSourceTopics',
    weight: 1,
    act: fixture => {
      const name = fixture.pick(sourceTopicNames) ?? 'orders'
      if (fixture.random() < 0.7) return
      fixture.modelOfTopic(name).delete(name)
      fixture.note(`source topic ${name} deleted`)
    },
  },
  {
    name: 'topic created',
    weight: 3,
    act: fixture => {
      const name = sourceTopicNames.find(topic => !fixture.modelOfTopic(topic).topics.has(topic))
      if (name !== undefined) fixture.createSourceTopic(name)
    },
  },
  {
    name: 'topic grown',
    weight: 1,
    act: fixture => {
      const name = fixture.pick(sourceTopicNames) ?? 'orders'
      const topic = fixture.modelOfTopic(name).topics.get(name)
      if (!topic || topic.partitions.length > 2) return
      const grown = fixture.modelOfTopic(name).grow(topic.name)
      fixture.note(`source topic ${topic.name} has ${grown} partitions`)
    },
  },
  {
    name: 'outage',
    needs: 'outages',
    weight: 5,
    act: fixture => {
      const model = fixture.pick(fixture.sources) ?? fixture.source
      model.outage = model.outage ? undefined : fixture.random() < 0.5 ? 'tcp' : undefined
      fixture.note(`outage of ${model.clusterId}: ${model.outage}`)
    },
  },
  {
    name: 'access',
    needs: 'outages',
    weight: 2,
    act: fixture => {
      const name = fixture.pick(sourceTopicNames) ?? 'orders'
      const { forbidden } = fixture.modelOfTopic(name)
      if (!forbidden.delete(name) && fixture.random() < 0.3) forbidden.add(name)
    },
  },
  {
    name: 'damage',
    needs: 'outages',
    weight: 1,
    act: fixture => {
      if (fixture.random() < 0.3) fixture.source.damagedResponses = 1
    },
  },
]

const someNode = (fixture: SimulationFixture) => fixture.pick(fixture.nodes.all) ?? fixture.nodes.coordinator

export const localActions: readonly Action[] = [
  {
    name: 'kill',
    needs: 'crashes',
    weight: 5,
    act: fixture => {
      const node = someNode(fixture)
      fixture.note(`node ${node.id} is killed`)
      fixture.nodes.kill(node)
    },
  },
  {
    name: 'kill at an effect',
    needs: 'crashes',
    weight: 3,
    act: fixture => {
      const plan = { at: fixture.below(12), side: fixture.random() < 0.5 ? 'before' : 'after' } as const
      const node = someNode(fixture)
      fixture.note(`node ${node.id} is to be killed ${plan.side} effect ${plan.at}`)
      node.process.planCrash(plan)
    },
  },
  {
    name: 'take over',
    needs: 'crashes',
    weight: 2,
    act: fixture => {
      if (fixture.has('secondNode')) return
      const zombieMs = fixture.below(1000)
      fixture.note(`taken over; the process before ends in ${zombieMs} ms`)
      fixture.nodes.takeOver(zombieMs)
    },
  },
  {
    name: 'stop',
    needs: 'crashes',
    weight: 1,
    act: fixture => {
      const node = someNode(fixture)
      fixture.note(`node ${node.id} stops`)
      node.isStopping = true
      void node.engine.stop()
    },
  },
  {
    name: 'new coordinator',
    needs: 'secondNode',
    weight: 3,
    act: fixture => {
      const { id } = someNode(fixture)
      fixture.note(`node ${id} becomes the link coordinator`)
      fixture.count('coordinatorChanges')
      fixture.nodes.appoint(id)
    },
  },
  {
    name: 'new leader',
    needs: 'secondNode',
    weight: 8,
    act: fixture => {
      const { id } = someNode(fixture)
      const topic = fixture.pick([...fixture.cluster.topics.values()])
      fixture.note(`node ${id} leads ${topic?.name}`)
      for (const log of topic?.logs ?? []) fixture.nodes.elect(log, id)
    },
  },
  {
    name: 'partition between the nodes',
    needs: 'secondNode',
    weight: 4,
    act: fixture => {
      fixture.nodes.cutOff(fixture.random() < 0.4)
      fixture.note(`the nodes are cut off from each other: ${fixture.areNodesCutOff}`)
    },
  },
  {
    name: 'flush',
    weight: 15,
    act: fixture => {
      for (const topic of fixture.cluster.topics.values())
        for (const log of topic.logs) if (fixture.random() < 0.5) log.flushedOffset = log.logEndOffset
    },
  },
  {
    name: 'disk',
    needs: 'diskFaults',
    weight: 5,
    act: fixture => {
      const isBad = fixture.random() < 0.5
      const bad = { failureRate: fixture.random() * 0.3, lostResponseRate: fixture.random() * 0.2, latencyMsMax: 800 }
      Object.assign(fixture.localFaults, isBad ? bad : soundDisk)
      fixture.slow()
      fixture.note(`disk: ${isBad ? 'bad' : 'sound'}`)
    },
  },
  {
    name: 'network',
    needs: 'networkFaults',
    weight: 5,
    act: fixture => {
      const isBad = fixture.random() < 0.5
      Object.assign(
        fixture.networkFaults,
        isBad ? { lostResponseRate: fixture.random() * 0.3, latencyMsMax: 600 } : soundNetwork,
      )
      fixture.slow()
    },
  },
]

const actions = [...sourceActions, ...localActions, ...operatorActions, ...cutoverActions, ...schemaActions]

/** The machine of a node that is stopping may lose its power before it is done. Returns true if a node restarts. */
export function restartEnded({ nodes }: SimulationFixture): boolean {
  const ended = nodes.all.filter(({ isStopping, process }) => isStopping || process.killed)
  for (const node of ended) nodes.kill(node)
  return ended.length > 0
}

/** One thing of those that move data, and now and then one of those that syncs follow. */
export function actAtRandom(fixture: SimulationFixture, promises: Promises): void {
  if (restartEnded(fixture)) return
  chosen(fixture, actions).act(fixture, promises)
  if (fixture.random() < 0.4) chosen(fixture, syncActions).act(fixture, promises)
}

export function chosen(fixture: SimulationFixture, all: readonly Action[]): Action {
  const from = all.filter(({ needs }) => needs === undefined || fixture.has(needs))
  let at = fixture.random() * from.reduce((sum, { weight }) => sum + weight, 0)
  const found = from.find(({ weight }) => {
    at -= weight
    return at < 0
  })
  return found ?? (from.at(-1) as Action)
}
