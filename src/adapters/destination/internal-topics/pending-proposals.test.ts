/** Proposals of a node: repeated until the state shows what came of them, and given up in the end. */

import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { NotLinkCoordinator, type StateRecord } from '../../../link/ports/index.ts'
import { PendingProposals } from './pending-proposals.ts'
import { decodeProposal, encodeProposal, type ProposalSignatures } from './proposal-codec.ts'

const record = (key: string, value: string | null = 'v'): StateRecord => ({
  key: Buffer.from(key),
  value: value === null ? null : Buffer.from(value),
})

/** Signs with one byte, 32 times. */
const signedWith = (byte: number): ProposalSignatures => ({
  sign: () => Buffer.alloc(32, byte),
  isGenuine: (_bytes, signature) => signature.equals(Buffer.alloc(32, byte)),
})

const unblocked = () => undefined

function fixture() {
  const clock = new ManualClock()
  const sent: StateRecord[] = []
  const state = { vacancy: undefined as string | undefined, failure: undefined as Error | undefined }
  const pending = new PendingProposals({
    sender: 1002,
    signatures: signedWith(7),
    inbox: {
      async append(records) {
        if (state.failure) throw state.failure
        sent.push(...records)
      },
    },
    vacancy: () => state.vacancy,
    clock,
  })
  return { pending, clock, sent, state }
}

test('a proposal is done when all its records were replayed, whoever wrote them', async () => {
  const { pending, sent, clock } = fixture()
  const done = pending.propose([record('a'), record('b', null)], 10, unblocked)
  await clock.advance(0)
  const [{ key, value } = record('')] = sent
  strictEqual(key.toString(), '1002')
  const { sender, decidedAt, records } = decodeProposal(value, signedWith(7)) as Exclude<
    ReturnType<typeof decodeProposal>,
    'forged' | undefined
  >
  deepStrictEqual([sender, decidedAt, records.length], [1002, 10, 2])
  pending.replayed([record('a')], 11)
  pending.replayed([record('else')], 12)
  pending.replayed([record('b', null)], 13)
  await done
})

test('proposals share a request, and a request that hangs holds the later ones up for three seconds', async () => {
  const clock = new ManualClock()
  const requests: number[] = []
  const append = (records: readonly StateRecord[]) => new Promise<void>(() => requests.push(records.length))
  const options = { sender: 1002, signatures: signedWith(7), inbox: { append }, vacancy: unblocked, clock }
  const pending = new PendingProposals(options)
  const records = Array.from({ length: 100 }, (_, index) => record(`partition ${index}`))
  const done = []
  for (const each of records) {
    done.push(pending.propose([each], 0, unblocked))
    await clock.advance(10)
  }
  deepStrictEqual(requests, [1])
  await clock.advance(2000)
  deepStrictEqual(requests, [1, 99])
  pending.replayed(records, 1)
  await Promise.all(done)
})

test('it is sent again where nothing comes of it, and given up after a while with what was wrong', async () => {
  const { pending, sent, clock, state } = fixture()
  const given = rejects(pending.propose([record('a')], 0, unblocked), /is not responding/)
  for (let second = 0; second < 21; second++) await clock.advance(1000)
  await given
  strictEqual(sent.length, 7)
  state.failure = new Error('the inbox has no leader now')
  const failed = rejects(pending.propose([record('a')], 0, unblocked), /no leader now/)
  for (let second = 0; second < 21; second++) await clock.advance(1000)
  await failed
})

test('another record of one of its keys comes first: it has to be decided again', async () => {
  const { pending, clock } = fixture()
  const refused = rejects(pending.propose([record('a')], 10, unblocked), NotLinkCoordinator)
  await clock.advance(0)
  // Known when it was decided.
  pending.replayed([record('a', 'old')], 9)
  pending.replayed([record('a', 'other')], 10)
  await refused
})

test('there is nobody to propose to, or this node itself is the coordinator by now', async () => {
  const { pending, clock, state } = fixture()
  state.vacancy = 'the state topic has no leader now'
  await rejects(pending.propose([record('a')], 0, unblocked), /no leader now/)
  state.vacancy = undefined
  const ended = rejects(pending.propose([record('a')], 0, unblocked), /has become/)
  await clock.advance(0)
  pending.giveUp('this node has become the link coordinator')
  await ended
})

test('a proposal that the coordinator would refuse is not sent, and one in flight ends at once', async () => {
  const { pending, sent, clock } = fixture()
  let reason: string | undefined
  const blocker = () => reason
  const stopping = rejects(pending.propose([record('a')], 0, blocker), /is stopping/)
  const written = pending.propose([record('b')], 0, blocker)
  await clock.advance(0)
  reason = 'the mirror is stopping'
  pending.replayed([record('b'), record('mirror')], 1)
  await Promise.all([stopping, written])
  await rejects(pending.propose([record('c')], 2, blocker), /is stopping/)
  await clock.advance(0)
  strictEqual(sent.length, 2)
})

test('a settled proposal does not wait for an inbox that is not responding', async () => {
  const pending = new PendingProposals({
    sender: 1002,
    signatures: signedWith(7),
    inbox: { append: () => new Promise(() => {}) },
    vacancy: () => undefined,
    clock: new ManualClock(),
  })
  const ended = rejects(pending.propose([record('a')], 0, unblocked), /is stopping/)
  pending.giveUp('this node is stopping')
  await ended
})

test('a proposal that was changed, or signed with another key, is forged; one of another version is none', () => {
  const proposal = { sender: 1001, decidedAt: 5, records: [record('k')] }
  const bytes = encodeProposal(proposal, signedWith(1))
  deepStrictEqual(decodeProposal(bytes, signedWith(1)), proposal)
  strictEqual(decodeProposal(bytes, signedWith(2)), 'forged')
  const unsigned = Buffer.from(bytes)
  unsigned.writeInt16BE(0)
  strictEqual(decodeProposal(unsigned, signedWith(1)), undefined)
  strictEqual(decodeProposal(null, signedWith(1)), undefined)
  strictEqual(decodeProposal(Buffer.alloc(10), signedWith(1)), undefined)
  const truncated = bytes.subarray(0, bytes.length - 3)
  strictEqual(decodeProposal(truncated, signedWith(1)), undefined)
})
