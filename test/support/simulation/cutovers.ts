/** The cutovers of a history: what the operator requests, and what must hold of their promotes and write blocks. */
import type { Uuid } from '../../../src/core/uuid.ts'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import type { DesiredState } from '../../../src/link/state/desired-state.ts'
import { blockedTopicsOf, isInProgress } from '../../../src/link/state/records/cutover-record.ts'
import { lateBlocksOf } from '../../../src/link/state/records/late-blocks.ts'
import type { LinkRecord } from '../../../src/link/state/records/link-record.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { recordKinds } from '../../../src/link/state/records/state-key.ts'
import type { Action } from './action.ts'
import type { SimulationFixture } from './fixture.ts'
import { linkOf, sourceTopicNames } from './link-names.ts'

export const cutoverActions: readonly Action[] = [
  {
    name: 'cutover',
    needs: 'cutovers',
    weight: 5,
    act: fixture => {
      const mirror = fixture.pick([...fixture.witness.durable.mirrors()].filter(({ state }) => state === 'ACTIVE'))
      if (!mirror) return
      const request = {
        selection: fixture.random() < 0.3 ? { pattern: '.*' } : { names: [mirror.mirrorTopic] },
        blockWrites: fixture.random() < 0.75,
        sourceAllowsEveryone: true,
        accept: ['SOURCE_WRITES'],
        quietPeriodMs: fixture.pick([1000, 3000, undefined]),
        timeoutMs: fixture.pick([4000, 15_000, 40_000]),
      }
      const link = linkOf(mirror.mirrorTopic)
      const begin = () => fixture.engine.cutovers.begin(link, request)
      if (fixture.engine.ready) void fixture.request(`cutover ${JSON.stringify(request)}`, begin())
    },
  },
  {
    name: 'abort cutover',
    needs: 'cutovers',
    weight: 3,
    act: fixture => {
      const link = fixture.witness.durable.links().find(({ cutover }) => cutover && isInProgress(cutover))
      if (link && fixture.engine.ready) void fixture.request('abort cutover', fixture.engine.cutovers.abort(link.name))
    },
  },
]

/** Follows the remedy that a link reports for a block that an earlier mirror of the same name has left. */
export function unblockMirrored(fixture: SimulationFixture, watch: CutoverWatch): void {
  const { durable } = fixture.witness
  for (const { name, linkId, cutover } of durable.links()) {
    const isMirrored = (topic: string) => ['ACTIVE', 'FAILED'].includes(durable.mirror(linkId, topic)?.state ?? '')
    const topics = cutover
      ? blockedTopicsOf(cutover).filter(topic => watch.mayStayBlocked(topic) && isMirrored(topic))
      : []
    if (topics.length > 0)
      void fixture.request(`unblock ${topics}`, fixture.engine.cutovers.unblock(name, { topics, validateOnly: false }))
  }
}

export class CutoverWatch {
  /** The mirrors whose promote a cutover has requested. */
  readonly promoting = new Set<Uuid>()
  readonly #fixture: SimulationFixture
  /** The mirrors whose promote was decided behind a write block. */
  readonly #blocked = new Set<Uuid>()
  /** The topics whose block is kept, because their mirror has begun to stop or their link is deleted. */
  readonly #kept = new Set<string>()
  readonly #everKept = new Set<string>()
  /** The topics whose late entries have no marker, and no link that knows of them. */
  readonly #unmarked = new Set<string>()

  constructor(fixture: SimulationFixture) {
    this.#fixture = fixture
    const { witness } = fixture
    witness.onChange = change => {
      if (change.kind === 'link') this.#onLink(change.record, witness.durable)
      if (change.kind === 'mirror') this.#onMirror(change.record, witness.durable)
      if (change.kind === 'removed' && change.key.kind === recordKinds.link)
        this.#onDeletion(witness.durable.link(change.key.scope))
    }
  }

  mayStayBlocked(topic: string): boolean {
    return this.#kept.has(topic)
  }

  /** True if the block of this topic was kept at any time. */
  wasKept(topic: string): boolean {
    return this.#everKept.has(topic)
  }

  /** `durable` does not have the record yet. */
  #onLink({ linkId, name, cutover }: LinkRecord, durable: DesiredState): void {
    const before = durable.link(linkId)?.cutover
    if (!cutover || (cutover.state === before?.state && cutover.startTimeMs === before.startTimeMs)) return
    this.#fixture.note(`the cutover of ${name} is ${cutover.state} ${cutover.rollbackReason ?? ''}`)
    if (!isInProgress(cutover)) this.#fixture.count(cutover.state === 'COMPLETED' ? 'cutovers' : 'rollbacks')
    if (cutover.state === 'ROLLING_BACK' && cutover.blocks.length > 0) this.#fixture.count('liftedBlocks')
    for (const { mirrorTopic, createsDeny } of cutover.topics) {
      const mirror = durable.mirror(linkId, mirrorTopic)
      if (cutover.state === 'BLOCKING' && createsDeny) this.#kept.delete(mirrorTopic)
      if (mirror && cutover.state === 'PROMOTING') this.promoting.add(mirror.topicId)
      if (mirror) this.#noteKept(mirror, cutover.state === 'ROLLING_BACK')
    }
  }

  /** The deletion of a link warns that its blocks stay, and that a DENY may still arrive. */
  #onDeletion(link: LinkRecord | undefined): void {
    const late = lateBlocksOf(link?.cutover, this.#fixture.clock.nowMs())
    for (const { mirrorTopic } of late) this.#unmarked.add(mirrorTopic)
    for (const { mirrorTopic } of [...(link?.cutover?.blocks ?? []), ...late])
      for (const set of [this.#kept, this.#everKept]) set.add(mirrorTopic)
  }

  #onMirror(record: MirrorRecord, durable: DesiredState): void {
    const cutover = durable.link(record.linkId)?.cutover
    const topic = cutover?.topics.find(({ mirrorTopic }) => mirrorTopic === record.mirrorTopic)
    if (!cutover || !topic) return
    // A cutover names its topics, so it also promotes a mirror that auto-creation has made again.
    if (cutover.state === 'PROMOTING' && record.state === 'PENDING_STOPPED') this.promoting.add(record.topicId)
    this.#noteKept(record, cutover.state === 'ROLLING_BACK')
    const isDecision =
      record.stopping?.action === 'promote' && !durable.mirror(record.linkId, record.mirrorTopic)?.stopping
    if (!isDecision || cutover.state !== 'PROMOTING' || !cutover.blocksWrites || !this.promoting.has(record.topicId))
      return
    this.#blocked.add(record.topicId)
    this.#fixture.count('blockedPromotes')
  }

  /** A cutover withdraws its own promotes before it rolls back, so one that is pending then is the operator's. */
  #noteKept({ mirrorTopic, state, stopping }: MirrorRecord, isRollingBack: boolean): void {
    if (stopping || state === 'STOPPED' || (isRollingBack && state === 'PENDING_STOPPED'))
      for (const set of [this.#kept, this.#everKept]) set.add(mirrorTopic)
  }

  /** A topic that was promoted behind a block is writable on one cluster only, and has every record of its source. */
  *problems(): Generator<string> {
    const { witness, cluster } = this.#fixture
    for (const record of witness.durable.mirrors()) {
      const { topicId, state, sourceTopic, stopPoints } = record
      if (state !== 'STOPPED' || !this.#blocked.has(topicId) || !cluster.topics.has(topicId)) continue
      if (!this.#fixture.modelOfTopic(sourceTopic).isBlocked(sourceTopic))
        yield `both clusters accept writes to ${sourceTopic}`
      for (const [partition, log] of this.#fixture.sourceOf(record)?.partitions.entries() ?? []) {
        const last = log.batches.findLast(({ header }) => !isControl(header))?.header.lastOffset ?? -1
        if (last >= (stopPoints[partition]?.stopOffset ?? 0))
          yield `the cutover of ${sourceTopic}-${partition} has left offset ${last} at the source`
      }
    }
  }

  *problemsAtEnd(): Generator<string> {
    const { witness, cluster } = this.#fixture
    for (const { name, cutover } of witness.durable.links())
      if (cutover && isInProgress(cutover)) yield `the cutover of ${name} stays ${cutover.state}`
    const west = witness.durable.linkByName('west')
    for (const topic of sourceTopicNames.filter(name => this.#fixture.modelOfTopic(name).isBlocked(name))) {
      if (!this.#kept.has(topic)) yield `${topic} stays blocked at the source, although it was not promoted`
      // The other link is deleted now and then, and forgets its blocks.
      const state = west && witness.durable.mirror(west.linkId, topic)?.state
      if (state === 'ACTIVE') yield `neither cluster accepts writes to ${topic}`
    }
    const copied = cluster.acls.kind === 'acls' ? cluster.acls.acls : []
    if (copied.some(({ principal, resourceName }) => principal === 'User:*' && !this.#unmarked.has(resourceName)))
      yield 'ACL sync has copied a write block'
  }
}
