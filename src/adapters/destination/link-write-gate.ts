/** Implements the broker's WriteGate from the link state: only its link writes to a mirror. */

import type { ClientWrite, WriteGate, WriteRefusal } from '../../broker/replica/write-gate.ts'
import { RETENTION_KEYS } from '../../core/vocabulary/retention-limits.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { copiedConfigRemedy, type WriteStatus } from '../../link/ports/index.ts'

/** Topics that only this node writes. */
const ownTopics: ReadonlySet<string> = new Set(['__lockstep_state', '__lockstep_status'])

/** Configs that could make an internal topic lose records. */
const losingConfigs: ReadonlySet<string> = new Set(['cleanup.policy', 'retention.ms', 'retention.bytes'])

/** The additional rules of joined and client mode. */
export interface AmongBrokers {
  /** Internal topics that other nodes produce to as clients. Only ACLs restrict those writes. */
  readonly producedTo: ReadonlySet<string>
  /** The topic configs of the write fence, which clients must not change. */
  readonly overriddenConfigs: ReadonlySet<string>
  /** The internal topics of client mode. */
  readonly otherOwnTopics?: ReadonlySet<string>
}

const alone: AmongBrokers = { producedTo: new Set(), overriddenConfigs: new Set() }

export function linkWriteGate(
  statusOf: (topicId: string, topic: string) => WriteStatus,
  { producedTo, overriddenConfigs, otherOwnTopics }: AmongBrokers = alone,
): WriteGate {
  return {
    refusal(topicId, topic, write) {
      if (write === 'produce' && producedTo.has(topic)) return undefined
      if (ownTopics.has(topic) || otherOwnTopics?.has(topic)) return refusalOfOwn(topic, write)
      // A mirror can be deleted in any state.
      if (write === 'delete-topic') return undefined
      const status = statusOf(topicId, topic)
      switch (status.kind) {
        case 'writable':
          return undefined
        case 'unknown':
          return { errorCode: retriableCode(write), message: status.message }
        case 'mirror':
          return refusalOfMirror(topic, status, write, overriddenConfigs)
      }
    },
  }
}

/** The topic's link state is not known yet. Each kind of request gets an error code that its clients retry. */
const retriableCode = (write: ClientWrite): number =>
  typeof write === 'object' || write === 'create-partitions' || write === 'create-topic'
    ? ErrorCode.REQUEST_TIMED_OUT
    : ErrorCode.NOT_LEADER_OR_FOLLOWER

/** Protects the internal topics. Without the link state, a node would treat every mirror as a writable topic. */
function refusalOfOwn(topic: string, write: ClientWrite): WriteRefusal | undefined {
  if (typeof write === 'object') {
    const losing = write.alterConfigs.filter(key => losingConfigs.has(key))
    return losing.length === 0
      ? undefined
      : policyViolation(`Topic '${topic}' must retain its records, so ${losing.join(', ')} cannot be changed.`)
  }
  return policyViolation(
    write === 'delete-topic'
      ? `Topic '${topic}' holds the links and mirrors of this cluster and cannot be deleted.`
      : `Only Lockstep can write to topic '${topic}'.`,
  )
}

function refusalOfMirror(
  topic: string,
  status: Extract<WriteStatus, { kind: 'mirror' }>,
  write: ClientWrite,
  overriddenConfigs: AmongBrokers['overriddenConfigs'],
): WriteRefusal | undefined {
  if (write === 'transaction-markers' && status.takesMarkers) return undefined
  if (typeof write !== 'object') return policyViolation(status.message)
  const copied = write.alterConfigs.filter(key => status.copiedConfigs?.has(key) ?? true)
  if (copied.length > 0)
    return policyViolation(
      status.copiedConfigs
        ? `Topic '${topic}' is a mirror, and its link copies ${copied.join(', ')} from the source. ${copiedConfigRemedy(copied)}`
        : status.message,
    )
  const overridden = write.alterConfigs.filter(key => overriddenConfigs.has(key))
  if (overridden.length === 0) return undefined
  const remedy = overridden.every(key => RETENTION_KEYS.some(each => each === key))
    ? 'Change its retention with "lockstep mirror update" while it is ACTIVE, PAUSED or FAILED.'
    : 'Make this change after a promote or failover.'
  return policyViolation(
    `Topic '${topic}' is a mirror, and its write fence overrides ${overridden.join(', ')}. ${remedy}`,
  )
}

const policyViolation = (message: string): WriteRefusal => ({ errorCode: ErrorCode.POLICY_VIOLATION, message })
