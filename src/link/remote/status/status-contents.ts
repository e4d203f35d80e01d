/** The contents of one cluster's `__lockstep_status`, built by replaying its records. */
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { type StateKey, stateKeyText } from '../../state/records/state-key.ts'
import type { StatusChange } from './status-codec.ts'
import { clusterStatusKey, reversalStatusKey, statusKinds } from './status-key.ts'
import type { ClusterStatus, LinkStatus, MirrorStatus, ReversalStatus, StopPointStatus } from './status-records.ts'

/** The maximum number of keys kept per cluster. */
const keysMax = 500_000

/** Reasons kept for display. */
const problemsMax = 20

type Kept = Exclude<StatusChange, { readonly kind: 'removed' | 'garbage' | 'other' }>

export class StatusContents {
  readonly #kept = new Map<string, Kept>()
  readonly #mirrors = new Map<string, Map<string, MirrorStatus>>()
  readonly #unreadable = new Map<string, { readonly key: StateKey; readonly reason: string }>()
  /** Built on demand and dropped at each change, because an action looks these up once per topic. */
  #links: readonly LinkStatus[] | undefined
  #stopPoints: ReadonlyMap<Uuid, readonly StopPointStatus[]> | undefined
  #garbage = 0
  #lastGarbage = ''

  /** Throws RangeError where the topic holds more than can be kept. */
  apply(change: StatusChange): void {
    if (change.kind === 'garbage') {
      this.#garbage++
      this.#lastGarbage = change.reason
      return
    }
    const text = stateKeyText(change.key)
    this.#forget(text)
    this.#links = undefined
    this.#stopPoints = undefined
    if (change.kind === 'removed' || change.kind === 'other') return
    if (this.#kept.size >= keysMax) throw new RangeError(`more than ${keysMax} keys`)
    this.#kept.set(text, change)
    if (change.kind === 'unreadable') this.#unreadable.set(text, change)
    if (change.kind !== 'mirror') return
    const { mirrorTopic } = change.record
    const ofTopic = this.#mirrors.get(mirrorTopic) ?? new Map<string, MirrorStatus>()
    this.#mirrors.set(mirrorTopic, ofTopic.set(text, change.record))
  }

  /** Records bytes that could not be parsed as a record. */
  damaged(reason: string): void {
    this.apply({ kind: 'garbage', reason })
  }

  /** Undefined until the cluster's first publication is complete. */
  get clusterId(): string | undefined {
    return this.cluster?.clusterId
  }

  /** What the cluster can do in a reverse or a restore. Undefined until its first publication is complete. */
  get cluster(): ClusterStatus | undefined {
    const kept = this.#kept.get(stateKeyText(clusterStatusKey))
    return kept?.kind === 'cluster' ? kept.record : undefined
  }

  links(): LinkStatus[] {
    this.#links ??= [...this.#kept.values()].flatMap(kept => (kept.kind === 'link' ? [kept.record] : []))
    return [...this.#links]
  }

  /** Records for topics of this name. There are several if the name was reused by another link. */
  mirrorsNamed(topic: string): MirrorStatus[] {
    return [...(this.#mirrors.get(topic)?.values() ?? [])]
  }

  /** Names of the topics that a link mirrors there, or did. */
  mirrorTopicsOf(linkId: Uuid): string[] {
    const ofLink = [...this.#mirrors].filter(([, records]) => records.values().some(record => record.linkId === linkId))
    return ofLink.map(([name]) => name).sort()
  }

  /** Where the mirror of this topic id ended, by partition; empty if it did not. */
  stopPoints(topicId: Uuid): StopPointStatus[] {
    if (topicId === ZERO_UUID) return []
    this.#stopPoints ??= Map.groupBy(
      this.#kept.values().flatMap(kept => (kept.kind === 'stop-point' ? [kept.record] : [])),
      point => point.topicId,
    )
    return (this.#stopPoints.get(topicId) ?? []).toSorted((left, right) => left.partition - right.partition)
  }

  /** The record of a link's current or stopped mirror with this name and topic id. */
  mirrorOf(linkId: Uuid, of: { readonly mirrorTopic: string; readonly topicId: Uuid }): MirrorStatus | undefined {
    return this.mirrorsNamed(of.mirrorTopic).find(found => found.linkId === linkId && found.topicId === of.topicId)
  }

  /** The progress of the topic's reverse. */
  reversalOf(linkId: Uuid, topic: string): ReversalStatus | undefined {
    const kept = this.#kept.get(stateKeyText(reversalStatusKey(linkId, topic)))
    return kept?.kind === 'reversal' ? kept.record : undefined
  }

  /** The records of a link's current and stopped mirrors. */
  mirrorsOfLink(linkId: Uuid): MirrorStatus[] {
    return [...this.#mirrors.values()].flatMap(records => [...records.values()].filter(of => of.linkId === linkId))
  }

  /** Why it is unknown whether a topic of this name is a mirror, if it is. */
  problemOf(topic: string): string | undefined {
    if (this.#garbage > 0) return this.#lastGarbage
    const ofMirrors = [...this.#unreadable.values()].filter(({ key }) => key.kind === statusKinds.mirror)
    return ofMirrors.find(({ key }) => key.name === topic)?.reason
  }

  /** Describes the unreadable records, up to `problemsMax`, and any damage. */
  get problems(): string[] {
    const named = [...this.#unreadable.values()].slice(0, problemsMax).map(({ key, reason }) => {
      const what = key.kind === statusKinds.link ? `link ${key.scope}` : `topic ${key.name}`
      return `${what}: ${reason}`
    })
    if (this.#garbage === 0) return named
    return [...named, `${this.#garbage} part(s) of it cannot be read; last error: ${this.#lastGarbage}`]
  }

  #forget(text: string): void {
    const before = this.#kept.get(text)
    if (!before) return
    this.#kept.delete(text)
    this.#unreadable.delete(text)
    if (before.kind !== 'mirror') return
    const ofTopic = this.#mirrors.get(before.record.mirrorTopic)
    ofTopic?.delete(text)
    if (ofTopic?.size === 0) this.#mirrors.delete(before.record.mirrorTopic)
  }
}
