/** The dependencies that all parts of the engine share. */
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { OtherNodes } from '../mirror/other-nodes.ts'
import type { IncidentCounts } from '../mirror/partition/partition-metrics.ts'
import type {
  Destination,
  DestinationAdmin,
  OpenSchemaSync,
  SecretBox,
  SourceClusterFactory,
  TailExports,
} from '../ports/index.ts'
import type { KnownChains } from '../remote/status/known-chains.ts'
import type { DiscoveredTopic } from '../remote/topics/auto-creation.ts'
import type { DesiredState } from '../state/desired-state.ts'
import type { KeyedQueues } from '../state/keyed-queues.ts'
import type { LinkChanges } from '../state/link-changes.ts'
import type { MirrorChanges } from '../state/mirror-changes.ts'
import type { MirrorTopicConfigs } from '../state/mirror-topic-configs.ts'
import type { StateJournal } from '../state/state-journal.ts'

export interface EngineParts {
  readonly desired: DesiredState
  readonly journal: StateJournal
  readonly changes: MirrorChanges
  readonly linkChanges: LinkChanges
  /** Serializes the operations that use the same queue name. */
  readonly operations: KeyedQueues
  readonly destination: Destination
  /**
   * Throws NotLinkCoordinator unless this node coordinates now. Call it for each change, and do not keep the result.
   */
  readonly admin: () => DestinationAdmin
  /** The engine reads and changes the configs of mirror topics only through this. */
  readonly topicConfigs: MirrorTopicConfigs
  readonly sources: SourceClusterFactory
  /** Encrypts the secrets of links. Without it, a link cannot have secrets. */
  readonly secrets: SecretBox | undefined
  /** Stores the records that a restore truncates. Without it, they cannot be exported. */
  readonly tailExports: TailExports | undefined
  /** Without it, schema sync fails. */
  readonly openSchemaSync: OpenSchemaSync | undefined
  readonly incidents: IncidentCounts
  /** The upstream topics of each mirror of this cluster. */
  readonly chains: KnownChains
  /** Creates a mirror for auto-create, if the topic still qualifies. See `createDiscoveredMirror`. */
  readonly createDiscovered: (linkId: Uuid, discovered: DiscoveredTopic, signal: AbortSignal) => Promise<void>
  /** Gives the link its peer's id, unless it has mirrors. Resolves to true if a link then has that id. */
  readonly adoptPeerId: (linkId: Uuid, peerId: Uuid) => Promise<boolean>
  /** The other nodes of this cluster, each of which mirrors the partitions that it leads. */
  readonly nodes: OtherNodes
  /** The mirror topics that this node must not fetch, because a coordinator on another node holds them. */
  readonly frozenTopicIds: Set<Uuid>
  /** The Produce requests that this node forwards. See `Forwarder`. */
  readonly forwarding: { drain(topicId: Uuid): Promise<void> }
  /** True if this node is the link coordinator. Other nodes only mirror the partitions that they lead. */
  readonly coordinates: () => boolean
  /**
   * Resolves when no write of an earlier link coordinator can still arrive. Such a write could undo a synced offset,
   * the offset clamp or the release of a stop.
   */
  readonly undisturbed: () => Promise<void>
  /** True while `undisturbed` would wait. */
  readonly expectsLateRequests: () => boolean
  /** Resolves when the current state is published to other clusters. */
  readonly published: () => Promise<void>
  /** How long a reverse waits for transactions that are open in the topic. */
  readonly reverseTransactionWaitMs: number
  /** Why new connections fail because of this node's own credentials. */
  readonly credentialsError?: (() => string | undefined) | undefined
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}
