/** The types of an ISR change in flight. */
import type { Uuid } from '../../../core/uuid.ts'

/** A proposed ISR. The controller applies it by compare-and-set on both epochs. */
export interface IsrProposal {
  readonly isr: readonly number[]
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  /** The broker epochs of the members (KIP-903), or -1 for one that has not fetched. */
  readonly memberEpochs: ReadonlyMap<number, number>
}

/** The part of a led partition that IsrChanges uses. */
export interface IsrHolder {
  readonly name: string
  readonly topicId: Uuid
  readonly index: number
  readonly isrProposal: IsrProposal | undefined
  readonly unavailable: Error | undefined
  /** Called when the controller has rejected the proposal and can never commit it. */
  isrRefused(proposal: IsrProposal): void
}
