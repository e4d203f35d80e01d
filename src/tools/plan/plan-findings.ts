/** What will not move, what needs care and what could not be read. */

import { listed } from '../../core/listed.ts'
import { CREATE_STATUS_TOPIC } from '../../core/vocabulary/connect-topics.ts'
import { CONTROL_BATCH_READERS } from '../../core/vocabulary/control-batch-readers.ts'
import { type Finding, type FindingStatus, finding, worstFirst } from '../../core/vocabulary/findings.ts'
import { copiedTopicConfigs } from '../../link/config/topic-rules.ts'
import { withoutWriteBlocks } from '../../link/ports/write-block-acls.ts'
import { accessFindings } from './access-findings.ts'
import { proposeSets } from './consistency-sets.ts'
import { ineffectiveGrants, SIDES, sidesToGrant } from './files/grant-script.ts'
import type { CheckedPlan } from './plan.ts'
import { hasHadNodes } from './scan/cluster-scan.ts'
import { mayHaveGaps } from './scan/source-scan.ts'
import type { TopicInventory } from './scan/topic-inventory.ts'
import { siteFindings } from './site-principals.ts'

type Facts = CheckedPlan

/** No finding if the list is empty. */
const about = (
  status: FindingStatus,
  subject: string,
  names: readonly string[],
  text: (list: string) => string,
): Finding[] => (names.length === 0 ? [] : [finding(status, subject, text(listed(names, 5)))])

const when = (condition: unknown, status: FindingStatus, subject: string, message: string): Finding[] =>
  condition ? [finding(status, subject, message)] : []

const topicsWhere = ({ source }: Facts, test: (topic: TopicInventory) => unknown): string[] =>
  source.selected.filter(test).map(({ name }) => name)

export function planFindings(plan: Facts): Finding[] {
  const ofPreflight = plan.source.preflight.filter(({ status }) => status === 'WARNING')
  return [
    ...ofPreflight.map(each => ({ ...each, subject: 'source' })),
    ...ofFiles(plan),
    ...ofPrincipals(plan),
    ...unknowns(plan),
    ...ofTopics(plan),
    ...ofDestination(plan),
    ...ofApplications(plan),
    ...proposeSets(plan).findings,
    ...ofAccess(plan),
    ...accessFindings(plan),
    ...siteFindings(plan),
  ].sort(worstFirst)
}

function ofFiles({ check, request, destination }: Facts): Finding[] {
  const remedy =
    request.mode === undefined
      ? 'A standalone node (--mode standalone) needs nothing of the destination.'
      : 'Without --mode, the plan also tries the other mode.'
  return [
    ...check.problems.map((problem, index) =>
      finding('FAILED', 'check', problem, destination && index === check.problems.length - 1 ? remedy : undefined),
    ),
    ...check.findings,
    ...about(
      'WARNING',
      'chart',
      check.chartProblems,
      list => `The Helm chart would refuse the plan's values.yaml: ${list}.`,
    ),
  ]
}

function ofPrincipals(plan: Facts): Finding[] {
  return SIDES.flatMap(side => {
    const scan = plan[side]
    if (!scan) return []
    const option = `--${side}-principal User:NAME`
    const names = ineffectiveGrants(plan, side).map(({ resource, name }) => `${resource} ${name}`)
    const needsFence = side === 'destination' && plan.choice.mode === 'client' && scan.acls !== 'no authorizer'
    return [
      ...about(
        'FAILED',
        'principal',
        names,
        list =>
          `The grants to ${scan.principal} at the ${side} had no effect on ${list}. Either a DENY overrides them, or the ` +
          `brokers know the client under another name, which their authorizer log shows. In that case, pass ${option}.`,
      ),
      ...when(
        scan.principal === undefined && !scan.usesIam && (needsFence || sidesToGrant(plan).includes(side)),
        'WARNING',
        'principal',
        `The credentials do not reveal the client's principal at the ${side}. Plan again with ${option}.` +
          (scan.manager === 'Confluent Cloud' ? ' NAME is the id of the account that owns the API key.' : ''),
      ),
    ]
  })
}

function unknowns(plan: Facts): Finding[] {
  const { source, grants } = plan
  const unknown = (what: string, test: (topic: TopicInventory) => boolean): Finding[] =>
    about('WARNING', 'unknown', topicsWhere(plan, test), list => `${what} ${list}.`)
  return [
    ...when(
      plan.hidesTopics ||
        grants.source.some(({ resource, operations }) => resource === 'GROUP' && operations.includes('DESCRIBE')),
      'WARNING',
      'unknown',
      grants.source.length > 0
        ? 'The source hides what the principal may not describe. For a complete inventory, grant the missing permissions and plan again, as step 1 of the runbook does.'
        : "The source's ACLs could not be read, so the source may hide topics from the principal.",
    ),
    ...unknown('The source did not report the size of', ({ bytes }) => bytes === undefined),
    ...unknown('Tiered storage hides the size of', ({ isTiered }) => isTiered === true),
    ...unknown('The source did not report the offsets of', ({ endOffsets }) => endOffsets === undefined),
    ...unknown('The source did not report the configs of', ({ isCompacted }) => isCompacted === undefined),
    ...unknown('It is unknown whether transactions write to', ({ isTransactional }) => isTransactional === undefined),
    ...about(
      'INFO',
      'unknown',
      plan.choice.mode === 'client' ? topicsWhere(plan, topic => topic.mayHideTransactions) : [],
      list => `Kafka forgets idle producers, so ${list} may have old transactions, which would need markers.`,
    ),
    ...about(
      'INFO',
      'groups',
      source.addedGroups ?? [],
      list =>
        `The link also syncs ${list}, which read the selected topics. To leave them out, plan again with --exclude-groups.`,
    ),
    ...when(
      !source.groups,
      'WARNING',
      'unknown',
      `The source's groups could not be listed in full: ${source.groupsProblem}.`,
    ),
  ]
}

function ofTopics(plan: Facts): Finding[] {
  const { source, estimates, choice } = plan
  const synced = copiedTopicConfigs(source.configs)
  const unsynced = [...new Set(source.selected.flatMap(({ overrides }) => overrides))].filter(key => !synced.has(key))
  const absent = source.topicFilters
    .filter(
      ({ filterType, patternType, name }) => filterType === 'INCLUDE' && patternType === 'LITERAL' && name !== '*',
    )
    .flatMap(({ name }) => (source.topics.some(topic => topic.name === name) ? [] : name))
  return [
    ...when(
      source.selected.length === 0 && !plan.hidesTopics,
      'FAILED',
      'topics',
      'No topic of the source matches the selection.',
    ),
    ...about('WARNING', 'topics', absent, list => `The source does not show ${list}. Check the names in --topics.`),
    ...when(
      estimates.copyMs === Infinity,
      'FAILED',
      'line',
      'The source writes faster than the link would copy. Check --bandwidth, or select fewer topics.',
    ),
    ...when(
      estimates.isLimitedByBuffer,
      'INFO',
      'line',
      source.line?.sendBufferBytes === undefined
        ? "The source's socket.send.buffer.bytes is unknown. Kafka's default limits the copy at this latency, and -1 does not."
        : "The source's socket.send.buffer.bytes limits the copy at this latency. Set it to -1.",
    ),
    ...about('INFO', 'topics', source.leftOut, list => `The link does not mirror ${list} automatically.`),
    ...about(
      'WARNING',
      'topics',
      source.connectStatus ?? [],
      list =>
        `The link excludes ${list}, because new workers would show the old workers' status. ${CREATE_STATUS_TOPIC}`,
    ),
    ...when(
      source.leftOut.includes('_schemas'),
      'WARNING',
      'schemas',
      'The topic _schemas suggests that the source has a schema registry. Add schema sync to links.yaml (docs/reference/schemas.md).',
    ),
    ...about('INFO', 'configs', unsynced.sort(), list => `Source topics set configs that are not synced: ${list}.`),
    ...about(
      'WARNING',
      'markers',
      choice.mode === 'client' ? topicsWhere(plan, mayHaveGaps) : [],
      list => `Offset gaps get markers in ${list}. ${CONTROL_BATCH_READERS}`,
    ),
  ]
}

function ofDestination(plan: Facts): Finding[] {
  const { destination, choice, request, nodes, estimates } = plan
  const existing = new Set(destination?.topics.map(({ name }) => name))
  const hadNodes = destination && (hasHadNodes(destination, 'joined') || hasHadNodes(destination, 'client'))
  return [
    ...about(
      hadNodes && request.replacesPlan ? 'WARNING' : 'FAILED',
      'topics',
      topicsWhere(plan, ({ name }) => existing.has(name)),
      list =>
        hadNodes
          ? `The destination already has ${list}, which may be mirrors. Leave out those that lockstep mirror list does not show, with --exclude-topics.`
          : `The destination already has ${list}. Delete such a topic there, or leave it out with --exclude-topics.`,
    ),
    ...when(
      hadNodes,
      'WARNING',
      'nodes',
      'The destination has had Lockstep nodes. Apply links.yaml to them, or replace secret.key with their key. Keep their node ids. A plan knows them only if it replaces the plan that they came from.',
    ),
    ...when(
      nodes.length < estimates.nodes - 1,
      'WARNING',
      'nodes',
      `The write rate needs about ${estimates.nodes - 1} nodes. Name that many with --node.`,
    ),
    ...when(
      request.purpose === 'disaster-recovery' && new Set(nodes.map(({ host }) => host)).size < estimates.nodes,
      'WARNING',
      'nodes',
      `Mirroring stops or falls behind while one host is down. Name ${estimates.nodes} different hosts with --node.`,
    ),
    ...when(
      choice.mode === 'client' && destination?.manager,
      'INFO',
      'destination',
      `Lockstep has not been run with ${destination?.manager} itself. Read its section in docs/reference/client-mode.md.`,
    ),
    ...when(
      choice.mode === 'client' && destination?.acls === 'no authorizer',
      'WARNING',
      'destination',
      'The destination has no authorizer, so keep producers away from the mirrors yourself. A write fails a mirror.',
    ),
    ...when(
      choice.mode === 'client' && destination?.lacksAclChanges && destination.acls !== 'no authorizer',
      'WARNING',
      'destination',
      'The nodes cannot create ACLs at the destination, so keep producers away from the mirrors yourself. A write fails a mirror.',
    ),
    ...when(
      choice.mode === 'client' && destination?.usesIam,
      'WARNING',
      'destination',
      'ACLs do not bind IAM identities. Withhold kafka-cluster:WriteData from applications until the mirrors have stopped.',
    ),
  ]
}

function ofApplications(plan: Facts): Finding[] {
  const { streams, connect, mirrorMaker } = plan.applications
  return [
    ...about('INFO', 'Streams', streams, list => `Move each application with all its topics, such as ${list}.`),
    ...about(
      'INFO',
      'Connect',
      connect,
      list => `Start the workers at the destination only once ${list} are writable there.`,
    ),
    ...about(
      'WARNING',
      'MirrorMaker',
      mirrorMaker,
      list =>
        `By their names, ${list} belong to MirrorMaker. Exclude them, unless it moves too (docs/reference/mirror-maker.md).`,
    ),
    ...about(
      'INFO',
      'transactions',
      topicsWhere(plan, topic => topic.isTransactional),
      list => `The producers of ${list} get new producer ids. A Flink sink then needs a new uid (docs/migration.md).`,
    ),
  ]
}

function ofAccess({ source, destination, syncsAcls }: Facts): Finding[] {
  const acls = withoutWriteBlocks(Array.isArray(source.acls) ? source.acls : [])
  const mayHaveWideAcls =
    source.acls === undefined ||
    acls.some(({ resourceName, principal }) => resourceName === '*' && principal !== source.principal)
  const mayBeOpen =
    destination?.manager === 'Amazon MSK' || destination?.brokerConfig?.has('allow.everyone.if.no.acl.found')
  return [
    ...when(
      acls.length > 0 && !syncsAcls,
      'WARNING',
      'ACLs',
      `The source's ACLs are not synced, because ${source.usesIam ? 'the link uses IAM' : 'Lockstep cannot create ACLs at the destination'}.`,
    ),
    ...when(
      syncsAcls && mayHaveWideAcls && mayBeOpen,
      'WARNING',
      'ACLs',
      "If the destination has allow.everyone.if.no.acl.found=true, a synced ACL on '*' locks out its other clients. If applications have such ACLs at the source, first grant those clients access at the destination.",
    ),
  ]
}
