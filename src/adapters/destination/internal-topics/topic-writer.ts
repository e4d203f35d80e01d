/** Produces to an internal topic with acks=all: proposals to the link coordinator, and the status that it publishes. */

import { isRefusal, missingPermission } from '../../../broker/metadata/missing-permission.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import { clockRefusal } from '../../../kafka/client/wrong-clock.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { ProduceApi } from '../../../kafka/protocol/messages/00-produce.ts'
import type { StateRecord } from '../../../link/ports/index.ts'
import type { InternalTopic } from './internal-topic.ts'

export interface TopicWriterOptions {
  readonly topic: InternalTopic
  readonly brokers: Connections
  readonly clock: { nowMs(): number }
}

const ACKS_ALL = -1
const TIMEOUT_MS = 10_000
/** These versions identify topics by name. */
const PRODUCE_VERSION = { min: 3, max: 9 }

export class TopicWriter {
  readonly #options: TopicWriterOptions

  constructor(options: TopicWriterOptions) {
    this.#options = options
  }

  /** Appends one batch. If it rejects, the batch may still have been written. */
  async append(records: readonly StateRecord[]): Promise<void> {
    const { topic, brokers, clock } = this.#options
    if (topic.leader < 0) throw new Error(`${topic.name} has no leader now`)
    const connection = await brokers.to(topic.leader)
    const timestamp = BigInt(clock.nowMs())
    const batch = buildBatch({
      records: records.map(({ key, value }, offsetDelta) => ({ offsetDelta, timestamp, key, value })),
    })
    const topicData = [{ name: topic.name, partitionData: [{ index: 0, records: batch }] }]
    const version = connection.versionFor(ProduceApi.key, PRODUCE_VERSION)
    const { response } = await connection.send(
      ProduceApi,
      { transactionalId: null, acks: ACKS_ALL, timeoutMs: TIMEOUT_MS, topicData },
      { version },
    )
    const result = response.responses[0]?.partitionResponses[0]
    const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage = null } = result ?? {}
    if (errorCode === ErrorCode.NONE) return
    const why = isRefusal(errorCode)
      ? missingPermission({ operation: 'WRITE', resource: 'TOPIC', name: topic.name })
      : (clockRefusal(result, timestamp) ?? messageOf(errorMessage ?? errorName(errorCode)))
    throw new Error(`${topic.name} cannot be written: ${why}`)
  }
}
