/** A topic with a copy on each cluster, the records that applications have written to it, and the rules for both. */
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import type { Uuid } from '../../../../../src/core/uuid.ts'
import type { MirrorView, RecopyView } from '../../../../../src/link/api/engine-api.ts'
import { formatAcl } from '../../../../../src/link/ports/index.ts'
import { DEFAULTS } from '../mirror.ts'
import { DAY_MS } from '../source.ts'
import { type Contents, Copy } from './copy.ts'
import type { Site, Sites } from './sites.ts'

/** A HEALTHY mirror has every record that is older than this. */
const HEALTHY_MS = 30_000

export interface WrittenRecord {
  /** No two records have the same text. */
  readonly text: string
  readonly partition: number
  readonly offset: number
  /** False until its producer has requested the commit. */
  mayBeCommitted: boolean
  acknowledgedMs: number | undefined
  isExported?: true
  /** An application has deleted it with DeleteRecords. */
  isDeleted?: true
}

export class Topic {
  readonly name: string
  readonly partitions: readonly number[]
  readonly copies: readonly [Copy, Copy]
  readonly written = new Map<string, WrittenRecord>()
  /** True from the request of a failover until one copy mirrors the other again. */
  mayDiverge = false
  /** The copy to which the applications no longer send records, even if it accepts them. */
  avoided: Copy | undefined
  /** The copies that the operator's requests may make read-only. */
  readonly closable = new Set<Copy>()
  /** The topics whose replacement the operator has requested. */
  readonly replaceable = new Set<Uuid>()
  readonly #configs: Readonly<Record<string, string>>
  readonly #sites: Sites

  constructor(sites: Sites, name: string) {
    this.#sites = sites
    this.name = name
    this.partitions = sites.pick([[0], [0, 1]])
    this.copies = [new Copy(sites.east, name), new Copy(sites.west, name)]
    // Kafka refuses DeleteRecords unless the policy includes delete.
    const compacted = sites.plan.has('deletedRecords') ? 'compact,delete' : 'compact'
    const policy = sites.plan.has('compaction') && { 'cleanup.policy': compacted }
    this.#configs = { 'retention.ms': String(4 * DAY_MS), 'max.message.bytes': '400000', ...policy }
  }

  async create({ broker }: Site): Promise<void> {
    await broker.node.createTopic(this.name, { partitions: this.partitions.length, configs: this.#configs })
  }

  at(site: Site): Copy {
    return this.copies[site === this.#sites.east ? 0 : 1]
  }

  peerOf({ site }: Copy): Copy {
    return this.at(site.peer)
  }

  /** Runs at every change of a cluster's metadata, so no moment without a fence is missed. */
  checkMetadata(copy: Copy): void {
    const sites = this.#sites
    const peer = this.peerOf(copy)
    const wasWritable = copy.writableUntilMs === Number.POSITIVE_INFINITY
    copy.topicId = copy.site.broker.node.controller.image.topicIds.get(this.name)
    if (wasWritable !== copy.isWritable) {
      sites.note(`${copy} is ${wasWritable ? 'read-only' : 'writable'}`)
      copy.writableUntilMs = wasWritable ? sites.time.nowMs() : Number.POSITIVE_INFINITY
    }
    assert(!wasWritable || copy.isWritable || this.closable.has(copy), `${copy} is read-only without a request`)
    if (!copy.isWritable) return
    assert(this.mayDiverge || !peer.isWritable, `both copies of ${this.name} are writable without a failover`)
    const overrides = copy.site.broker.overrides(this.name)
    for (const [key, inherited] of Object.entries(DEFAULTS)) {
      const value = overrides.get(key) ?? inherited
      assert(value === (this.#configs[key] ?? inherited), `${copy} is writable with ${key}=${value}`)
    }
  }

  async checkRecords(): Promise<void> {
    for (const partition of this.partitions) {
      const [east, west] = [await this.copies[0].contents(partition), await this.copies[1].contents(partition)]
      this.#checkLog(this.copies[0], partition, { own: east, peer: west })
      this.#checkLog(this.copies[1], partition, { own: west, peer: east })
      for (const { text, offset } of this.#toKeep(partition)) {
        const isKept = [east, west].some(({ records }) => records.get(offset) === text)
        assert(isKept, `${text} of ${this.name}-${partition} was acknowledged at offset ${offset}, and is lost`)
      }
    }
  }

  /** Checks what each node reports. A report of an earlier time as a mirror is only outdated. */
  async checkHealth(): Promise<void> {
    const sites = this.#sites
    for (const copy of this.copies)
      for (const { id, engine } of copy.site.nodes) {
        const view = copy.viewAt(engine)
        assert(view?.status !== 'FAILED', `node ${id} reports that ${copy} has failed: ${view?.reason}`)
        if (view?.status !== 'ACTIVE' || view.health.level !== 'HEALTHY') continue
        if (view.stateTimeMs > copy.writableUntilMs) await this.#checkHealthy(copy, `node ${id} reports HEALTHY`)
        else if (copy.isWritable && engine?.ready && copy.site.isWhole)
          assert.fail(`node ${id} reports HEALTHY, but ${copy} is writable`)
        sites.count('HEALTHY reports')
      }
  }

  /** Runs before the controller deletes this copy. */
  async checkDeletion(copy: Copy): Promise<void> {
    const isRequested = copy.topicId !== undefined && this.replaceable.has(copy.topicId)
    for (const partition of this.partitions) {
      const [own, peer] = [await copy.contents(partition), await this.peerOf(copy).contents(partition)]
      // If the response to its creation was lost, a node takes the new copy for a topic that a client has created.
      const isUnusedSuccessor = this.replaceable.size > 0 && own.end === 0
      assert(isRequested || isUnusedSuccessor, `${copy} is deleted without the operator's request`)
      for (const [offset, text] of own.records) {
        const isKept = peer.records.get(offset) === text || this.written.get(text)?.isExported
        assert(isKept, `${copy} is deleted, but only it has ${text} at offset ${offset} of partition ${partition}`)
      }
    }
    this.#sites.note(`${copy} is deleted`)
    this.#sites.count('replaced topics')
  }

  async export(copy: Copy, ranges: RecopyView['ranges']): Promise<void> {
    for (const { partition, kind, fromOffset, toOffset } of ranges)
      for (const [offset, text] of (await copy.contents(partition)).records) {
        const record = this.written.get(text)
        if (!record || offset < fromOffset || offset >= toOffset) continue
        record.isExported = true
        this.#sites.count(`exported ${kind} records`)
      }
  }

  /** What is still missing once the faults and the applications have stopped. */
  async difference(primary: Copy, view: MirrorView | undefined): Promise<string | undefined> {
    const mirror = this.peerOf(primary)
    const shorter: number[] = []
    for (const partition of this.partitions) {
      const [own, peer] = [await primary.contents(partition), await mirror.contents(partition)]
      if (own.end !== peer.end) return `${mirror}-${partition} ends at ${peer.end}, not at ${own.end}`
      const kept = ({ records }: Contents) => [...records].filter(([, text]) => !this.written.get(text)?.isDeleted)
      assert.deepEqual(kept(peer), kept(own), `the copies of ${this.name}-${partition} differ`)
      if (own.records.keys().some(offset => offset < peer.start)) shorter.push(partition)
    }
    const { acls } = primary.site.broker.node.controller.image
    const left = [...acls.values()].filter(({ resourceName }) => resourceName.endsWith(this.name))
    if (left.length > 0) return `${primary} keeps ${left.map(formatAcl).join(' and ')}`
    // If an application has deleted records just before a switch, the new primary keeps them. Its mirror reports that.
    const [reason, ...others] = view?.health.reasons ?? []
    const isOnlyShorter =
      reason?.code === 'RECORDS_DELETED_EARLY' && others.length === 0 && isDeepStrictEqual(reason.partitions, shorter)
    const isHealthy = (view?.health.level === 'HEALTHY' || isOnlyShorter) && view?.lagTotal === 0
    return isHealthy ? undefined : `${mirror} reports lag ${view?.lagTotal} and ${JSON.stringify(view?.health)}`
  }

  #toKeep(partition: number): WrittenRecord[] {
    return [...this.written.values()].filter(
      one => one.partition === partition && one.acknowledgedMs !== undefined && !one.isExported && !one.isDeleted,
    )
  }

  #checkLog(copy: Copy, partition: number, { own, peer }: Record<'own' | 'peer', Contents>): void {
    const place = (offset: number): string => `offset ${offset} of ${copy}-${partition}`
    let lastShared = 0
    for (const [offset, text] of own.records) {
      const record = this.written.get(text)
      assert(record?.offset === offset, `${place(offset)} has ${text}, which was written at ${record?.offset}`)
      assert(record.mayBeCommitted || own.open.has(offset), `${place(offset)} shows ${text}, which is not committed`)
      if (peer.records.get(offset) === text) lastShared = offset
    }
    // A mirror that continues a diverged log would hide the difference from its consumers.
    for (let offset = Math.max(own.start, peer.start); offset < lastShared; offset++)
      assert(own.records.get(offset) === peer.records.get(offset), `${place(offset)} differs below a mirrored record`)
    if (!copy.isWritable || this.mayDiverge) return
    for (const { text, offset } of this.#toKeep(partition))
      assert(own.records.get(offset) === text, `${copy} is the only writable copy, but lacks ${text} at ${offset}`)
  }

  async #checkHealthy(copy: Copy, reports: string): Promise<void> {
    const dueMs = this.#sites.elapsedMs - HEALTHY_MS
    for (const partition of this.partitions) {
      const [own, peer] = [await copy.contents(partition), await this.peerOf(copy).contents(partition)]
      for (const [offset, text] of own.records)
        assert(offset < peer.start || peer.records.get(offset) === text, `${reports}, but only ${copy} has ${text}`)
      for (const [offset, text] of peer.records) {
        const { acknowledgedMs = dueMs, isDeleted } = this.written.get(text) ?? {}
        const isDue = acknowledgedMs < dueMs && !isDeleted
        assert(!isDue || own.records.has(offset), `${reports}, but ${copy} lacks ${text} at ${offset}`)
      }
    }
  }
}
