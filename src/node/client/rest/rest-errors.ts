/** Turns the failures of requests to the destination into REST errors. */

import { isRefusal } from '../../../broker/metadata/missing-permission.ts'
import { messageOf } from '../../../core/errors.ts'
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { kafkaRefusal } from '../../rest/kafka-refusal.ts'

/** An unreachable destination becomes a retriable error. */
export async function forRest<T>(request: Promise<T>): Promise<T> {
  try {
    return await request
  } catch (error) {
    if (error instanceof BrokerError) throw refusal(error.errorCode, error.message)
    throw kafkaRefusal(ErrorCode.NETWORK_EXCEPTION, `a request to the destination failed: ${messageOf(error)}`)
  }
}

/** The destination authorizes the node, and not the REST user, so the message says whose permission is missing. */
export function refusal(errorCode: number, message: string | null): Error {
  if (errorCode === ErrorCode.SECURITY_DISABLED) return kafkaRefusal(errorCode, 'The destination has no authorizer.')
  const text = message || errorName(errorCode)
  return kafkaRefusal(errorCode, isRefusal(errorCode) ? `the destination does not authorize this node: ${text}` : text)
}

/** Returns the entry of a response, unless it is missing or has an error code. */
export function succeeded<Entry extends { readonly errorCode: number; readonly errorMessage?: string | null }>(
  entry: Entry | undefined,
): Entry {
  if (entry?.errorCode === ErrorCode.NONE) return entry
  throw refusal(entry?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR, entry?.errorMessage ?? null)
}
