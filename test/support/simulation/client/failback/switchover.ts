/**
 * The operator's procedure that moves one topic to the other cluster. It does only what the status asks for, and
 * repeats a request that got an error or no response.
 */
import assert from 'node:assert/strict'
import type { MirrorAction } from '../../../../../src/core/vocabulary/mirror-actions.ts'
import type { AlterMirrorRow, MirrorView } from '../../../../../src/link/api/engine-api.ts'
import type { Engine } from '../../../../../src/link/engine.ts'
import { allowEveryone, denyWrites, markerOf } from '../../../../../src/link/ports/index.ts'
import { Requests } from '../requests.ts'
import type { Applications } from './applications.ts'
import type { Copy } from './copy.ts'
import { LINK } from './plan.ts'
import type { Sites } from './sites.ts'
import type { Topic } from './topic.ts'

export type Method = 'reverse-and-start-mirror' | 'reverse-and-pause-mirror' | 'promote' | 'failover'
type Options = Partial<Parameters<Engine['alterMirrors']>[2]>

export interface Operation {
  readonly topic: Topic
  readonly method: Method
  /** The copy that is writable before. */
  readonly from: Copy
}

const isOrdinary = (view: MirrorView | undefined): boolean => view === undefined || view.status === 'STOPPED'

/** An accepted failover keeps the status until it ends. */
const isFollowing = (view: MirrorView | undefined): boolean =>
  view?.allowedActions.includes(view.status === 'PAUSED' ? 'resume' : 'reverse-and-start-mirror') === true

export class Switchover {
  readonly topic: Topic
  /** The copy that is to be writable. A failover can leave that decision to the operator. */
  primary: Copy
  readonly #sites: Sites
  readonly #applications: Applications
  readonly #method: Method
  readonly #requests: Requests
  #isAccepted = false
  #isInterrupted = false
  #wasPaused = false
  /** The time before which a diverged topic is not restored. */
  #restoreAtMs: number | undefined
  #restores = 0

  constructor(sites: Sites, applications: Applications, { topic, method, from }: Operation) {
    this.#sites = sites
    this.#applications = applications
    this.#requests = new Requests(sites)
    this.topic = topic
    this.#method = method
    this.primary = topic.peerOf(from)
  }

  /** A promote is planned: the producers stop first, or a cutover's write block stops them. */
  async prepare(): Promise<void> {
    const { plan } = this.#sites
    const source = this.topic.peerOf(this.primary)
    if (this.#method !== 'failover') this.topic.closable.add(source)
    if (this.#method !== 'promote') return
    this.topic.avoided = source
    await this.#applications.endTransactions()
    if (!plan.has('writeBlocks')) {
      this.topic.mayDiverge = true
      return
    }
    const block = [denyWrites(source.name), ...(plan.has('openClusters') ? [allowEveryone(source.name)] : [])]
    await source.site.broker.node.controller.acls.createAcls([...block.map(markerOf), ...block])
  }

  /** Fails over either copy, whatever step the procedure has reached. */
  interrupt(): void {
    const { topic } = this
    const copy = this.#sites.pick(topic.copies)
    if (this.#method === 'promote' || isOrdinary(copy.viewAt(copy.site.coordinator))) return
    this.#isInterrupted = true
    this.#sites.count('interruptions')
    this.#send(copy, 'failover', engine => this.#alter(engine, 'failover'))
  }

  /** Takes the next step, and resolves to what is missing. */
  async advance(): Promise<string | undefined> {
    const { topic } = this
    const views = topic.copies.map(copy => copy.viewAt(copy.site.coordinator))
    const status = views.map((view, index) => `${topic.copies[index]} is ${view?.status} (${view?.reason})`).join(', ')
    if (this.#requests.pending.length > 0) return `there is no response to ${this.#requests.pending}, and ${status}`
    if (!topic.copies.every(({ site }) => site.coordinator)) return 'there is no link coordinator'
    const [mirror] = topic.copies.filter((_, index) => isFollowing(views[index]))
    const [sealed] = topic.copies.filter((_, index) => views[index]?.reason?.endsWith('run truncate-and-restore'))
    if (sealed) {
      assert(this.#isInterrupted, `a reverse needs a restore without a failover: ${status}`)
      this.primary = topic.peerOf(sealed)
      this.#restore(sealed)
    } else if (views.every(isOrdinary)) await this.#restoreSoon()
    else if (mirror && views.some(isOrdinary) && this.#isCurrent()) return this.#follow(mirror) && status
    return status
  }

  #isCurrent(): boolean {
    return this.topic.copies.every(copy => {
      const views = copy.site.nodes.map(({ engine }) => copy.viewAt(engine))
      const states = new Set(views.map(view => `${view?.stateTimeMs} ${view?.allowedActions}`))
      return copy.site.isWhole && states.size === 1
    })
  }

  /** One copy mirrors the other. Returns undefined if that is the goal. */
  #follow(mirror: Copy): true | undefined {
    const { topic } = this
    const source = topic.peerOf(mirror)
    assert(!mirror.isWritable, `${mirror} is a mirror, but is writable`)
    if (mirror.viewAt(mirror.site.coordinator)?.status === 'PAUSED') {
      this.#wasPaused = true
      this.#send(mirror, 'resume', engine => this.#alter(engine, 'resume'))
      return true
    }
    if (source !== this.primary && !this.#isInterrupted) {
      assert(!this.#isAccepted, `${mirror} is still a mirror, although ${this.#method} was accepted`)
      this.#send(mirror, this.#method, async engine => {
        const row = await this.#alter(engine, this.#method)
        this.#isAccepted = row.errorCode === null
        if (this.#isAccepted && this.#method.startsWith('reverse')) this.#sites.count('accepted reverses')
        return row
      })
      return true
    }
    assert(source.isWritable, `${mirror} mirrors ${source}, which is not writable`)
    const isPlain = !this.#isInterrupted && this.#method.startsWith('reverse')
    const pauses = this.#method === 'reverse-and-pause-mirror'
    assert(!isPlain || this.#wasPaused === pauses, `${mirror} has the wrong state after ${this.#method}`)
    this.primary = source
    topic.mayDiverge = false
    topic.avoided = undefined
    topic.closable.clear()
    topic.replaceable.clear()
    if (!this.#isInterrupted) this.#sites.count(this.#method)
    return undefined
  }

  /** Neither copy is a mirror. After a failover, the applications use both for a while, and either can be given up. */
  async #restoreSoon(): Promise<void> {
    const sites = this.#sites
    const { topic } = this
    const isPlanned = this.#method === 'promote'
    if (!isPlanned && this.#method !== 'failover' && !this.#isInterrupted) return
    if (this.#restoreAtMs === undefined) {
      this.#restoreAtMs = sites.elapsedMs + sites.pick([0, 0, 3000])
      if (!isPlanned && sites.random() < 0.2) this.primary = topic.peerOf(this.primary)
      if (!isPlanned && sites.plan.has('deletedRecords') && this.primary.isWritable)
        await this.#applications.deleteRecords(topic, this.primary, () => Number.POSITIVE_INFINITY)
    }
    if (sites.elapsedMs >= this.#restoreAtMs) this.#restore(topic.peerOf(this.primary))
  }

  /** The first attempts meet producers that still write, or lack a part of the export. */
  #restore(copy: Copy): void {
    const sites = this.#sites
    const { topic } = this
    if (this.#restores++ >= sites.below(3)) topic.avoided = copy
    topic.closable.add(copy)
    const isCareless = topic.avoided !== copy && sites.random() < 0.5
    this.#send(copy, 'truncate-and-restore', async engine => {
      const paused = sites.random() < 0.2
      const first = await this.#alter(engine, 'truncate-and-restore', { paused })
      if (first.errorName !== 'MIRROR_NEEDS_RECOPY') return first
      if (this.#method === 'promote') sites.fail(`a planned switch needs a new copy: ${first.errorMessage}`)
      const preview = await this.#alter(engine, 'truncate-and-restore', { recopy: true, validateOnly: true })
      if (!preview.recopy) return preview
      const { topicId } = preview.recopy
      const ranges = preview.recopy.ranges.slice(isCareless ? 1 : 0)
      await sites.turns.run(() => topic.export(copy, copy.topicId === topicId ? ranges : []))
      topic.replaceable.add(topicId)
      const exported = ranges.map(({ kind: _, ...range }) => ({ topicId, ...range }))
      const row = await this.#alter(engine, 'truncate-and-restore', { recopy: true, exported })
      if (row.errorMessage?.includes('not exported')) sites.count('refused exports')
      return row
    })
  }

  #send(copy: Copy, action: MirrorAction, request: (engine: Engine) => Promise<AlterMirrorRow>): void {
    this.#requests.send(copy.site.nodes, `${action} of ${copy}`, async engine => (await request(engine)).errorMessage)
  }

  async #alter(engine: Engine, action: MirrorAction, options: Options = {}): Promise<AlterMirrorRow> {
    const { topic } = this
    if (action === 'failover') topic.mayDiverge = true
    const selection = { names: [topic.name] }
    // Either copy can be given up on purpose, and the applications have left the source of a promote.
    const accept = [action === 'promote' ? 'SOURCE_WRITES' : 'PRIMARY_RESTORED']
    const [row] = await engine.alterMirrors(LINK, action, { selection, validateOnly: false, accept, ...options })
    return row as AlterMirrorRow
  }
}
