/** The remedy for each error of a failed mirror. The mirror's health and the troubleshooting page both show it. */
import type { MirrorTopicError } from '../state/records/mirror-topic-state.ts'

interface Failure {
  readonly cause: string
  readonly remedy: string
}

const keepOrDelete =
  "Fail over to keep the mirror's data, which may be the only copy. Only if you do not need it, delete the mirror"
const keepOrRecreate = `${keepOrDelete} and create it again`
const compareLogs = `Compare both logs with kafka-dump-log.sh. ${keepOrRecreate}`

/** ILLEGAL_STATE and FOREIGN_WRITE have no row, because their reasons name their own remedy. */
export const failureRemedies: Readonly<Record<string, Failure>> = {
  UNEXPECTED_TRUNCATION: {
    cause:
      'The source lost data that the mirror has, ' +
      'and `mirror.unclean.truncation.policy` is `fail` or no common point exists.',
    remedy: keepOrRecreate,
  },
  SOURCE_TOPIC_ID_CHANGED: {
    cause:
      'The source topic was recreated. ' +
      'Until `cluster.link.retry.timeout.ms` has passed, the mirror is `ACTIVE`, and its health is `UNHEALTHY`.',
    remedy: keepOrRecreate,
  },
  SOURCE_TOPIC_MAY_BE_DELETED: {
    cause: 'The source topic was missing for `cluster.link.retry.timeout.ms`.',
    remedy: `${keepOrDelete}. If the source topic still exists, resume the mirror`,
  },
  SOURCE_PARTITIONS_DECREASED: {
    cause: 'A source partition was missing for `cluster.link.retry.timeout.ms`.',
    remedy: keepOrRecreate,
  },
  AUTHORIZATION_ERROR: {
    cause: 'The source denied access for `cluster.link.retry.timeout.ms`.',
    remedy: "Restore the link's access to the source topic, then resume the mirror",
  },
  CORRUPT_BATCH: {
    cause: 'A batch has an invalid CRC or structure.',
    remedy: "Check the source's disk, then resume the mirror",
  },
  UNALIGNED_BATCH: { cause: "The source's batch boundaries differ from the mirror's.", remedy: compareLogs },
  NON_MONOTONIC_SOURCE_EPOCH: {
    cause: 'A batch has a lower leader epoch than the batch before it.',
    remedy: compareLogs,
  },
  UNSUPPORTED_MESSAGE_FORMAT: {
    cause: 'The partition holds message format v0 or v1.',
    remedy: 'Resume the mirror once retention has removed these records from the source',
  },
} satisfies Partial<Record<MirrorTopicError, Failure>>

/** The reason of a failure, followed by its remedy. */
export function withRemedy(reason: string, error = 'UNKNOWN'): string {
  const remedy = failureRemedies[error]?.remedy
  return remedy === undefined ? reason : `${reason}${reason.endsWith('.') ? '' : '.'} ${remedy}`
}
