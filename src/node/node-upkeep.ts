/** Starts what removes old data: whole segments by age and size, records by key. Called by both kinds of start. */

import type { Controller } from '../broker/metadata/controller-port.ts'
import { LogRetention } from '../broker/replica/log-retention.ts'
import type { ReplicaSet } from '../broker/replica/replica-set.ts'
import type { Clock } from '../core/async/clock.ts'
import type { Logger } from '../core/logger.ts'
import type { Engine } from '../link/index.ts'
import { type LogCleaning, startLogCleaner } from './log-cleaning.ts'
import { type NodeSettings, numberOf } from './settings.ts'
import type { Startup } from './startup.ts'

export interface UpkeepOptions {
  readonly settings: NodeSettings
  readonly controller: Pick<Controller, 'image'>
  readonly replicas: ReplicaSet
  readonly engine: Pick<Engine, 'writeStatus' | 'fences'>
  readonly clock: Clock
  readonly logger: Logger
}

export function startUpkeep(of: UpkeepOptions, startup: Startup): LogCleaning {
  const { settings, controller, replicas, engine, clock, logger } = of
  const retention = new LogRetention({
    replicas,
    gate: {
      isOrdinary: (topicId, topic) => engine.writeStatus(topicId, topic).kind === 'writable',
      limitsOf: (...of) => engine.fences.retentionOf(...of),
    },
    onRefused: (...of) => engine.fences.onRetentionRefused(...of),
    intervalMs: numberOf(settings, 'log.retention.check.interval.ms'),
    clock,
    logger,
  })
  startup.onStop('retention', () => retention.close())
  const { nodeId: brokerId, kafka: file } = settings
  const cleaner = startLogCleaner({ replicas, image: () => controller.image, brokerId, file, clock, logger })
  startup.onStop('log cleaner', () => cleaner.close())
  return cleaner
}
