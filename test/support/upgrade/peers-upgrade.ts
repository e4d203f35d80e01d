/**
 * Upgrades both standalone sides of a bidirectional link that forwards. The older release has promoted one topic,
 * failed over and restored another with an exported tail, and still mirrors a third.
 */

import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import { writeRaw } from '../forwarding/raw-write.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { batchesOnDisk, createTopic, type Peer, valuesOf } from '../scenarios/peers-fixture.ts'
import { verifyMirrors } from '../scenarios/verification.ts'
import { isRolling, type Release, startUpgraded } from './previous-release.ts'
import { promoteAtOnce } from './promote-at-once.ts'
import { exportTails } from './stored-files.ts'

const TOPICS = ['active', 'promoted', 'restored']
const CONFIGS = { 'metadata.max.age.ms': '1000', 'mirror.produce.forwarding.enable': 'true' }
/** Sequence numbers of one idempotent producer. Kafka recognizes a retry of the last five. */
const SENT = [0, 1, 2, 3, 4, 5, 6]
const RETRIED = SENT.slice(-5)

export async function assertPeersUpgrade(opened: Opened, root: string, release: Release): Promise<void> {
  const nodes = await opened.all<[LockstepNode, LockstepNode]>([
    LockstepNode.start({ root }),
    LockstepNode.start({ root }),
  ])
  const [east, west] = [await peerOf(nodes[0], nodes[1]), await peerOf(nodes[1], nodes[0])]
  for (const topic of TOPICS) {
    await createTopic(east, topic, 2)
    await west.link.mirror(topic)
    for (const sequence of SENT) await send(west, topic, sequence)
  }
  await promoteAtOnce(west.link, ['promoted'])
  await west.link.waitForStatus('promoted', 'STOPPED')
  await west.link.failOver(['restored'])
  await exportTails(east, 'restored')
  const hasEmptyBatches = (await batchesOnDisk(west, 'promoted', 0)).some(({ records }) => records === 0)
  strictEqual(hasEmptyBatches, release === '0.3.0')

  const upgradeEast = () => east.node.kill().then(() => startUpgraded(east.node))
  // In a rolling upgrade, each side follows the other one across the two versions.
  await west.node.kill()
  if (!isRolling(release)) await upgradeEast()
  await startUpgraded(west.node)
  await assertRetriesRecognized(west, 'active', { withOffsets: true })
  for (const topic of ['promoted', 'restored'])
    await assertRetriesRecognized(west, topic, { withOffsets: !hasEmptyBatches })
  await assertContinues(west, 'restored')
  await assertCopy(east, west, 'restored')
  if (isRolling(release)) await upgradeEast()

  await eventually(() => promoteAtOnce(west.link, ['active']))
  await west.link.waitForStatus('active', 'STOPPED')
  await assertRetriesRecognized(west, 'active', { withOffsets: true })
  await assertContinues(west, 'active')

  // This version copies any empty batches back to the old source, and makes that copy writable.
  await assertContinues(west, 'promoted')
  await eventually(async () => strictEqual((await east.link.restore('promoted'))?.error_message, null))
  await assertCopy(east, west, 'promoted')
  await eventually(() => east.link.must('reverse-and-start-mirror', ['promoted']))
  await west.link.waitForStatus('promoted', 'ACTIVE')
  await send(west, 'promoted', SENT.length + 1)
  await assertCopy(west, east, 'promoted')
  deepStrictEqual(await valuesOf(east, 'promoted'), [...SENT, SENT.length, SENT.length + 1].map(String))
}

/** The node's side of the link to the other node. */
export async function peerOf(
  node: LockstepNode,
  { bootstrap, clusterId }: LockstepNode,
  configs: Readonly<Record<string, string>> = CONFIGS,
): Promise<Peer> {
  return { node, link: await MirrorLink.createSide(node, 'twin', { bootstrap, clusterId, configs }) }
}

/** Returns the acknowledged offset. */
const send = ({ node }: Peer, topic: string, sequence: number): Promise<number> =>
  eventually(async () => {
    const { error, offset, message } = await writeRaw(node, topic, { sequence })
    strictEqual(error, 'NONE', `${topic}, sequence ${sequence}: ${error} ${message}`)
    return offset
  })

/** A topic that 0.3.0 promoted acknowledges a retry with the offset of an empty batch. */
async function assertRetriesRecognized(peer: Peer, topic: string, of: { withOffsets: boolean }): Promise<void> {
  const offsets: number[] = []
  for (const sequence of RETRIED) offsets.push(await send(peer, topic, sequence))
  if (of.withOffsets) deepStrictEqual(offsets, RETRIED)
  deepStrictEqual(await valuesOf(peer, topic), SENT.map(String))
}

async function assertContinues(peer: Peer, topic: string): Promise<void> {
  await send(peer, topic, SENT.length)
  deepStrictEqual(await valuesOf(peer, topic), [...SENT, SENT.length].map(String))
}

export async function assertCopy(mirror: Peer, source: Peer, topic: string): Promise<void> {
  await mirror.link.waitForStatus(topic, 'ACTIVE')
  await eventually(async () =>
    deepStrictEqual(await batchesOnDisk(mirror, topic, 0), await batchesOnDisk(source, topic, 0)),
  )
  strictEqual((await verifyMirrors(mirror.node, 'twin', [topic])).outcome, 'EQUAL')
}
