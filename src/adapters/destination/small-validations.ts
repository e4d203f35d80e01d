/** Validates a topic with one partition, because Kafka charges each validated partition to the mutation quota. */
import type { ApiError } from '../../broker/metadata/api-error.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { isConfigRefusal } from './accepted-configs.ts'

type Validate = <Result extends ApiError>(send: (partitions: number) => Promise<Result>) => Promise<Result>

/**
 * For the validations of one topic whose partition count is not in question. A policy may require a minimum, so a
 * refusal is checked with the real count until one of the two counts has passed.
 */
export function smallValidations(partitions: number): Validate {
  let accepted = partitions === 1 ? 1 : undefined
  return async send => {
    if (accepted !== undefined) return await send(accepted)
    const small = await send(1)
    const mayBeTooSmall = isConfigRefusal(small.errorCode) || COUNT_REFUSALS.has(small.errorCode)
    const result = mayBeTooSmall ? await send(partitions) : small
    if (result.errorCode === ErrorCode.NONE) accepted = mayBeTooSmall ? partitions : 1
    return result
  }
}

/** Kafka returns the second for a policy that throws an unexpected exception. */
const COUNT_REFUSALS: ReadonlySet<number> = new Set([ErrorCode.INVALID_PARTITIONS, ErrorCode.UNKNOWN_SERVER_ERROR])
