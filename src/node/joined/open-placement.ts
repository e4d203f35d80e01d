/**
 * Wires what decides where partitions live in a joined cluster: the evictor, the watch over mirrors, the keepers of own
 * topics and of stand-ins, the mover; called by the start.
 */

import { CheckLoop } from '../../broker/controller/joined/placement/check-loop.ts'
import { Evictor } from '../../broker/controller/joined/placement/evictor.ts'
import { FollowUps } from '../../broker/controller/joined/placement/follow-ups.ts'
import { javaReplicas } from '../../broker/controller/joined/placement/java-replicas.ts'
import { MirrorMover } from '../../broker/controller/joined/placement/mirror-mover.ts'
import { MirrorWatch } from '../../broker/controller/joined/placement/mirror-watch.ts'
import { OwnTopicKeeper } from '../../broker/controller/joined/placement/own-topic-keeper.ts'
import { StalledRemovals } from '../../broker/controller/joined/placement/stalled-removals.ts'
import { StandbyKeeper } from '../../broker/controller/joined/placement/standby-keeper.ts'
import { type TopicOwnersOptions, topicOwners } from '../../broker/controller/joined/placement/topic-owner.ts'
import { configLayers } from '../../broker/metadata/config-resolution.ts'
import type { Controller } from '../../broker/metadata/controller-port.ts'
import { minInsyncReplicas } from '../../broker/metadata/topic-settings.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import type { Startup } from '../startup.ts'
import { placementMetrics } from './placement-metrics.ts'

export interface PlacementParts {
  readonly nodeId: number
  /** The server's properties. */
  readonly file: ReadonlyMap<string, string>
  readonly controller: Controller
  readonly statusOf: TopicOwnersOptions['statusOf']
  readonly outdatedState: TopicOwnersOptions['outdatedState']
  /** Why this node may not lead a partition of a mirror again, if it may not. */
  readonly leadingProblem: (topicId: Uuid, partition: number) => string | undefined
  /** Is it a mirror that is neither on its way to become one nor to stop? */
  readonly isMirroring: (topicId: Uuid) => boolean
  /** True while the state of the links forbids moves that only spread the work. */
  readonly keepsLeaders: () => boolean
  readonly isInRetryWindow: (topicId: Uuid) => boolean
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export interface Placement {
  readonly evictor: Evictor
  readonly watch: MirrorWatch
  readonly mover: MirrorMover
  readonly metrics: MetricsSource
}

/** They act from now on, whether or not this node is registered: what an earlier life left here goes too. */
export async function openPlacement(parts: PlacementParts, startup: Startup): Promise<Placement> {
  const {
    nodeId: brokerId,
    file,
    controller,
    statusOf,
    outdatedState,
    leadingProblem,
    isMirroring,
    clock,
    random,
  } = parts
  const logger = parts.logger.child({ component: 'placement' })
  const ownerOf = topicOwners({
    image: () => controller.image,
    statusOf,
    outdatedState,
    isInRetryWindow: parts.isInRetryWindow,
    clock,
  })
  const shared = { brokerId, controller, ownerOf, clock, logger }
  const followUps = new FollowUps(shared)
  const evictor = new Evictor({ ...shared, followUps, random })
  const watch = new MirrorWatch({ ...shared, leadingProblem })
  const keeper = new OwnTopicKeeper(shared)
  for (const each of [followUps, evictor, watch, keeper, new StalledRemovals({ ...shared, followUps })]) {
    await controller.subscribe(each)
    startup.onStop(each.name, () => each.close())
    each.start()
  }
  const standbys = new StandbyKeeper({
    ...shared,
    isMirroring: ({ id }) => isMirroring(id),
    keepsLeaders: parts.keepsLeaders,
  })
  startup.onStop('standby placement', () => standbys.close())
  standbys.start()
  const mover = new MirrorMover({ controller, ownerOf, outdatedState, logger })
  const unpinning = new CheckLoop({
    clock,
    check: () => mover.unpinFormerMirrors(brokerId, clock.monotonicMs()).then(() => false),
    failed: error => logger.warn('could not remove the pins of former mirrors', { reason: messageOf(error) }),
  })
  startup.onStop('removal of pins', () => unpinning.close())
  unpinning.start()
  const minInsync = (topic: string) => minInsyncReplicas(configLayers(controller.image, { brokerId, file, topic }))
  const metrics = placementMetrics({
    evictor,
    watch,
    javaReplicas: () => {
      const { image } = controller
      const mirrors = image.topics.values().filter(topic => ownerOf(topic) === 'mirror')
      return javaReplicas({ image, leader: brokerId, mirrors, minInsync })
    },
  })
  return { evictor, watch, mover, metrics }
}
