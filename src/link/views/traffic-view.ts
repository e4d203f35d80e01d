/** Sums up how records reach the source of a mirror topic, from the reports of the leaders of its partitions. */
import { type ProduceTraffic, UNKNOWN_TRAFFIC } from '../api/traffic-api.ts'
import { forwardsProduce } from '../config/forwarding-configs.ts'
import { isFollowing } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { type LagParts, type Live, liveOf } from './lag-view.ts'

/** Undefined unless the link forwards produce requests and the mirror has not stopped. */
export function produceTraffic(
  context: LagParts,
  record: MirrorRecord,
  { runtime, topic, partitions }: Live = liveOf(context, record),
): ProduceTraffic | undefined {
  if (!forwardsProduce(runtime?.configs.overrides) || record.state === 'STOPPED') return undefined
  // Operators move producers once rates are shown, and the standard fence would still deny them.
  if (context.destination.fence?.forwarding && record.fence !== 'forwarding') return UNKNOWN_TRAFFIC
  // A producer may write to a source partition that the mirror lacks.
  if (!isFollowing(record) || (topic?.sourcePartitions ?? 0) > partitions.length) return UNKNOWN_TRAFFIC
  return sumTraffic(partitions.map(({ report }) => report?.traffic ?? UNKNOWN_TRAFFIC))
}

/** A value is null if that of any partition is unknown. */
function sumTraffic(partitions: readonly ProduceTraffic[]): ProduceTraffic {
  const combine = (field: keyof ProduceTraffic, join: (a: number, b: number) => number) => {
    const values = partitions.map(partition => partition[field])
    return values.every(value => value !== null) ? values.reduce((a, b) => join(a, b)) : null
  }
  const rateOf = (field: keyof ProduceTraffic) => {
    const rate = combine(field, (a, b) => a + b)
    return rate === null ? null : Number(rate.toPrecision(3))
  }
  return {
    directRecordsPerSecond: rateOf('directRecordsPerSecond'),
    forwardedRecordsPerSecond: rateOf('forwardedRecordsPerSecond'),
    directQuietMs: combine('directQuietMs', Math.min),
  }
}

/** True if it is known that no record has reached the source directly for `forMs`. */
export const hasOnlyForwardedWrites = (traffic: ProduceTraffic | undefined, forMs: number): boolean =>
  typeof traffic?.directQuietMs === 'number' && traffic.directQuietMs >= forMs
