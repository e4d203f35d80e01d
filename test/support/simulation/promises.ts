/**
 * What our node has acknowledged, and what must therefore hold from then on, whatever is killed. Kept by the actions,
 * read by the checks.
 */

import type { Uuid } from '../../../src/core/uuid.ts'
import type { MirrorAction } from '../../../src/core/vocabulary/mirror-actions.ts'
import type { LinkName } from './link-names.ts'

/** An acknowledged result of the last verb on a mirror; forgotten when the next one is asked for. */
export type Acknowledged = 'created' | 'paused' | 'resumed' | 'promoted' | 'stopped'

export class Promises {
  /** By mirror topic name. */
  readonly mirrors = new Map<string, Acknowledged>()
  /** Acknowledged properties of the link; a property is left out while a change of it is not answered. */
  readonly configs = new Map<string, string>()
  /** Topics for which a failover was asked for, acknowledged or not. */
  readonly failingOver = new Set<Uuid>()
  /** Topics for which a promote was asked for. */
  readonly promoting = new Set<Uuid>()
  /** What was acknowledged last of each link. */
  readonly links = new Map<LinkName, 'created' | 'deleted'>()
  /** A creation or deletion of a link that is not answered: there is one at a time. */
  linkChange: symbol | undefined
  /** Alterations of the link so far: only the last one's outcome is certain. */
  alterations = 0
  /** Verbs so far, by mirror: an answer counts only while no other verb was asked for after it. */
  readonly #open = new Set<{
    readonly topic: string
    readonly action: string
    readonly requested: number
    readonly process: { readonly killed: boolean }
  }>()
  readonly #requested = new Map<string, number>()

  /** Their topics were deleted: what is answered about them still ends with them. */
  readonly #deleted = new Set<string>()

  /** A verb goes out: until it is answered either outcome is right. Returns what `onResponse` wants. */
  recordRequest(
    topic: string,
    action: MirrorAction | 'create' | 'delete',
    process?: { readonly killed: boolean },
  ): number {
    if (this.mirrors.get(topic) !== 'stopped') this.mirrors.delete(topic)
    if (action === 'delete') {
      this.mirrors.delete(topic)
      this.#deleted.add(topic)
    }
    const count = (this.#requested.get(topic) ?? 0) + 1
    this.#requested.set(topic, count)
    if (process) this.#open.add({ topic, action, requested: count, process })
    return count
  }

  /** A request names a topic, so it also applies to a mirror that is created while the request is in flight. */
  onMirror(topic: string, topicId: Uuid): void {
    for (const open of this.#open) {
      if (open.topic !== topic || open.process.killed) continue
      if (open.action === 'failover') this.failingOver.add(topicId)
      if (open.action === 'promote') this.promoting.add(topicId)
    }
  }

  /** It was answered, whatever the answer was. */
  settled(topic: string, requested: number): void {
    for (const open of this.#open) if (open.topic === topic && open.requested === requested) this.#open.delete(open)
  }

  /** One that was asked for before may come through later: some ask the source first. */
  #mayBeOvertaken(topic: string, requested: number): boolean {
    return [...this.#open].some(open => open.topic === topic && open.requested !== requested && !open.process.killed)
  }

  onResponse(topic: string, requested: number, acknowledged: Acknowledged): void {
    if (acknowledged === 'created') this.#deleted.delete(topic)
    const isCertain = this.#requested.get(topic) === requested && !this.#mayBeOvertaken(topic, requested)
    if (isCertain && !this.#deleted.has(topic)) this.mirrors.set(topic, acknowledged)
  }
}
