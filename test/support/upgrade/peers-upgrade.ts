/**
 * Upgrades both standalone sides of a bidirectional link that forwards. The older release has promoted one topic,
 * failed over and restored another with an exported tail, and still mirrors a third.
 */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { repositoryRoot } from '../cache.ts'
import { runTool } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import { writeRaw } from '../forwarding/raw-write.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { RestClient } from '../rest-client.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { batchesOnDisk, createTopic, fill, type Peer, valuesOf } from '../scenarios/peers-fixture.ts'
import { verifyMirrors } from '../scenarios/verification.ts'
import { startUpgraded } from './previous-release.ts'

const TOPICS = ['active', 'promoted', 'restored']
const CONFIGS = { 'metadata.max.age.ms': '1000', 'mirror.produce.forwarding.enable': 'true' }
/** Sequence numbers of one idempotent producer. Kafka recognizes a retry of the last five. */
const SENT = [0, 1, 2, 3, 4, 5, 6]
const RETRIED = SENT.slice(-5)

export async function assertPeersUpgrade(opened: Opened, root: string): Promise<void> {
  const properties = { 'rest.users': await writeUsersFile(opened, root), 'rest.allow.anonymous': 'true' }
  const nodes = await opened.all<[LockstepNode, LockstepNode]>([
    LockstepNode.start({ root }),
    LockstepNode.start({ root, properties }),
  ])
  const [east, west] = [await peerOf(nodes[0], nodes[1]), await peerOf(nodes[1], nodes[0])]
  for (const topic of TOPICS) {
    await createTopic(east, topic, 2)
    await west.link.mirror(topic)
    for (const sequence of SENT) await send(west, topic, sequence)
  }
  await west.link.must('promote', ['promoted'])
  await west.link.waitForStatus('promoted', 'STOPPED')
  await west.link.failOver(['restored'])
  const tails = await exportTails(east, 'restored')
  const readTails = async (version: string): Promise<unknown[]> =>
    JSON.parse(await runCommand(version, ['tail', 'read', '-o', 'json', ...tails]))
  const exported = await readTails(root)
  ok(exported.length > 0)
  ok(
    (await batchesOnDisk(west, 'promoted', 0)).some(({ records }) => records === 0),
    'the topic has empty batches',
  )

  // Each side follows the other one across the two versions.
  await west.node.kill()
  await startUpgraded(west.node)
  await assertRetriesRecognized(west, 'active', { withOffsets: true })
  for (const topic of ['promoted', 'restored']) await assertRetriesRecognized(west, topic, { withOffsets: false })
  await assertContinues(west, 'restored')
  await assertCopy(east, west, 'restored')
  await east.node.kill()
  await startUpgraded(east.node)

  await eventually(() => west.link.must('promote', ['active']))
  await west.link.waitForStatus('active', 'STOPPED')
  await assertRetriesRecognized(west, 'active', { withOffsets: true })
  await assertContinues(west, 'active')

  // This version copies the empty batches back to the old source, and makes that copy writable.
  await assertContinues(west, 'promoted')
  await eventually(async () => strictEqual((await east.link.restore('promoted'))?.error_message, null))
  await assertCopy(east, west, 'promoted')
  await eventually(() => east.link.must('reverse-and-start-mirror', ['promoted']))
  await west.link.waitForStatus('promoted', 'ACTIVE')
  await send(west, 'promoted', SENT.length + 1)
  await assertCopy(west, east, 'promoted')
  deepStrictEqual(await valuesOf(east, 'promoted'), [...SENT, SENT.length, SENT.length + 1].map(String))

  deepStrictEqual(await readTails(repositoryRoot), exported)
  const asUser = (password: string) => new RestClient(west.node.rest.origin, west.node.clusterId, `alice:${password}`)
  await asUser('s3cret').call('GET', '/links')
  await rejects(asUser('wrong').call('GET', '/links'), /401/)
}

async function peerOf(node: LockstepNode, { bootstrap, clusterId }: LockstepNode): Promise<Peer> {
  return { node, link: await MirrorLink.createSide(node, 'twin', { bootstrap, clusterId, configs: CONFIGS }) }
}

async function runCommand(root: string, args: readonly string[], input = ''): Promise<string> {
  const entry = join(root, 'src/bin/lockstep.ts')
  const { status, stdout, stderr } = await runTool(process.execPath, [entry, ...args], { input })
  strictEqual(status, 0, stderr)
  return stdout
}

async function writeUsersFile(opened: Opened, root: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-users-'))
  await opened.add(Promise.resolve({ close: () => rm(folder, { recursive: true }) }))
  const file = join(folder, 'users')
  await writeFile(file, await runCommand(root, ['user', 'hash', 'alice'], 's3cret\n'))
  return file
}

/** Gives the old source a divergent tail, restores it, and returns the exported files. */
async function exportTails(old: Peer, topic: string): Promise<string[]> {
  await fill(old, topic, 'stranded')
  const restore = () => old.link.restore(topic, { export_divergent: true })
  await eventually(async () => strictEqual((await restore())?.error_message, null))
  await old.link.waitForStatus(topic, 'ACTIVE')
  const [entry] = await old.link.history(topic)
  return /exported to (.*)$/.exec(entry?.reason ?? '')?.[1]?.split(', ') ?? []
}

/** Returns the acknowledged offset. */
const send = ({ node }: Peer, topic: string, sequence: number): Promise<number> =>
  eventually(async () => {
    const { error, offset, message } = await writeRaw(node, topic, { sequence })
    strictEqual(error, 'NONE', `${topic}, sequence ${sequence}: ${error} ${message}`)
    return offset
  })

/** A topic that the older release promoted acknowledges a retry with the offset of an empty batch. */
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

async function assertCopy(mirror: Peer, source: Peer, topic: string): Promise<void> {
  await mirror.link.waitForStatus(topic, 'ACTIVE')
  await eventually(async () =>
    deepStrictEqual(await batchesOnDisk(mirror, topic, 0), await batchesOnDisk(source, topic, 0)),
  )
  strictEqual((await verifyMirrors(mirror.node, 'twin', [topic])).outcome, 'EQUAL')
}
