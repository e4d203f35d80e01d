/** What an engine is made of; the composition root gives it. */
import type { Clock } from '../core/clock.ts'
import type { Logger } from '../core/logger.ts'
import type { Random } from '../core/random.ts'
import type { ClusterNodes } from './api/node-api.ts'
import type { Destination, SecretBox, SourceClusterFactory, StateLog, TailExports } from './ports/index.ts'

export interface EngineOptions {
  readonly stateLog: StateLog
  /** `__lockstep_status`; without it nothing is published. */
  readonly statusLog?: StateLog
  readonly destination: Destination
  /** Absent where there are no other nodes. */
  readonly nodes?: ClusterNodes
  readonly sources: SourceClusterFactory
  /** Without it links cannot have secrets. */
  readonly secrets?: SecretBox
  /** Without it nothing can be exported before it is cut off. */
  readonly tailExports?: TailExports
  /** How long a reverse waits for transactions that are open in the topic; default 60 s. */
  readonly reverseTransactionWaitMs?: number
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}
