/** Describes a node's clock that differs from the clocks of its Kafka cluster. */
import { ErrorCode } from '../protocol/errors.ts'
import type { ProduceResponse } from '../protocol/messages/00-produce.ts'

type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number]

/** Beyond this, the times that a node records are misleading. */
const SKEW_MAX_MS = 30_000
const REMEDY = 'synchronize both clocks, for example with NTP'
/** From Produce version 8 on, a broker names the timestamps that it accepts. */
const ACCEPTED_RANGE = /within \[(-?\d+), (-?\d+)\]/

/** `skewMs` is positive if the node is ahead. `others` names the other clock, as in "the destination's". */
export function skewWarnings(skewMs: number | undefined, others: string): string[] {
  if (skewMs === undefined || Math.abs(skewMs) <= SKEW_MAX_MS) return []
  const skew = `${Math.round(Math.abs(skewMs) / 1000)} s ${skewMs > 0 ? 'ahead of' : 'behind'}`
  return [`the node's clock is ${skew} ${others}: ${REMEDY}`]
}

/** The cause and the remedy, if a broker has refused a batch because of the `timestamp` from the node's clock. */
export function clockRefusal(
  response: Pick<PartitionResponse, 'errorCode' | 'recordErrors'> | undefined,
  timestamp: bigint,
): string | undefined {
  if (response?.errorCode !== ErrorCode.INVALID_TIMESTAMP) return undefined
  const clock = `the node's clock (${new Date(Number(timestamp)).toISOString()})`
  const [, oldest, newest] = ACCEPTED_RANGE.exec(response.recordErrors[0]?.batchIndexErrorMessage ?? '') ?? []
  if (oldest === undefined || newest === undefined)
    return `${clock} differs from the broker's by more than the topic allows (INVALID_TIMESTAMP): ${REMEDY}`
  const [direction, excessMs, limit] =
    timestamp > BigInt(newest)
      ? ['ahead of', timestamp - BigInt(newest), 'message.timestamp.after.max.ms']
      : ['behind', BigInt(oldest) - timestamp, 'message.timestamp.before.max.ms']
  const excess = `${Math.ceil(Number(excessMs) / 1000)} s more than ${limit} allows`
  return `${clock} is ${direction} the broker's by ${excess} (INVALID_TIMESTAMP): ${REMEDY}`
}
