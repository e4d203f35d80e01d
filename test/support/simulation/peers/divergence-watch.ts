// Watches that there are never two writable copies while the sides can talk, unless an operator split them: by a
// failover or a promote outside of a reverse, or by one while the other side could not be asked. And that every fork is
// recorded.
import type { MirrorAction } from '../../../../src/core/vocabulary/mirror-actions.ts'
import type { PeersFixture } from './peers-fixture.ts'
import type { SimulatedPeer } from './simulated-peer.ts'

/** A verb may take so long after it was asked for, also over a restart. */
const aftermathMs = 60_000

/** How long a failover waits for the other side, and what it has read of it may be old. */
const silenceMs = 15_000

/** Sides that could talk for so long have agreed who writes. */
const agreedMs = 20_000

export class DivergenceWatch {
  readonly #fixture: PeersFixture
  readonly #topics: readonly TopicWatch[]

  constructor(fixture: PeersFixture) {
    this.#fixture = fixture
    this.#topics = fixture.topics.map(topic => new TopicWatch(fixture, topic))
  }

  get divergences(): number {
    return this.#topics.reduce((sum, { divergences }) => sum + divergences, 0)
  }

  recordRequest(
    side: SimulatedPeer,
    action: MirrorAction | 'delete link',
    topics: readonly string[] = this.#fixture.topics,
  ): void {
    for (const watch of this.#topics) if (topics.includes(watch.topic)) watch.recordRequest(side, action)
  }

  /** To be called again and again. Throws where two copies are writable that must not be. */
  check(): void {
    for (const watch of this.#topics) watch.check()
  }
}

class TopicWatch {
  readonly topic: string
  readonly #fixture: PeersFixture
  /** Both may be writable because of somebody's wish, at the latest so long after they were in step. */
  #splitMs = Number.NEGATIVE_INFINITY
  /** Both have been writable: a restore has to bring them together. */
  #hasDiverged = false
  divergences = 0

  constructor(fixture: PeersFixture, topic: string) {
    this.#fixture = fixture
    this.topic = topic
  }

  recordRequest(side: SimulatedPeer, action: MirrorAction | 'delete link'): void {
    if (action === 'delete link') this.#splitMs = this.#fixture.clock.monotonicMs()
    if (action !== 'failover' && action !== 'promote') return
    const states = this.#fixture.sides.map(of => of.status(this.topic))
    const isReversing = states.some(status => status === 'PENDING_SYNCHRONIZE' || status === 'PENDING_MIRROR')
    if (!isReversing || this.#isDisrupted(side)) this.#splitMs = this.#fixture.clock.monotonicMs()
  }

  check(): void {
    const { clock, sides } = this.#fixture
    const nowMs = clock.monotonicMs()
    const writers = sides.filter(side => side.isWritable(this.topic))
    if (this.#hasDiverged && nowMs - this.#splitMs > aftermathMs && this.#isInSync()) this.#hasDiverged = false
    if (writers.length < 2) return
    if (this.#hasDiverged) return
    this.#assertRecorded()
    const isDisrupted = sides.some(side => this.#isDisrupted(side))
    const isWanted = nowMs - this.#splitMs <= aftermathMs
    if (!isDisrupted && !isWanted)
      throw new Error(`both copies of ${this.topic} are writable, though both sides can talk and nobody asked for that`)
    this.#hasDiverged = true
    this.divergences++
    this.#fixture.note(`both copies of ${this.topic} are writable`)
  }

  /** Whoever brings them together finds where they part. */
  #assertRecorded(): void {
    const isRecorded = this.#fixture.sides.some(side => {
      if (!side.isLinked || side.status(this.topic) !== 'STOPPED') return false
      return side.cluster.engine.describeMirror('twin', this.topic).stopPoints.length > 0
    })
    if (!isRecorded && this.#fixture.deletedLinks === 0)
      throw new Error(`both copies of ${this.topic} are writable, and nothing is recorded of where they part`)
  }

  #isInSync(): boolean {
    const [first, second] = this.#fixture.sides
    const follows = (side: SimulatedPeer) => ['ACTIVE', 'PAUSED'].includes(side.status(this.topic) ?? '')
    return (first.isWritable(this.topic) && follows(second)) || (second.isWritable(this.topic) && follows(first))
  }

  #isDisrupted(side: SimulatedPeer): boolean {
    const last = Math.max(side.disruptedMs, this.#fixture.other(side).disruptedMs)
    return this.#fixture.clock.monotonicMs() - last <= Math.max(silenceMs, agreedMs)
  }
}
