/** The broker properties and the links of the differential tests. */
import type { LockstepNode } from '../lockstep-process.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'

/** Segments roll, and producers and tombstones expire, by the broker's clock. No assertion depends on this. */
export const roundMsMin = 700

/** The short forms leave out restarts, kills and quotas, whose waits take most of the time. */
export const hasFaults = process.env['LOCKSTEP_WITHOUT_FAULTS'] !== '1'

const cleaner = { 'log.cleaner.backoff.ms': '200', 'log.cleaner.dedupe.buffer.size': '2097152' }
/** Retention and the cleaner run within a second. */
export const eagerLogs = { ...cleaner, 'log.initial.task.delay.ms': '0', 'log.retention.check.interval.ms': '1000' }
export const forgetfulSource = {
  ...eagerLogs,
  'log.index.size.max.bytes': '4096',
  'producer.id.expiration.ms': '500',
  'producer.id.expiration.check.interval.ms': '300',
  'quota.window.num': '2',
}
/** Paused mirrors and open transactions hold the recovery point back, and the log start offsets trail it this long. */
export const rewindMaxMs = 3000
const syncs = {
  'topic.config.sync.ms': '2000',
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '2000',
  'consumer.offset.rewind.max.ms': String(rewindMaxMs),
  'mirror.failover.source.timeout.ms': '3000',
  'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
}

/** Creates a link for each value of `History.retention`. */
export async function createLinks(node: LockstepNode, bootstrap: string, more: object = {}): Promise<void> {
  const configs = { ...syncs, ...more }
  await MirrorLink.create(node, 'synced', { bootstrap, configs })
  const independent = { ...configs, 'topic.config.sync.include': 'delete.retention.ms' }
  await MirrorLink.create(node, 'independent', { bootstrap, configs: independent })
}
