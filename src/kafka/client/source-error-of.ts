/** Translates connection failures and Kafka error codes into SourceError. */

import { messageOf } from '../../core/errors.ts'
import { SourceError, type SourceFailure } from '../../core/vocabulary/source-error.ts'
import { ConnectionError, type ConnectionErrorKind } from '../network/connection-error.ts'
import { ErrorCode, errorName, errorOf } from '../protocol/errors.ts'
import { BrokerError } from './broker-error.ts'

const failureByKind: Readonly<Record<ConnectionErrorKind, SourceFailure>> = {
  dns: 'dns',
  tcp: 'tcp',
  tls: 'tls',
  login: 'login',
  timeout: 'timeout',
  closed: 'tcp',
  protocol: 'protocol',
  retriable: 'retriable',
  'unsupported-version': 'unsupported-version',
}

const failureByCode: ReadonlyMap<number, SourceFailure> = new Map([
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'authorization'],
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'authorization'],
  [ErrorCode.GROUP_AUTHORIZATION_FAILED, 'authorization'],
  [ErrorCode.SASL_AUTHENTICATION_FAILED, 'login'],
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'unknown-topic'],
  [ErrorCode.UNKNOWN_TOPIC_ID, 'unknown-topic'],
  [ErrorCode.INVALID_TOPIC_EXCEPTION, 'unknown-topic'],
  [ErrorCode.UNSUPPORTED_VERSION, 'unsupported-version'],
  [ErrorCode.REQUEST_TIMED_OUT, 'timeout'],
])

/** Converts anything that a request to the source has thrown. */
export function sourceErrorOf(error: unknown): SourceError {
  if (error instanceof SourceError) return error
  if (error instanceof BrokerError) return sourceErrorForCode(error.errorCode, `${error.request} failed`)
  if (error instanceof ConnectionError)
    return new SourceError(failureByKind[error.kind], error.message, {
      cause: error,
      isDisconnect: error.kind === 'closed',
    })
  return new SourceError('protocol', messageOf(error), { cause: error })
}

/** Converts an error code of a response. `what` describes the request: `listing the offsets of topic orders`. */
export function sourceErrorForCode(code: number, what: string): SourceError {
  const failure = failureByCode.get(code) ?? (errorOf(code)?.retriable ? 'retriable' : 'protocol')
  return new SourceError(failure, `${what}: ${errorName(code)}${errorOf(code) ? `, ${errorOf(code)?.text}` : ''}`)
}

/** Combines the failures of several servers. The attempt that got furthest determines the kind of failure. */
export function mostInformative(errors: readonly SourceError[]): SourceError {
  const order: readonly SourceFailure[] = ['dns', 'tcp', 'timeout', 'tls', 'protocol', 'unsupported-version']
  const rank = (error: SourceError) => (order.includes(error.failure) ? order.indexOf(error.failure) : order.length)
  const best = errors.reduce((a, b) => (rank(b) > rank(a) ? b : a))
  if (errors.length === 1) return best
  return new SourceError(best.failure, errors.map(error => error.message).join('; '), { cause: best })
}
