/** Preflight checks of the link principal's permissions on the remote cluster. Queries what the survey lacks. */

import { messageOf } from '../../../core/errors.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import type { CheckList } from '../../api/check-list.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupFiltersOf, isSelectedFor } from '../../config/name-filters.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import {
  aclSyncApis,
  groupSyncApis,
  type SourceCluster,
  SourceError,
  type SourceSurvey,
  type SurveyedTopics,
} from '../../ports/index.ts'
import { denialHints, grantHint } from '../topics/grant-hint.ts'
import { hiddenSelection } from '../topics/hidden-selection.ts'
import { UNSHARED } from '../topics/shared-selection.ts'
import { linkFacts } from '../topics/topic-facts.ts'
import { hintOf, sentence, validationFailed } from './reach-checks.ts'
import { some } from './some-names.ts'
import { checkWrites } from './write-check.ts'

const STATUS_TOPIC = '__lockstep_status'

export interface AccessSubject {
  readonly link: string
  readonly configs: LinkConfigs
  readonly source: SourceCluster
}

/** Only a failure to describe topics rejects the link. All other findings are warnings. */
export async function checkAccess(checks: CheckList, survey: SourceSurvey, subject: AccessSubject): Promise<void> {
  const { topics } = survey
  if (topics === undefined) return
  if (topics instanceof SourceError) {
    const { failure, message: reason } = topics
    const details = { message: sentence(reason), hint: hintOf[failure] ?? null }
    checks.failed('DESCRIBE_TOPICS', validationFailed(subject, { failure, reason, cause: topics }), details)
    return
  }
  await checkTopics(checks, topics, subject)
  if (forwardsProduce(subject.configs.overrides)) await checkWrites(checks, topics.unwritable, subject)
  else checks.skipped('WRITE_TOPICS', 'The link does not forward Produce requests.')
  await checkStatusTopic(checks, topics, subject)
  await checkGroups(checks, survey, subject)
  await checkAcls(checks, survey, subject)
}

async function checkTopics(
  checks: CheckList,
  { names, unreadable, configsError }: SurveyedTopics,
  { link, configs, source }: AccessSubject,
): Promise<void> {
  const own = names.filter(name => !isNeverMirrored(name))
  const facts = linkFacts({ linkId: ZERO_UUID, name: link }, configs, undefined, UNSHARED)
  const hidden = await hiddenSelection(source, facts, { known: new Set(names) }).then(
    found => found.map(({ message }) => message),
    error => [`Could not check whether the link may describe all selected topics: ${messageOf(error)}.`],
  )
  if (hidden.length > 0) checks.warn('DESCRIBE_TOPICS', hidden.join('\n'))
  else if (own.length === 0)
    checks.warn(
      'DESCRIBE_TOPICS',
      'The link found no topics to mirror on the remote cluster.',
      grantHint('DESCRIBE and READ on the source topics'),
    )
  else checks.passed('DESCRIBE_TOPICS', `The link found ${own.length} topic(s) that can be mirrored.`)
  const closed = unreadable.filter(name => !isNeverMirrored(name))
  if (closed.length > 0)
    checks.warn(
      'READ_TOPICS',
      `The link is not authorized to read ${closed.length} topic(s): ${some(closed)}.`,
      (await denialHints(source, 'READ'))(closed),
    )
  else if (own.length > 0) checks.passed('READ_TOPICS', 'The remote cluster reports no missing READ permissions.')
  if (configsError)
    checks.warn(
      'DESCRIBE_CONFIGS',
      `Topic configs cannot be read: ${configsError.message}.`,
      grantHint('DESCRIBE_CONFIGS on the source topics'),
    )
  else if (own.length > closed.length) checks.passed('DESCRIBE_CONFIGS', 'The link can read topic configs.')
}

async function checkStatusTopic(checks: CheckList, topics: SurveyedTopics, { source }: AccessSubject): Promise<void> {
  const hint = grantHint('DESCRIBE and READ on __lockstep_status, which is used to detect mirror loops')
  if (topics.names.includes(STATUS_TOPIC)) {
    if (topics.unreadable.includes(STATUS_TOPIC))
      checks.warn('STATUS_TOPIC', `The link is not authorized to read ${STATUS_TOPIC} on the remote cluster.`, hint)
    else checks.passed('STATUS_TOPIC', `The link can read ${STATUS_TOPIC} on the remote cluster.`)
    return
  }
  try {
    await source.describeTopics([STATUS_TOPIC])
    checks.skipped('STATUS_TOPIC', `The remote cluster has no ${STATUS_TOPIC}, so it has no known mirrors.`)
  } catch (error) {
    checks.warn(
      'STATUS_TOPIC',
      `Could not check whether the remote cluster has ${STATUS_TOPIC}: ${messageOf(error)}.`,
      hint,
    )
  }
}

async function checkGroups(checks: CheckList, survey: SourceSurvey, { configs, source }: AccessSubject): Promise<void> {
  if (!configs.must('consumer.offset.sync.enable')) {
    checks.skipped('GROUPS', 'The link does not sync group offsets.')
    return
  }
  const missing = survey.missingApis.filter(name => groupSyncApis.includes(name))
  const hint = grantHint('DESCRIBE on the groups or on the cluster')
  try {
    if (missing.length > 0) throw new SourceError('unsupported-version', `the source lacks ${missing.join(', ')}`)
    const { groups, problem } = await source.listGroups()
    if (problem)
      return checks.warn(
        'GROUPS',
        `The list of groups is incomplete: ${problem.message}.`,
        'Start all brokers of the remote cluster.',
      )
    // DESCRIBE on the cluster lists a group whose offsets the link may not read.
    const filters = groupFiltersOf(configs)
    const selected = groups.flatMap(({ groupId }) => (isSelectedFor(filters, groupId, 'LOCAL_MIRROR') ? groupId : []))
    const { failures } = await source.groupOffsets(selected)
    const denied = selected.filter(group => failures.get(group)?.failure === 'authorization')
    if (denied.length > 0)
      checks.warn(
        'GROUPS',
        `The link is not authorized to read the offsets of ${denied.length} group(s): ${some(denied)}.`,
        grantHint('DESCRIBE on these groups'),
      )
    else if (groups.length > 0 || (await seesAllGroups(source)))
      checks.passed('GROUPS', `The link found ${groups.length} group(s).`)
    else
      checks.warn(
        'GROUPS',
        'The link found no groups on the remote cluster.',
        `Ignore this if there are none yet. ${hint}`,
      )
  } catch (error) {
    checks.warn('GROUPS', `Groups of the remote cluster cannot be listed: ${messageOf(error)}.`, hint)
  }
}

/** Kafka requires DESCRIBE on the cluster to describe ACLs, and lists every group to a principal that has it. */
const seesAllGroups = (source: SourceCluster): Promise<boolean> =>
  source.describeAcls().then(
    () => true,
    () => false,
  )

async function checkAcls(checks: CheckList, survey: SourceSurvey, { configs, source }: AccessSubject): Promise<void> {
  if (!configs.must('acl.sync.enable')) {
    checks.skipped('ACLS', 'The link does not sync ACLs.')
    return
  }
  const missing = survey.missingApis.filter(name => aclSyncApis.includes(name))
  try {
    if (missing.length > 0) throw new SourceError('unsupported-version', `the source lacks ${missing.join(', ')}`)
    const there = await source.describeAcls()
    if (there.kind === 'acls') checks.passed('ACLS', `The link found ${there.acls.length} ACL(s).`)
    else checks.warn('ACLS', 'The remote cluster has no authorizer, so there are no ACLs to sync.')
  } catch (error) {
    const hint = grantHint('DESCRIBE on the cluster')
    checks.warn('ACLS', `ACLs of the remote cluster cannot be read: ${messageOf(error)}.`, hint)
  }
}
