/** The state that the replayed records of `__lockstep_state` describe. Only `apply` changes it, so all nodes agree. */
import type { IdRange } from '../../core/id-ranges.ts'
import type { Uuid } from '../../core/uuid.ts'
import { aclText } from '../ports/acl-names.ts'
import type { AclBinding } from '../ports/index.ts'
import type { ClearedOffset, ClearedOffsetsRecord } from './records/cleared-offsets-record.ts'
import type { CutRecord } from './records/cut-record.ts'
import type { GroupConfigsRecord } from './records/group-configs-record.ts'
import type { GroupOffsetsRecord, WrittenOffset } from './records/group-offsets-record.ts'
import type { KeptAclRecord } from './records/kept-acl-record.ts'
import type { KeptOffsetsRecord } from './records/kept-offsets-record.ts'
import type { LinkRecord } from './records/link-record.ts'
import type { MirrorCreationRecord } from './records/mirror-creation-record.ts'
import type { MirrorRecord } from './records/mirror-record.ts'
import type { OwnedAclRecord } from './records/owned-acl-record.ts'
import type { StateChangeRecord } from './records/record-codec.ts'
import type { RecoveryRecord } from './records/recovery-record.ts'
import type { EpochRange, GapState, SourceEpochsRecord } from './records/source-epochs-record.ts'
import {
  clearedOffsetsKey,
  commonAclKey,
  cutKey,
  groupConfigsKey,
  groupOffsetsKey,
  keptAclKey,
  keptOffsetsKey,
  linkKey,
  mirrorCreationKey,
  mirrorKey,
  ownedAclKey,
  recordKinds,
  recoveryKey,
  type StateKey,
  sourceEpochsKey,
  stateKeyText,
} from './records/state-key.ts'

/** A key whose record this version cannot read. */
export interface UnreadableRecord {
  readonly key: StateKey
  readonly reason: string
}

/** A pure function of the records applied so far; holds no time and does no I/O. */
export class DesiredState {
  readonly #links = new Map<string, LinkRecord>()
  readonly #mirrors = new Map<string, MirrorRecord>()
  readonly #creations = new Map<string, MirrorCreationRecord>()
  readonly #epochs = new Map<string, SourceEpochsRecord>()
  readonly #groupOffsets = new Map<string, GroupOffsetsRecord>()
  readonly #groupConfigs = new Map<string, GroupConfigsRecord>()
  readonly #clearedOffsets = new Map<string, ClearedOffsetsRecord>()
  readonly #keptOffsets = new Map<string, KeptOffsetsRecord>()
  readonly #ownedAcls = new Map<string, OwnedAclRecord>()
  readonly #commonAcls = new Map<string, OwnedAclRecord>()
  readonly #keptAcls = new Map<string, KeptAclRecord>()
  readonly #recoveries = new Map<string, RecoveryRecord>()
  readonly #cuts = new Map<string, CutRecord>()
  readonly #unreadable = new Map<string, UnreadableRecord>()
  readonly #mirrorsByTopicId = new Map<Uuid, Map<string, MirrorRecord>>()
  readonly #epochKeysByTopicId = new Map<Uuid, Map<string, StateKey>>()
  /** The links that have had a creation, so that a lookup by topic name needs no scan. */
  readonly #creatingLinks = new Set<Uuid>()
  #garbage: string | undefined
  #secretKeyId: string | undefined
  #reservedProducerIds: readonly IdRange[] = []
  #lastSerial = 0
  #version = 0

  apply(change: StateChangeRecord): void {
    this.#version++
    switch (change.kind) {
      case 'coordinator':
        this.#secretKeyId = change.keyId ?? this.#secretKeyId
        return
      case 'reserved-ids':
        this.#reservedProducerIds = change.ranges
        return
      case 'recovery':
        for (const { lastSerial = 0 } of change.record.rounds) this.#lastSerial = Math.max(this.#lastSerial, lastSerial)
        return this.#readable(recoveryKey(change.record.linkId), text => this.#recoveries.set(text, change.record))
      case 'cut':
        return this.#readable(cutKey(change.record.linkId, change.record.set), text =>
          this.#cuts.set(text, change.record),
        )
      case 'garbage':
        this.#garbage = change.reason
        return
      case 'unreadable':
        // The previous record stays, or its topic would become writable. Callers check `problemOf` before they act.
        this.#unreadable.set(stateKeyText(change.key), change)
        return
      case 'removed':
        return this.#remove(change.key)
      case 'link':
        return this.#readable(linkKey(change.record.linkId), () => this.#links.set(change.record.linkId, change.record))
      case 'mirror':
        return this.#applyMirror(change.record)
      case 'mirror-creation': {
        const { linkId, mirrorTopic } = change.record
        this.#creatingLinks.add(linkId)
        return this.#readable(mirrorCreationKey(linkId, mirrorTopic), text => this.#creations.set(text, change.record))
      }
      case 'kept-offsets':
        return this.#readable(keptOffsetsKey(change.record), text => this.#keptOffsets.set(text, change.record))
      case 'source-epochs':
        return this.#applyEpochs(change.record)
      case 'owned-acl': {
        const { linkId, acl } = change.record
        return this.#readable(ownedAclKey(linkId, aclText(acl)), text => this.#ownedAcls.set(text, change.record))
      }
      case 'common-acl': {
        const { linkId, acl } = change.record
        return this.#readable(commonAclKey(linkId, aclText(acl)), text => this.#commonAcls.set(text, change.record))
      }
      case 'kept-acl': {
        const { linkId, acl } = change.record
        return this.#readable(keptAclKey(linkId, aclText(acl)), text => this.#keptAcls.set(text, change.record))
      }
      case 'group-configs': {
        const { linkId, group } = change.record
        return this.#readable(groupConfigsKey(linkId, group), text => this.#groupConfigs.set(text, change.record))
      }
      case 'cleared-offsets': {
        const { linkId, group } = change.record
        return this.#readable(clearedOffsetsKey(linkId, group), text => this.#clearedOffsets.set(text, change.record))
      }
      case 'group-offsets': {
        const { linkId, group } = change.record
        return this.#readable(groupOffsetsKey(linkId, group), text => this.#groupOffsets.set(text, change.record))
      }
    }
  }

  /** Grows with every applied record, so that a reader can cache what it derives. */
  get version(): number {
    return this.#version
  }

  /** The id of the cluster's secret key, as a coordinator last recorded it. */
  get secretKeyId(): string | undefined {
    return this.#secretKeyId
  }

  /** At least the serial of every mirror, and of every deleted one that a stored round has seen. */
  get lastSerial(): number {
    return this.#lastSerial
  }

  get reservedProducerIds(): readonly IdRange[] {
    return this.#reservedProducerIds
  }

  links(): MapIterator<LinkRecord> {
    return this.#links.values()
  }

  link(linkId: Uuid): LinkRecord | undefined {
    return this.#links.get(linkId)
  }

  linkByName(name: string): LinkRecord | undefined {
    return this.#links.values().find(link => link.name === name)
  }

  mirrors(): MapIterator<MirrorRecord> {
    return this.#mirrors.values()
  }

  mirrorsOf(linkId: Uuid): MirrorRecord[] {
    return [...this.#mirrors.values()].filter(mirror => mirror.linkId === linkId)
  }

  mirror(linkId: Uuid, mirrorTopic: string): MirrorRecord | undefined {
    return this.#mirrors.get(stateKeyText(mirrorKey(linkId, mirrorTopic)))
  }

  /** All records bound to a destination topic: more than one after a topic went from one link to another. */
  mirrorsOfTopic(topicId: Uuid): Iterable<MirrorRecord> {
    return this.#mirrorsByTopicId.get(topicId)?.values() ?? []
  }

  /** Mirrors whose creation has begun and not ended. */
  creations(): MapIterator<MirrorCreationRecord> {
    return this.#creations.values()
  }

  creationOf(mirrorTopic: string): MirrorCreationRecord | undefined {
    for (const linkId of this.#creatingLinks) {
      const creation = this.#creations.get(stateKeyText(mirrorCreationKey(linkId, mirrorTopic)))
      if (creation) return creation
    }
    return undefined
  }

  /** True once a restore has decided to delete the mirror's topic, and until the new mirror has replaced its record. */
  isBeingReplaced({ mirrorTopic, topicId }: MirrorRecord): boolean {
    return this.creationOf(mirrorTopic)?.replaces?.topicId === topicId
  }

  /** For the data path, which keeps the text of its key. */
  sourceEpochs(keyText: string): SourceEpochsRecord | undefined {
    return this.#epochs.get(keyText)
  }

  epochRanges(topicId: Uuid, partition: number, sourceClusterId: string): readonly EpochRange[] {
    return this.#epochs.get(stateKeyText(sourceEpochsKey(topicId, partition, sourceClusterId)))?.ranges ?? []
  }

  /** Leader epochs of this cluster in which the partition was mirrored from that source, ascending. */
  ledEpochs(topicId: Uuid, partition: number, sourceClusterId: string): readonly number[] {
    return this.#epochs.get(stateKeyText(sourceEpochsKey(topicId, partition, sourceClusterId)))?.ledEpochs ?? []
  }

  gapState(topicId: Uuid, partition: number, sourceClusterId: string): GapState | undefined {
    return this.#epochs.get(stateKeyText(sourceEpochsKey(topicId, partition, sourceClusterId)))?.gaps
  }

  /** Keys of all epoch records, by destination topic. */
  epochKeysOf(topicId: Uuid): StateKey[] {
    return [...(this.#epochKeysByTopicId.get(topicId)?.values() ?? [])]
  }

  topicsWithEpochs(): MapIterator<Uuid> {
    return this.#epochKeysByTopicId.keys()
  }

  /** The offsets that this link last wrote for a group. Empty if it has written none. */
  groupOffsets(linkId: Uuid, group: string): readonly WrittenOffset[] {
    return this.#groupOffsets.get(stateKeyText(groupOffsetsKey(linkId, group)))?.written ?? []
  }

  groupsWrittenBy(linkId: Uuid): string[] {
    return [...this.#groupOffsets.values()].filter(record => record.linkId === linkId).map(({ group }) => group)
  }

  groupConfigs(linkId: Uuid, group: string): GroupConfigsRecord | undefined {
    return this.#groupConfigs.get(stateKeyText(groupConfigsKey(linkId, group)))
  }

  clearedOffsets(linkId: Uuid, group: string): readonly ClearedOffset[] {
    return this.#clearedOffsets.get(stateKeyText(clearedOffsetsKey(linkId, group)))?.offsets ?? []
  }

  groupsClearedBy(linkId: Uuid): string[] {
    return [...this.#clearedOffsets.values()].flatMap(record => (record.linkId === linkId ? record.group : []))
  }

  /** The keys of the link's group configs and cleared offsets. */
  groupDetailKeysOf(linkId: Uuid): StateKey[] {
    const configs = [...this.#groupConfigs.values()].filter(record => record.linkId === linkId)
    return [
      ...configs.map(({ group }) => groupConfigsKey(linkId, group)),
      ...this.groupsClearedBy(linkId).map(group => clearedOffsetsKey(linkId, group)),
    ]
  }

  /** The group offsets that wait for the new copy of their topic. */
  keptOffsets(linkId: Uuid): KeptOffsetsRecord[] {
    return [...this.#keptOffsets.values()].filter(record => record.linkId === linkId)
  }

  recovery(linkId: Uuid): RecoveryRecord | undefined {
    return this.#recoveries.get(stateKeyText(recoveryKey(linkId)))
  }

  cuts(): MapIterator<CutRecord> {
    return this.#cuts.values()
  }

  cutsOf(linkId: Uuid): CutRecord[] {
    return [...this.#cuts.values()].filter(cut => cut.linkId === linkId)
  }

  cut(linkId: Uuid, set: string): CutRecord | undefined {
    return this.#cuts.get(stateKeyText(cutKey(linkId, set)))
  }

  /** ACLs of this cluster that the link created. */
  ownedAcls(linkId: Uuid): AclBinding[] {
    return [...this.#ownedAcls.values()].filter(record => record.linkId === linkId).map(({ acl }) => acl)
  }

  ownsAcl(linkId: Uuid, acl: AclBinding): boolean {
    return this.#ownedAcls.has(stateKeyText(ownedAclKey(linkId, aclText(acl))))
  }

  isAclOwnedByAnother(linkId: Uuid, acl: AclBinding): boolean {
    return this.#links.values().some(link => link.linkId !== linkId && this.ownsAcl(link.linkId, acl))
  }

  /** The recorded ACLs that both clusters have had. An ACL that the link owns needs no such record. */
  commonAcls(linkId: Uuid): AclBinding[] {
    return [...this.#commonAcls.values()].filter(record => record.linkId === linkId).map(({ acl }) => acl)
  }

  isCommonAcl(linkId: Uuid, acl: AclBinding): boolean {
    return this.#commonAcls.has(stateKeyText(commonAclKey(linkId, aclText(acl))))
  }

  /** The ACLs that the link has deleted, and those that its source has lost. */
  keptAcls(linkId: Uuid): KeptAclRecord[] {
    return [...this.#keptAcls.values()].filter(record => record.linkId === linkId)
  }

  /** Why this link must not act: a record about it or its mirrors is unreadable. Undefined if it may act. */
  problemOf(linkId: Uuid): string | undefined {
    if (this.#garbage !== undefined) return this.#garbage
    for (const { key, reason } of this.#unreadable.values()) {
      if (key.scope === linkId) return reason
      for (const mirror of this.mirrorsOfTopic(key.scope)) if (mirror.linkId === linkId) return reason
    }
    return undefined
  }

  /** An unreadable record about a mirror of this name. While there is one, it is unknown if the topic is writable. */
  unreadableMirror(topic: string): UnreadableRecord | undefined {
    if (this.#unreadable.size === 0) return undefined
    return this.#unreadable.values().find(record => record.key.kind !== recordKinds.link && record.key.name === topic)
  }

  unreadable(): MapIterator<UnreadableRecord> {
    return this.#unreadable.values()
  }

  #readable(key: StateKey, store: (text: string) => void): void {
    const text = stateKeyText(key)
    this.#unreadable.delete(text)
    store(text)
  }

  #applyMirror(record: MirrorRecord): void {
    this.#lastSerial = Math.max(this.#lastSerial, record.serial ?? 0)
    this.#readable(mirrorKey(record.linkId, record.mirrorTopic), text => {
      this.#unindexMirror(text)
      this.#mirrors.set(text, record)
      const ofTopic = this.#mirrorsByTopicId.get(record.topicId) ?? new Map<string, MirrorRecord>()
      this.#mirrorsByTopicId.set(record.topicId, ofTopic.set(text, record))
    })
  }

  #applyEpochs(record: SourceEpochsRecord): void {
    const key = sourceEpochsKey(record.topicId, record.partition, record.sourceClusterId)
    this.#readable(key, text => {
      this.#epochs.set(text, record)
      const ofTopic = this.#epochKeysByTopicId.get(record.topicId) ?? new Map<string, StateKey>()
      this.#epochKeysByTopicId.set(record.topicId, ofTopic.set(text, key))
    })
  }

  #remove(key: StateKey): void {
    this.#readable(key, text => {
      this.#unindexMirror(text)
      if (text === stateKeyText(linkKey(key.scope))) this.#links.delete(key.scope)
      this.#mirrors.delete(text)
      if (this.#creations.delete(text) && this.#creations.size === 0) this.#creatingLinks.clear()
      this.#groupOffsets.delete(text)
      this.#groupConfigs.delete(text)
      this.#clearedOffsets.delete(text)
      this.#keptOffsets.delete(text)
      this.#ownedAcls.delete(text)
      this.#commonAcls.delete(text)
      this.#keptAcls.delete(text)
      this.#recoveries.delete(text)
      this.#cuts.delete(text)
      if (!this.#epochs.delete(text)) return
      const ofTopic = this.#epochKeysByTopicId.get(key.scope)
      ofTopic?.delete(text)
      if (ofTopic?.size === 0) this.#epochKeysByTopicId.delete(key.scope)
    })
  }

  #unindexMirror(text: string): void {
    const previous = this.#mirrors.get(text)
    if (!previous) return
    const ofTopic = this.#mirrorsByTopicId.get(previous.topicId)
    ofTopic?.delete(text)
    if (ofTopic?.size === 0) this.#mirrorsByTopicId.delete(previous.topicId)
  }
}
