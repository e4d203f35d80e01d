/**
 * The write fence of joined mode. A Kafka broker that becomes the leader of a mirror would accept client writes, so
 * topic configs and ACLs block them, even while no node runs. Must be subscribed to the controller.
 */

import { type AclEntry, AclPermission } from '../../../broker/metadata/acl.ts'
import type { Controller, ImageSubscriber } from '../../../broker/metadata/controller-port.ts'
import { isLockstepNode } from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataDelta } from '../../../broker/metadata/metadata-delta.ts'
import {
  ConfigResourceType,
  configOverrides,
  type MetadataImage,
  type TopicImage,
} from '../../../broker/metadata/metadata-image.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { checkGrant, coveredBy } from '../../../core/vocabulary/evidence.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import {
  blockerText,
  type ExternalFence,
  type FenceAcl,
  type FenceAdmin,
  type FenceChange,
  type FenceKind,
  type ForwardingFence,
  type HandOverCompletion,
  type HandOverPreview,
  type LeadershipTransfer,
  type RefusedConfig,
  refusalWarnings,
} from '../../../link/ports/index.ts'
import { type ConfigChanges, SIZE_LIMIT } from '../accepted-configs.ts'
import { changeConfigs } from '../config-changes.ts'
import { aclCreations, aclDeletions, type Command, configRequests, requireSuccess } from '../controller-batches.ts'
import { type PlannedRelease, ReleaseValidator } from '../release-checks.ts'
import {
  aclsAbout,
  allowAll,
  type ClusterSecurity,
  denyWrite,
  fenceAclsOf,
  fenceConfigs,
  forwardingConfigs,
  hasSizeLimit,
  missingAcls,
  missingConfigs,
  obsoleteAllows,
  overriddenKeys,
} from './fence-values.ts'
import { forwardingRisks } from './forwarding-risks.ts'
import { isTakenAway } from './hand-over-plan.ts'
import { type BrokerReport, HandOverPropagation, type HandOverPropagationOptions } from './hand-over-propagation.ts'
import { TopicHandOver, type TopicHandOverOptions } from './topic-hand-over.ts'
import { TopicTakeover, type TopicTakeoverOptions } from './topic-takeover.ts'

export interface JoinedFenceOptions extends TopicHandOverOptions {
  readonly controller: TopicTakeoverOptions['controller'] & Pick<Controller, 'acls' | 'incrementalAlterConfigs'>
  readonly client: TopicHandOverOptions['client'] &
    TopicTakeoverOptions['client'] &
    HandOverPropagationOptions['client']
  /** Undefined if the cluster has no authorizer. */
  readonly security: ClusterSecurity | undefined
  /** The kind of the topic's fence, according to the link state. */
  readonly kindOf: (topicId: Uuid) => FenceKind
  /** The brokers' default of a topic config. */
  readonly defaultOf?: (key: string) => string | null | undefined
}

type Listener = (topicIds: readonly Uuid[]) => void

export class JoinedFence implements ExternalFence, FenceAdmin, LeadershipTransfer, ImageSubscriber {
  readonly name = 'write fence'
  readonly overriddenConfigs: ReadonlySet<string> = new Set(fenceConfigs.keys())
  readonly forwarding: ForwardingFence = {
    overriddenConfigs: new Set(forwardingConfigs.keys()),
    risks: mirrors => forwardingRisks(this.#options.controller.image, mirrors),
    presentAcls: topic => fenceAclsOf(this.#options.controller.image, topic, this.#options.security).map(nameOf),
    lacksAllow: () => this.#options.security?.allowsIfNoAcl === false,
    hasSizeLimit: topic => hasSizeLimit(this.#options.controller.image, topic),
  }
  readonly releases: ReleaseValidator
  readonly #options: JoinedFenceOptions
  readonly #handOver: TopicHandOver
  readonly #takeover: TopicTakeover
  readonly #propagation: HandOverPropagation
  readonly #alter: ReturnType<typeof configRequests>
  readonly #validate: ReturnType<typeof configRequests>
  readonly #limits = new Map<string, number>()
  readonly #createAcl: Command<AclEntry>
  readonly #deleteAcl: Command<AclEntry>
  readonly #listeners = new Set<Listener>()

  constructor(options: JoinedFenceOptions) {
    this.#options = options
    this.#handOver = new TopicHandOver(options)
    this.#takeover = new TopicTakeover(options)
    this.#propagation = new HandOverPropagation(options)
    this.#alter = configRequests(options.controller, { validateOnly: false })
    this.#validate = configRequests(options.controller, { validateOnly: true })
    const plan = (topicId: Uuid, intended: ReadonlyMap<string, string>) => this.#planRelease(topicId, intended)
    this.releases = new ReleaseValidator({ plan, blocksWrites, clock: options.clock })
    this.#createAcl = aclCreations(options.controller.acls)
    this.#deleteAcl = aclDeletions(options.controller.acls)
  }

  /** The configs to create a mirror with: the intended ones, overridden by the fence. */
  configsOf(meant: ReadonlyMap<string, string>, kind: FenceKind = 'standard'): ReadonlyMap<string, string> {
    return new Map([...meant, ...fenceConfigs, ...(kind === 'forwarding' ? forwardingConfigs : [])])
  }

  /** Creates the fence ACLs before the topic exists, so that clients can never write to it. */
  async guard(topic: string): Promise<void> {
    await this.#createAcls(topic, missingAcls(this.#options.controller.image, topic, this.#options.security))
  }

  /** Undoes `guard` after the topic's creation has failed. */
  async unguard(topic: string, keptAcls?: readonly FenceAcl[]): Promise<void> {
    await this.#deleteAcls(topic, keptAcls)
  }

  async restore(topicId: Uuid): Promise<readonly string[]> {
    const { controller, security, kindOf } = this.#options
    const topic = controller.image.topics.get(topicId)
    if (!topic) return []
    const kind = kindOf(topicId)
    const configs = missingConfigs(controller.image, topic.name, this.configsOf(new Map(), kind))
    const acls = kind === 'standard' ? missingAcls(controller.image, topic.name, security) : []
    await this.#setConfigs(topic.name, configs)
    await this.#createAcls(topic.name, acls)
    return [...configs.keys(), ...acls.map(textOf)]
  }

  /** Adds the new fence before it removes the old one. Brokers apply both in the order of the metadata log. */
  async change({ topicId, kind, configs, keptAcls }: FenceChange): Promise<void> {
    const { controller, security } = this.#options
    const topic = controller.image.topics.get(topicId)?.name
    if (topic === undefined) return
    if (kind === 'forwarding') {
      await this.#setConfigs(topic, this.#changes(topic, forwardingConfigs.keys(), forwardingConfigs))
      await this.#deleteAcls(topic, keptAcls)
    } else {
      await this.#createAcls(topic, missingAcls(controller.image, topic, security))
      await this.#setConfigs(topic, this.#changes(topic, forwardingConfigs.keys(), configs))
    }
  }

  obsoleteAllows(): readonly AclEntry[] {
    const { controller, security, kindOf } = this.#options
    return obsoleteAllows(controller.image, security).filter(({ resourceName }) => {
      const topicId = controller.image.topicIds.get(resourceName)
      return topicId === undefined || kindOf(topicId) !== 'forwarding'
    })
  }

  stage(topicId: Uuid): Promise<string | undefined> {
    return this.#takeover.stage(topicId)
  }

  async unstage(of: Pick<HandOverCompletion, 'topicId' | 'plan' | 'keptPartitions'>): Promise<void> {
    const request = { ...of, action: 'failover', endOffsets: [], configs: new Map() } as const
    await this.#handOver.handOver(request)
    await this.#handOver.grow(request)
  }

  async blockWrites(topicId: Uuid): Promise<void> {
    await this.restore(topicId)
    await this.#takeover.blockWrites(topicId)
  }

  /** Fences first, because the current leader would otherwise accept client writes until this node is elected. */
  async takeOver(topicId: Uuid): Promise<void> {
    await this.restore(topicId)
    await this.#takeover.lead(topicId)
  }

  deposeOtherNodes(topicId: Uuid): Promise<void> {
    return this.#takeover.deposeOtherNodes(topicId)
  }

  async forget(topic: string, keptAcls?: readonly FenceAcl[]): Promise<void> {
    if (!this.#options.controller.image.topicIds.has(topic)) await this.#deleteAcls(topic, keptAcls)
  }

  onDisturbed(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  onImage(image: MetadataImage, delta: MetadataDelta): void {
    for (const topicId of delta.changedTopics.keys()) if (!image.topics.has(topicId)) this.releases.end(topicId)
    if (this.#listeners.size === 0) return
    const touched = new Set(delta.changedTopics.keys())
    for (const { type, name } of delta.changedConfigs) {
      const topicId = type === ConfigResourceType.TOPIC ? image.topicIds.get(name) : undefined
      if (topicId !== undefined) touched.add(topicId)
    }
    if (delta.aclsChanged && this.#options.security)
      for (const topic of image.topics.values()) if (isNearUs(image, topic)) touched.add(topic.id)
    if (touched.size > 0) for (const listener of this.#listeners) listener([...touched])
  }

  weakness(): undefined {}

  /** The fence denies `User:*`, and no principal by name. */
  deniedWriters(): readonly string[] {
    return []
  }

  /** The fence's configs are fixed. */
  async follow(): Promise<void> {}

  /** The nodes need no access of their own. */
  async withdraw(): Promise<void> {}

  isTakenAway(topicId: Uuid, partition: number): boolean {
    const { image } = this.#options.controller
    return isTakenAway(image, image.topics.get(topicId)?.partitions[partition])
  }

  preview(topicId: Uuid, action: HandOverCompletion['action']): Promise<HandOverPreview> {
    return this.#handOver.preview(topicId, action)
  }

  plan(topicId: Uuid): string {
    return this.#handOver.plan(topicId)
  }

  /**
   * Removes the fence once no Lockstep node is a replica, and before adding the out-of-sync brokers, which may be down.
   * A forwarding fence is removed before the reassignment, because producers follow the leadership at once and would
   * not retry its error. The brokers have the whole log by then, so one that leads early may accept writes.
   */
  async handOver(request: HandOverCompletion): Promise<readonly Warning[]> {
    let silent: readonly BrokerReport[] | undefined
    const keepsConfigs = this.#isReleased(request)
    const unfence = async (mirror: TopicImage, leaders: readonly number[]): Promise<void> => {
      await this.#takeOff(mirror, request, keepsConfigs)
      silent = await this.#propagation.waitFor(mirror, leaders)
    }
    const forwards = this.#options.kindOf(request.topicId) === 'forwarding'
    const warnings = await this.#handOver.handOver(request, forwards ? unfence : undefined)
    const topic = this.#options.controller.image.topics.get(request.topicId)
    if (!topic) return warnings
    const refused = await this.#takeOff(topic, request, keepsConfigs)
    await this.#handOver.grow(request)
    return [
      ...refusalWarnings(topic.name, refused),
      ...warnings,
      ...coded('BROKER_UNAVAILABLE', ...(await this.#propagation.wait(topic.id, silent))),
    ]
  }

  /** True if an earlier attempt or the kill switch has restored the configs. Users may have changed them since. */
  #isReleased({ topicId, endOffsets }: HandOverCompletion): boolean {
    const { image } = this.#options.controller
    const topic = image.topics.get(topicId)
    if (!topic || this.forwarding.hasSizeLimit(topic.name)) return false
    // Partitions that were added since never belonged to the mirror.
    return topic.partitions.slice(0, endOffsets.length || undefined).every(placed => isTakenAway(image, placed))
  }

  async #takeOff(
    topic: TopicImage,
    { configs: meant, keptAcls }: HandOverCompletion,
    keepsConfigs: boolean,
  ): Promise<readonly RefusedConfig[]> {
    const { target, changes } = this.#planRelease(topic.id, meant)
    // A refused size limit no longer blocks writes once the operator has set another.
    const refused = keepsConfigs
      ? this.releases.refused(topic.id).filter(config => !blocksWrites(config))
      : await changeConfigs(target, changes)
    this.releases.end(topic.id, refused)
    const blocker = refused.find(blocksWrites)
    if (blocker) throw new Error(blockerText(blocker))
    await this.#deleteAcls(topic.name, keptAcls)
    return refused
  }

  #planRelease(topicId: Uuid, intended: ReadonlyMap<string, string>): PlannedRelease {
    const { controller, kindOf } = this.#options
    const name = controller.image.topics.get(topicId)?.name
    if (name === undefined) throw new Error(`topic ${topicId} does not exist on this cluster`)
    return {
      changes: this.#changes(name, overriddenKeys(kindOf(topicId)), intended),
      target: {
        overrides: this.#overrides(name),
        defaultOf: key => this.#options.defaultOf?.(key),
        limits: this.#limits,
        validate: changes => this.#validate(name, changes),
        alter: changes => this.#alter(name, changes),
      },
    }
  }

  #overrides(topic: string): ReadonlyMap<string, string> {
    return configOverrides(this.#options.controller.image, { type: ConfigResourceType.TOPIC, name: topic })
  }

  /** Sets the overrides of `keys` to `values`, and deletes those that have no value. */
  #changes(topic: string, keys: Iterable<string>, values: ReadonlyMap<string, string>): ConfigChanges {
    const overrides = this.#overrides(topic)
    return new Map(
      [...keys].flatMap(key => {
        const value = values.get(key)
        return overrides.get(key) === value ? [] : [[key, value ?? null]]
      }),
    )
  }

  async #setConfigs(topic: string, changes: ConfigChanges): Promise<void> {
    if (changes.size > 0)
      requireSuccess(await this.#alter(topic, changes), `${[...changes.keys()].join(', ')} could not be set`)
  }

  /**
   * One topic's ACLs are created in order: the ALLOW entry must exist before the DENY entry ends the default access.
   */
  async #createAcls(topic: string, acls: readonly AclEntry[]): Promise<void> {
    if (acls.length === 0) return
    const { controller, security } = this.#options
    checkGrant(topic, {
      hasAcl: aclsAbout(controller.image, topic).length > 0,
      allowsIfNoAcl: security?.allowsIfNoAcl,
      keepsAccess: acls[0]?.permissionType === AclPermission.ALLOW,
    })
    for (const acl of acls) requireSuccess(await this.#createAcl(acl), `${textOf(acl)} could not be created`)
  }

  async #deleteAcls(topic: string, kept: readonly FenceAcl[] = []): Promise<void> {
    const { controller, security } = this.#options
    const created = security?.allowsIfNoAcl ? [denyWrite(topic), allowAll(topic)] : [denyWrite(topic)]
    const recorded = created.filter(acl => !kept.includes(nameOf(acl)))
    const present = fenceAclsOf(controller.image, topic, security)
    for (const acl of coveredBy(present, { reason: 'ownership_record', recorded }))
      requireSuccess(await this.#deleteAcl(acl), `${textOf(acl)} could not be deleted`)
  }
}

const blocksWrites = ({ key, kept }: RefusedConfig): boolean => key === SIZE_LIMIT && kept === fenceConfigs.get(key)

const nameOf = (acl: AclEntry): FenceAcl => (acl.permissionType === AclPermission.DENY ? 'deny' : 'allow')

const textOf = (acl: AclEntry): string => (nameOf(acl) === 'deny' ? 'the DENY WRITE ACL' : 'the ALLOW ALL ACL')

/** True if a Lockstep node is a replica of any partition. */
const isNearUs = (image: MetadataImage, topic: TopicImage): boolean =>
  topic.partitions.some(({ replicas }) => replicas.some(id => isLockstepNode(image, id)))
