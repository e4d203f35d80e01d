/** Codes of Kafka as REST tells them. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { gateRefusal, kafkaRefusal } from './kafka-refusal.ts'

test('each kind of refusal has the status and the code that clients of v3 know', () => {
  const reportOf = (code: number) => {
    const { row, message } = kafkaRefusal(code, null)
    return [row.status, row.restCode, row.retriable, message]
  }
  deepStrictEqual(reportOf(ErrorCode.TOPIC_ALREADY_EXISTS), [400, 40002, false, 'TOPIC_ALREADY_EXISTS'])
  deepStrictEqual(reportOf(ErrorCode.INVALID_REPLICATION_FACTOR), [400, 40002, false, 'INVALID_REPLICATION_FACTOR'])
  deepStrictEqual(reportOf(ErrorCode.UNSUPPORTED_VERSION), [400, 40035, false, 'UNSUPPORTED_VERSION'])
  deepStrictEqual(reportOf(ErrorCode.CLUSTER_AUTHORIZATION_FAILED), [403, 40301, false, 'CLUSTER_AUTHORIZATION_FAILED'])
  deepStrictEqual(reportOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), [404, 40403, false, 'UNKNOWN_TOPIC_OR_PARTITION'])
  deepStrictEqual(reportOf(ErrorCode.REQUEST_TIMED_OUT), [408, 408, true, 'REQUEST_TIMED_OUT'])
  deepStrictEqual(reportOf(ErrorCode.UNKNOWN_SERVER_ERROR), [500, 500, false, 'UNKNOWN_SERVER_ERROR'])
  deepStrictEqual(reportOf(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS), [503, 50003, true, 'COORDINATOR_LOAD_IN_PROGRESS'])
})

test('a gate that does not know yet is worth another try, whatever code Kafka clients get', () => {
  const reportOf = (errorCode: number) => gateRefusal({ errorCode, message: 'why' }).row.restCode
  deepStrictEqual(
    [ErrorCode.POLICY_VIOLATION, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_LEADER_OR_FOLLOWER].map(reportOf),
    [40002, 50003, 50003],
  )
})
