/** An error code in a broker's response. */

import { SourceError } from '../../core/vocabulary/source-error.ts'
import { ErrorCode, errorName } from '../protocol/errors.ts'

export class BrokerError extends Error {
  /** The API and its subject, such as `ListOffsets for orders-0`. */
  readonly request: string
  readonly errorCode: number

  constructor(request: string, errorCode: number) {
    super(`${request} failed: ${errorName(errorCode)}`)
    this.name = 'BrokerError'
    this.request = request
    this.errorCode = errorCode
  }
}

export const hasErrorCode = (error: unknown, errorCode: number): boolean =>
  error instanceof BrokerError && error.errorCode === errorCode

/** Returns an entry of a response. Throws BrokerError if the entry is missing or has an error code. */
export function checked<Entry extends { readonly errorCode: number }>(
  request: string,
  entry: Entry | undefined,
): Entry {
  if (entry?.errorCode === ErrorCode.NONE) return entry
  throw new BrokerError(request, entry?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
}

/** Throws if a response has fewer results than the request had items. A loop over them would find no error. */
export function complete<Result>(request: string, results: readonly Result[], count: number): readonly Result[] {
  if (results.length >= count) return results
  throw new SourceError('retriable', `the response to ${request} has ${results.length} of ${count} results`)
}

/** As `complete`, for a request with one item. */
export const onlyResult = <Result>(request: string, results: readonly Result[]): Result =>
  complete(request, results, 1)[0] as Result
