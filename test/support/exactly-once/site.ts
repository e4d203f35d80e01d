/** Starts the clusters of one wave: a source behind a lagging line, a standalone node, and a cluster with two nodes. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Random } from '../../../src/core/async/random.ts'
import { freePorts } from '../free-port.ts'
import { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import { type Opened, settled } from '../opened.ts'
import { type LaggingLine, startLaggingLine } from '../recovery/lagging-line.ts'
import { kafkaSide } from '../scenarios/both-modes.ts'
import { startSourceBehind } from '../scenarios/distant-source.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { SkewedOffsets } from './skewed-offsets.ts'

export const MODES = ['standalone', 'joined'] as const
export type Mode = (typeof MODES)[number]

export interface Destination {
  readonly mode: Mode
  readonly nodes: readonly [LockstepNode, ...LockstepNode[]]
  readonly side: TopicSide
}

export interface Source {
  readonly line: LaggingLine
  readonly skew: SkewedOffsets
  /** The address of the line. */
  readonly bootstrap: string
  /** Its driver runs the applications. */
  readonly side: TopicSide
  /** Sends SIGKILL to the broker, and then to the applications. */
  readonly kill: () => Promise<void>
}

/** On two cores, a broker's many threads would starve the single thread of a node. */
export const FEW_THREADS = { 'num.io.threads': '2', 'num.network.threads': '1' }

export async function startSource(opened: Opened, random: Random, starting = startDriver(opened)): Promise<Source> {
  const [near = 0, port = 0] = await freePorts(2)
  const skew = await opened.add(Promise.resolve(new SkewedOffsets(port, random)))
  const line = await opened.add(startLaggingLine(near, port, skew.amend))
  const [driver, { bootstrap, cluster }] = await settled([
    starting,
    startSourceBehind(opened, { port, bootstrap: `127.0.0.1:${near}` }, { properties: FEW_THREADS }),
  ])
  const kill = async (): Promise<void> => {
    await cluster.node(1).kill()
    await driver.close()
  }
  return { line, skew, bootstrap, side: kafkaSide(driver, cluster), kill }
}

export async function startDestinations(
  opened: Opened,
  { tailBytes, losesNode }: { readonly tailBytes: number | undefined; readonly losesNode: boolean },
): Promise<readonly Destination[]> {
  const properties = {
    'offsets.topic.num.partitions': '4',
    'transaction.state.log.num.partitions': '4',
    'group.initial.rebalance.delay.ms': '0',
  }
  // A busy machine must not end the session of a node that is meant to stay.
  const session = { 'broker.session.timeout.ms': losesNode ? '15000' : '60000' }
  const ofNodes = {
    'lockstep.secret.key.file': await writeSecretKey(opened),
    ...(tailBytes !== undefined && { 'lockstep.log.local.max.bytes': String(tailBytes) }),
  }
  const [driver, standalone, cluster] = await settled([
    startDriver(opened),
    opened.add(LockstepNode.start({ properties })),
    opened.add(KafkaCluster.start({ version: '4.3.1', properties: { ...FEW_THREADS, ...session } })),
  ])
  const join = (nodeId: number) => startJoinedNode(cluster, { nodeId, properties: ofNodes })
  const joined = await opened.all<[LockstepNode, LockstepNode]>([join(1001), join(1002)])
  return [
    { mode: 'standalone', nodes: [standalone], side: new TopicSide(driver, standalone) },
    { mode: 'joined', nodes: joined, side: kafkaSide(driver, cluster) },
  ]
}

/** `commands` is the folder with the Java sources of the applications. */
export async function startDriver(
  opened: Opened,
  commands = fileURLToPath(new URL('.', import.meta.url)),
): Promise<JavaDriver> {
  const state = await mkdtemp(join(tmpdir(), 'lockstep-streams-'))
  await opened.add(Promise.resolve({ close: () => rm(state, { recursive: true, force: true }) }))
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1', commands }))
  await driver.call('set-property', { name: 'bank.state', value: state })
  return driver
}
