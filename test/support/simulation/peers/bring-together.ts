// What an operator does who finds the two sides in whatever state after an outage, until every topic has one writer and
// a mirror that is the same. Throws where that does not lead there.

import { deepEqual } from 'node:assert/strict'
import type { MirrorAction } from '../../../../src/core/vocabulary/mirror-actions.ts'
import { mirrorRequest } from '../../../../src/link/fakes/engine-fixture.ts'
import { relink, send } from './peer-actions.ts'
import { isRepair, keyOf } from './peer-clients.ts'
import { placeOf } from './peers-fixture.ts'
import type { PeersRun } from './peers-run.ts'
import type { SimulatedPeer } from './simulated-peer.ts'

/** An operator tries so often. */
const attemptsMax = 10

/** Refusals after which the documentation says: delete the topic, and mirror it anew. */
const nothingCommon = /the last common offset of partition|matches on both clusters|the local log starts at offset/

export async function bringTogether(run: PeersRun): Promise<void> {
  const { fixture } = run
  const refusals: string[] = []
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    await fixture.until(relink(run))
    const apart = fixture.topics.filter(topic => !isTogether(run, topic))
    if (apart.length === 0) return
    for (const topic of apart) {
      const move = moveOf(run, topic)
      const response = await fixture.until(send(run, { ...move, topics: [topic], isDeliberate: true }))
      if (response) refusals.push(`${move.side.name} ${move.action} ${topic}: ${response}`)
      await react(run, { ...move, topic, response: response ?? '' })
    }
    await fixture.step(30_000, () => run.check())
  }
  const reported = fixture.topics.filter(topic => !isTogether(run, topic)).map(topic => summaryOf(run, topic))
  throw new Error(`there is no way to one writer and its mirror (${reported.join('; ')}): ${refusals.join('; ')}`)
}

const summaryOf = ({ fixture }: PeersRun, topic: string): string => {
  const sides = fixture.sides.map(side => {
    const ends = side.logs(topic).map(log => log.logEndOffset)
    return `${side.name} ${side.status(topic)}${side.isWritable(topic) ? ' writable' : ''} to ${ends}`
  })
  return `${topic}: ${sides.join(', ')}`
}

interface Move {
  readonly side: SimulatedPeer
  readonly action: MirrorAction
}

function moveOf({ fixture }: PeersRun, topic: string): Move {
  const { east, west, sides } = fixture
  const [writer, second] = sides.filter(side => side.isWritable(topic))
  const statusOf = (side: SimulatedPeer) => side.status(topic) ?? ''
  if (!writer) {
    // Nobody may write: whoever was the mirror takes over, or the source stays what it was.
    const failing = [west, east].find(side => !['', 'STOPPED'].includes(statusOf(side))) ?? west
    return { side: failing, action: 'failover' }
  }
  const loser = second ? (fixture.seed % 2 === 0 ? east : west) : fixture.other(writer)
  if (!second && ['PAUSED', 'PENDING_SYNCHRONIZE'].includes(statusOf(loser))) return { side: loser, action: 'resume' }
  if (['FAILED', 'PENDING_STOPPED'].includes(statusOf(loser))) return { side: loser, action: 'failover' }
  return { side: loser, action: 'truncate-and-restore' }
}

/** What the refusals and the documentation tell him to do. */
async function react(
  { fixture, clients }: PeersRun,
  { side, topic, response }: Move & { readonly topic: string; readonly response: string },
): Promise<void> {
  const other = fixture.other(side)
  const [, partitions] = /it has (\d+) partitions, but the remote topic has/.exec(response) ?? []
  if (partitions !== undefined) clients.grow(other, topic, Number(partitions))
  const isStranger = nothingCommon.test(response) || (other.isWritable(topic) && side.logs(topic).length === 0)
  if (!isStranger) return
  clients.deleteTopic(side, topic)
  await fixture.step(2000)
  const reported = await fixture.until(
    side.cluster.engine.createMirror('twin', mirrorRequest(topic)).then(
      () => 'it is mirrored anew',
      (error: unknown) => (error instanceof Error ? error.message : String(error)),
    ),
  )
  fixture.note(`${side.name} creates ${topic}: ${reported}`)
}

/** One writes, the other follows, and has the same, but for what was compacted. */
function isTogether({ fixture, clients }: PeersRun, topic: string): boolean {
  const [writer, second] = fixture.sides.filter(side => side.isWritable(topic))
  if (!writer || second || fixture.other(writer).status(topic) !== 'ACTIVE') return false
  const contents = ({ logs }: { logs: ReturnType<SimulatedPeer['logs']> }) =>
    logs.map(({ batches }, partition) =>
      batches
        .filter(({ header }) => !clients.deleted.has(keyOf(header.producerId, placeOf(topic, partition))))
        .filter(batch => !isRepair(batch))
        .map(({ header }) => `${header.baseOffset}:${header.crc}`),
    )
  try {
    const [ours, theirs] = fixture.sides.map(side => contents({ logs: side.logs(topic) }))
    deepEqual(ours, theirs)
    return true
  } catch {
    return false
  }
}
