/**
 * Fences calls from a deposed link coordinator. This node accepts only the leader of `__lockstep_state` in the newest
 * leader epoch that it has seen, in its metadata or in a call.
 */
import type { PartitionImage } from '../../../broker/metadata/metadata-image.ts'

/** A caller's claim to be the link coordinator. */
export interface ClaimedTerm {
  readonly nodeId: number
  /** The leader epoch of the state topic. */
  readonly term: number
}

export class CoordinatorTerms {
  readonly #state: () => Pick<PartitionImage, 'leader' | 'leaderEpoch'> | undefined
  #newest: ClaimedTerm = { nodeId: -1, term: -1 }

  /** `state` returns the partition of the state topic from this node's metadata. */
  constructor(state: () => Pick<PartitionImage, 'leader' | 'leaderEpoch'> | undefined) {
    this.#state = state
  }

  /**
   * Returns why the claim is rejected, or undefined. A newer term is accepted, because the caller's metadata may be
   * ahead of this node's. Accepting it ends all older terms.
   */
  refusal(claimed: ClaimedTerm): string | undefined {
    const { leader = -1, leaderEpoch = -1 } = this.#state() ?? {}
    const known = leaderEpoch > this.#newest.term ? { nodeId: leader, term: leaderEpoch } : this.#newest
    const { nodeId, term } = claimed
    if (term < known.term) return `term ${term} of node ${nodeId} has ended; the current term is ${known.term}`
    if (term === known.term && nodeId !== known.nodeId)
      return `term ${term} belongs to node ${known.nodeId}, not node ${nodeId}`
    this.#newest = claimed
    return undefined
  }
}
