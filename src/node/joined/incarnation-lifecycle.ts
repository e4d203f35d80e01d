/**
 * The life of one incarnation of a joined node: begun with the data directory, ended by handing over, by a clean stop,
 * or by a crash. Called by the start.
 */
import { BrokerIncarnation } from '../../broker/controller/joined/broker-incarnation.ts'
import type { ClusterMembership } from '../../broker/controller/joined/cluster-membership.ts'
import type { FileSystem } from '../../broker/log/file-system.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Startup } from '../startup.ts'
import { lockScope } from './lock-scope.ts'

/** What happened to an incarnation, told by the start and the stop; decides what the next life may claim. */
export class IncarnationLifecycle {
  readonly incarnation: BrokerIncarnation
  #started = false
  #leaving = false
  #storeIsClean = false

  constructor(incarnation: BrokerIncarnation) {
    this.incarnation = incarnation
  }

  /**
   * The cluster has taken us. What fails before is a crash: it changed nothing that the next life could not go on with.
   */
  hasStarted(): void {
    this.#started = true
  }

  /** To be awaited before the controller is asked to take the leaderships: this incarnation can never serve again. */
  async leave(): Promise<void> {
    this.#leaving = true
    await this.incarnation.leaving()
  }

  readonly storeClosed = ({ clean }: { readonly clean: boolean }): void => {
    this.#storeIsClean = clean
  }

  /** Written when all logs are closed. */
  async end(): Promise<void> {
    if (this.#started && this.#storeIsClean) await this.incarnation.ended(this.#leaving ? 'handed-over' : 'clean')
  }
}

/** To be called before the log store is opened: it ends after that is closed. */
export async function beginIncarnation(
  of: { readonly fs: FileSystem; readonly directory: string; readonly logger: Logger },
  startup: Startup,
): Promise<IncarnationLifecycle> {
  const { fs, directory } = of
  const incarnation = await BrokerIncarnation.begin({ fs, directory, lockScope: await lockScope(directory) })
  const lifecycle = new IncarnationLifecycle(incarnation)
  startup.onStop('incarnation', () => lifecycle.end())
  return lifecycle
}

/** How long the cluster may take to move our leaderships; a node has 30 s for its whole stop. */
const HAND_OVER_MS = 15_000

/**
 * Asks the controller to move all leaderships away while this node still serves. Never rejects: what is not moved in
 * time moves when the session ends.
 */
export async function leaveCluster(of: {
  readonly membership: Pick<ClusterMembership, 'handOver' | 'brokerEpoch'>
  readonly incarnation: IncarnationLifecycle
  readonly clock: Clock
  readonly logger: Logger
}): Promise<void> {
  const { membership, incarnation, clock, logger } = of
  if (membership.brokerEpoch < 0) return
  await incarnation.leave()
  const settled = new AbortController()
  const handedOver = membership.handOver().then(
    () => 'handed over' as const,
    error => `not handed over: ${messageOf(error)}`,
  )
  const outcome = await Promise.race([handedOver, sleep(clock, HAND_OVER_MS, settled.signal).then(() => undefined)])
  settled.abort()
  if (outcome === 'handed over') logger.info('the leaderships of this node were handed over')
  else logger.warn('leaderships will move when the session of this node expires', { reason: outcome ?? 'timed out' })
}
