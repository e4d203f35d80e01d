/** The checks of a failover's plan that read only memory. */
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import { PROGRESS_KEY, progressTopicHint, REWIND_KEY } from '../../../config/recovery-configs.ts'
import { syncedGroups } from '../../../config/topic-rules.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { FailoverRecord } from '../../../state/records/failover-record.ts'
import type { LinkRecord } from '../../../state/records/link-record.ts'
import { hasSourceOffsets } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { RecoveryRequest } from '../../../tasks/groups/choose-point.ts'
import { isFollowedProgress } from '../../../tasks/recovery/recovery-points.ts'
import { uncoveredGroupWarnings } from '../../../tasks/recovery/uncovered-groups.ts'
import { isRewindable, type RecoveryPlan } from './plan-recovery.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>

/** What a check of the whole request has found for one of its mirrors. */
export type MirrorWarnings = (record: MirrorRecord) => Warning[]

/** Warns of the groups that the link no longer syncs or rewinds, and of an option that has no effect. */
export function unrewoundWarnings(
  { desired, destination, runtime }: Context,
  link: LinkRecord,
  request: RecoveryRequest,
  plan: RecoveryPlan | undefined,
): MirrorWarnings {
  const configs = runtime(link.linkId)?.configs
  const syncs = configs?.must('consumer.offset.sync.enable')
  const isSynced = configs && syncs ? syncedGroups(configs) : () => false
  const isSkipped = (group: string, topic: string, partition: number): boolean => {
    const record = desired.mirror(link.linkId, topic)
    return isSynced(group) && (!hasSourceOffsets(record) || isRewindable(destination, record, partition))
  }
  const topics = new Set(request.topics)
  const ofTopics = uncoveredGroupWarnings(desired, link, { topics, point: plan?.point, isSkipped })
  const ignored =
    request.useRecoveryPoint &&
    !(syncs && plan) &&
    `No group is rewound, because ${syncs ? `${REWIND_KEY} is 0` : 'the link does not sync offsets'}.`
  return ({ mirrorTopic }) => coded('GROUPS_NOT_REWOUND', ofTopics.get(mirrorTopic), ignored)
}

/** For a dry run, which is the last chance to name the topic in the link's properties. */
export function suggestProgressTopics(
  { desired, runtime }: Context,
  linkId: Uuid,
  topics: readonly string[],
): MirrorWarnings {
  const configs = runtime(linkId)?.configs
  const names = new Set(desired.mirrorsOf(linkId).flatMap(({ sourceTopic, mirrorTopic }) => [sourceTopic, mirrorTopic]))
  const unknown = configs?.must(PROGRESS_KEY).filter(name => !names.has(name)) ?? []
  const ofLink = unknown.length > 0 && `${PROGRESS_KEY} names topics that the link does not mirror: ${listed(unknown)}.`
  const named = new Set(topics)
  const left = desired
    .mirrorsOf(linkId)
    .flatMap(record =>
      configs && isFollowedProgress(configs, record) && !named.has(record.mirrorTopic) ? record.mirrorTopic : [],
    )
  const ofLeft =
    left.length > 0 &&
    `If the source still writes to the failed-over topics, these progress topics wait for ${REWIND_KEY}: ${listed(left)}.`
  return ({ sourceTopic }) =>
    configs ? coded('PROGRESS_TOPIC', progressTopicHint(configs, sourceTopic), ofLink, ofLeft) : []
}

/** A failover waits for no registry. */
export function schemaFindings(
  { runtime, clock }: Context,
  linkId: Uuid,
): Pick<FailoverRecord, 'schemas'> & { readonly warningsOf: MirrorWarnings } {
  const schemas = runtime(linkId)?.schemas
  if (!schemas?.isEnabled) return { schemas: undefined, warningsOf: () => [] }
  const { ageMs } = schemas.status.view(clock.nowMs())
  return {
    schemas: { ageMs: ageMs === null ? undefined : Math.max(0, Math.round(ageMs)) },
    warningsOf({ sourceTopic }) {
      const blocker = schemas.status.blockerOf(sourceTopic)
      return coded('SCHEMAS', blocker && `Schema sync: ${blocker.message}`)
    },
  }
}
