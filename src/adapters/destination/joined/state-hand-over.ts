/** Moves the leadership of `__lockstep_state` to another Lockstep node, when this one lacks a secret key. */
import type { ClusterCommands } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { lockstepNode } from '../../../broker/metadata/lockstep-nodes.ts'
import { reassignmentGoal, withPreferredLeader } from '../../../broker/metadata/placement/reassignment.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { OwnTopic } from './own-topic.ts'

interface StateHandOverOptions {
  readonly brokerId: number
  readonly state: Pick<OwnTopic, 'name' | 'partition'>
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
}

/** Tries each node once while it stays in sync. Otherwise nodes that all lack the key would pass the role for ever. */
export class StateHandOver {
  readonly #options: StateHandOverOptions
  #tried = new Set<number>()

  constructor(options: StateHandOverOptions) {
    this.#options = options
  }

  /** The node to try next, if any. Must be called for every image, to notice nodes that leave and come back. */
  nextCandidate(): number | undefined {
    const { brokerId, state, controller } = this.#options
    if (!state.partition) return undefined
    const { leader, isr } = state.partition
    const inSync = reassignmentGoal(state.partition).filter(
      id => id !== brokerId && isr.includes(id) && lockstepNode(controller.image, id)?.isActive,
    )
    this.#tried = new Set(inSync.filter(id => this.#tried.has(id)))
    if (leader !== brokerId) return undefined
    return inSync.find(id => !this.#tried.has(id))
  }

  /** Resolves to false if there is no candidate. Rejects with the controller's error. */
  async run(): Promise<boolean> {
    const { brokerId, state, controller } = this.#options
    const next = this.nextCandidate()
    if (next === undefined || !state.partition) return false
    const replicas = withPreferredLeader(controller.image, state.partition, next)
    const order = [...replicas.filter(id => id !== brokerId), ...replicas.filter(id => id === brokerId)]
    const named = { topic: state.name, partition: 0 }
    const [moved] = await controller.cluster.alterPartitionReassignments([{ ...named, replicas: order }])
    if (moved && moved.errorCode !== ErrorCode.NONE) throw new Error(moved.errorMessage ?? errorName(moved.errorCode))
    const [elected] = await controller.cluster.electLeaders('preferred', [named])
    const code = elected?.errorCode ?? ErrorCode.NONE
    if (code !== ErrorCode.NONE && code !== ErrorCode.ELECTION_NOT_NEEDED)
      throw new Error(elected?.errorMessage ?? errorName(code))
    this.#tried.add(next)
    return true
  }
}
