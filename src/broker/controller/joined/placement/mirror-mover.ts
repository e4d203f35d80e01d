/** Carries out moves of mirror partitions between Lockstep nodes, and empties nodes; REST asks it. */

import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { ApiError } from '../../../metadata/api-error.ts'
import type { ClusterCommands } from '../../../metadata/cluster-commands.ts'
import type { Controller } from '../../../metadata/controller-port.ts'
import { lockstepNodes } from '../../../metadata/lockstep-nodes.ts'
import type { MetadataImage, TopicImage } from '../../../metadata/metadata-image.ts'
import { alterNodeConfigs } from '../../../metadata/placement/node-configs.ts'
import { type PinRequest, pinChanges, pinRemovals } from '../../../metadata/placement/pins.ts'
import { DRAINING_CONFIG, isDraining } from '../../../metadata/placement/usable-brokers.ts'
import { joinedError } from '../joined-errors.ts'
import { type MovePlan, type PlannedMove, planDrain, planMove } from './move-plan.ts'
import { replaceReassignments } from './replace-reassignments.ts'
import type { TopicOwner } from './topic-owner.ts'

export interface MirrorMoverOptions {
  readonly controller: Pick<Controller, 'image' | 'incrementalAlterConfigs'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
  readonly ownerOf: (topic: TopicImage) => TopicOwner
  /** Why `ownerOf` may not know all mirrors, if it may not. */
  readonly outdatedState?: () => string | undefined
  readonly logger?: Logger
}

/** A move and what became of it: asked for, and done as soon as whoever is to lead is in sync. */
export interface MoveOutcome extends PlannedMove {
  /** Null = accepted, or only planned. */
  readonly error: string | null
}

export interface MoveOptions {
  /** Tells the plan, changes nothing. */
  readonly dryRun: boolean
}

const BATCH_MAX = 200
const UNPIN_RETRY_MS = 5 * 60_000

export class MirrorMover {
  readonly #options: MirrorMoverOptions
  /** Concurrent moves within one topic change the same config. */
  readonly #pinning = new SerialQueue()
  #unpinFromMs = Number.NEGATIVE_INFINITY

  constructor(options: MirrorMoverOptions) {
    this.#options = options
  }

  /** `node` leads the partitions of these mirrors from now on. Null returns them to the balancer. Rejects with MOVE_REFUSED. */
  async move(
    request: {
      readonly node: number | null
      readonly topicIds: readonly Uuid[]
      readonly partition?: number | undefined
    },
    { dryRun }: MoveOptions,
  ): Promise<MoveOutcome[]> {
    const { image } = this.#options.controller
    const topics = request.topicIds.flatMap(id => image.topics.get(id) ?? [])
    const { node, partition } = request
    const plan = node === null ? { moves: [], problem: undefined } : planMove(image, { node, topics, partition })
    const refused = plan.problem === undefined && !dryRun ? await this.#pin({ node, topics, partition }) : undefined
    if (refused !== undefined) {
      if (node === null) throw joinedError('MOVE_REFUSED', { why: `the pins could not be removed: ${refused}` })
      // A move also repairs a mirror that no node leads, so a policy on configs must not prevent it.
      this.#options.logger?.warn('the moved partitions could not be pinned, so they may move again', { error: refused })
    }
    return await this.#carryOut(plan, dryRun)
  }

  /**
   * Moves everything of ours away from `node`, which gets no new mirrors until `resume`. The node need not be alive.
   * Rejects with MOVE_REFUSED, having changed nothing, where no other node could take over.
   */
  async drain(node: number, { dryRun }: MoveOptions): Promise<MoveOutcome[]> {
    const outdated = this.#options.outdatedState?.()
    if (outdated !== undefined)
      throw joinedError('MOVE_REFUSED', {
        why:
          `${outdated}, so it does not know all mirrors. ` +
          'Run the command against the link coordinator, or stop that node and try again',
      })
    const { image } = this.#options.controller
    const topics = [...image.topics.values()].filter(topic =>
      ['mirror', 'promoted', 'own'].includes(this.#options.ownerOf(topic)),
    )
    const plan = planDrain(image, { node, topics })
    if (plan.problem === undefined && !dryRun) await this.#setDraining(node, true)
    return await this.#carryOut(plan, dryRun)
  }

  /** The node may get new mirrors again. */
  async resume(node: number): Promise<void> {
    if (isDraining(this.#options.controller.image, node)) await this.#setDraining(node, false)
  }

  /** Each node calls this for itself, because an uninstall cannot change the configs of a node that has stopped. */
  async unpinFormerMirrors(node: number, nowMs: number): Promise<void> {
    if (nowMs < this.#unpinFromMs) return
    const { controller, ownerOf } = this.#options
    const removals = pinRemovals(controller.image, node, topic => ownerOf(topic) === 'foreign')
    const refused = await alterNodeConfigs(controller, node, removals.slice(0, BATCH_MAX))
    if (refused === undefined) return
    this.#unpinFromMs = nowMs + UNPIN_RETRY_MS
    throw new Error(refused)
  }

  /** Resolves to the controller's reason if it refuses. The old pins go first, so that no partition ever has two. */
  #pin(request: PinRequest): Promise<string | undefined> {
    const { controller } = this.#options
    return this.#pinning.run(async () => {
      const others = lockstepNodes(controller.image).flatMap(({ brokerId }) =>
        brokerId === request.node ? [] : brokerId,
      )
      for (const holder of others.concat(request.node ?? [])) {
        const changes = pinChanges(controller.image, holder, request)
        for (let index = 0; index < changes.length; index += BATCH_MAX) {
          const refused = await alterNodeConfigs(controller, holder, changes.slice(index, index + BATCH_MAX))
          if (refused !== undefined) return refused
        }
      }
      return undefined
    })
  }

  async #setDraining(node: number, draining: boolean): Promise<void> {
    const refused = await alterNodeConfigs(this.#options.controller, node, [
      [DRAINING_CONFIG, draining ? 'true' : null],
    ])
    if (refused) throw joinedError('MOVE_REFUSED', { why: `${DRAINING_CONFIG} could not be changed: ${refused}` })
  }

  async #carryOut({ moves, problem }: MovePlan, dryRun: boolean): Promise<MoveOutcome[]> {
    if (problem !== undefined) throw joinedError('MOVE_REFUSED', { why: problem })
    if (dryRun) return moves.map(move => ({ ...move, error: null }))
    const outcomes: MoveOutcome[] = []
    for (let index = 0; index < moves.length; index += BATCH_MAX)
      outcomes.push(...(await this.#requestMoves(moves.slice(index, index + BATCH_MAX))))
    return outcomes
  }

  async #requestMoves(moves: readonly PlannedMove[]): Promise<MoveOutcome[]> {
    const { cluster } = this.#options.controller
    const responses = await replaceReassignments(
      this.#options.controller,
      moves.map(({ topic, partition, to }) => ({ topic, partition, replicas: to })),
    )
    const errors = new Map(responses.map(response => [`${response.topic}-${response.partition}`, refusal(response)]))
    const outcomes = moves.map(move => ({ ...move, error: errors.get(`${move.topic}-${move.partition}`) ?? null }))
    // Who is in sync leads at once; the others are elected by themselves when they have caught up.
    const ready = outcomes.filter(({ error, copies, topic, partition, to }) => {
      const placed = partitionNamed(this.#options.controller.image, topic, partition)
      return error === null && !copies && placed?.leader !== to[0]
    })
    if (ready.length > 0)
      await cluster.electLeaders(
        'preferred',
        ready.map(({ topic, partition }) => ({ topic, partition })),
      )
    return outcomes
  }
}

const refusal = ({ errorCode, errorMessage }: ApiError): string | null =>
  errorCode === ErrorCode.NONE ? null : (errorMessage ?? errorName(errorCode))

function partitionNamed(image: MetadataImage, topic: string, partition: number) {
  const id = image.topicIds.get(topic)
  return id === undefined ? undefined : image.topics.get(id)?.partitions[partition]
}
