/** Reads from both clusters who may use a link's topics, groups and transactional ids, and compares that. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { CutoverSettings } from '../../../core/vocabulary/cutover-settings.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import { howToAccept } from '../../../core/vocabulary/losses.ts'
import type { WarningCode } from '../../../core/vocabulary/warning-codes.ts'
import type { Finding } from '../../api/cutover-api.ts'
import {
  type AccessComparison,
  compareAccess,
  type UsedResource,
  unknownAccess,
  unusedGroups,
} from '../../comparison/compare-access.ts'
import { compareUnmoved, revokedUsers } from '../../comparison/compare-unmoved.ts'
import { EffectiveAccess } from '../../comparison/effective-access.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupFiltersOf, isSelectedFor } from '../../config/name-filters.ts'
import { groupPrefixOf } from '../../config/topic-rules.ts'
import { type AccessFacts, type AccessRules, type AclBinding, type SourceCluster, unread } from '../../ports/index.ts'
import { withoutWriteBlocks } from '../../ports/write-block-acls.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import { fencedWritersOf } from '../../remote/status/source-chain.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import { lateBlocksOf } from '../../state/records/late-blocks.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { linkOnlyPrincipals } from '../../tasks/acls/acl-scope.ts'
import { afterRelease, withoutFenceAcls } from '../../tasks/acls/fence-acls.ts'
import { peerNodesOf, sitePrincipalsOf } from '../../tasks/acls/link-scope.ts'
import { groupKinds } from '../../tasks/groups/group-kinds.ts'
import { listSourceGroups } from '../../tasks/groups/list-source-groups.ts'
import { mayHaveMembers } from '../../tasks/groups/source-groups.ts'
import { revokedAccess } from './revoked-access.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'runtime' | 'clock'>
type Topics = readonly Pick<MirrorRecord, 'sourceTopic' | 'mirrorTopic'>[]

export interface AccessOptions extends Pick<CutoverSettings, 'sourceAllowsEveryone' | 'allowLockout'> {
  /** The status of a certain lockout. Default: FAILED, and then the message names `--allow-lockout`. */
  readonly lockout?: 'WARNING'
  /** The mirror topics whose source is known to receive writes. */
  readonly writtenTopics?: Promise<readonly string[]>
  readonly signal: AbortSignal
}

export interface AccessFindings {
  readonly acls: Finding[]
  /** True if clients that need no ACL at the source would certainly be denied access here. */
  readonly hasLockout: () => boolean
  /** SCRAM users and client quotas. */
  readonly users: Finding[]
  /** The readiness report omits these, because revoking access at the source is a normal step of a migration. */
  readonly revoked: Finding[]
  readonly revokedUsers: Finding[]
  /** Set if the link syncs ACLs, and those of a cluster cannot be read. A revocation may then be missing here. */
  readonly uncompared: Finding | undefined
  /** The revocations that a planned move back to a former primary would undo. */
  readonly blockers: Finding[]
}

/** The resources that could be found, and why others may be missing. */
interface Found {
  readonly resources: readonly UsedResource[]
  readonly problem?: unknown
  readonly isUnusedGroup?: AccessComparison['isUnusedGroup']
}

interface Reading {
  readonly source: SourceCluster
  readonly configs: LinkConfigs
  readonly topics: Topics
  readonly signal: AbortSignal
}

const ACLS_COMMAND = 'kafka-acls --bootstrap-server "$DESTINATION" --command-config "$ADMIN_FILE"'

/** What cannot be read becomes a finding, also if the source is down. Rejects only if the link does not run here. */
export async function accessFindings(
  context: Context,
  linkId: Uuid,
  topics: Topics,
  options: AccessOptions,
): Promise<AccessFindings> {
  const { runtime, source: cluster } = requireRunning(context, linkId)
  const { configs } = runtime
  const reading = { source: cluster, configs, topics, signal: options.signal }
  const orNone = (find: (reading: Reading) => Promise<Found & { readonly read?: ReadonlySet<string> }>) =>
    cluster
      .whileResponding(() => find(reading))
      .catch(problem => ({ resources: [], problem, read: undefined, isUnusedGroup: undefined }))
  const [source, destination, groups, writers, written] = await Promise.all([
    sourceAccess(context, linkId, topics, options),
    destinationAccess(context, linkId, topics),
    orNone(syncedGroups),
    orNone(transactionalIds),
    options.writtenTopics?.then(names => new Set(names)),
  ])
  const ofTopics = topics.map(
    ({ sourceTopic, mirrorTopic }): UsedResource => ({
      type: 'TOPIC',
      sourceName: sourceTopic,
      name: mirrorTopic,
      uses: [
        ...(groups.read?.has(sourceTopic) ? (['READ'] as const) : []),
        ...(written?.has(mirrorTopic) ? (['WRITE'] as const) : []),
      ],
    }),
  )
  const sides = runtime.sides()
  const sitePrincipals = sitePrincipalsOf(configs, sides)
  const comparison = {
    sitePrincipals,
    source,
    destination,
    resources: [...ofTopics, ...groups.resources, ...writers.resources],
    isUnusedGroup: groups.isUnusedGroup,
    groupPrefix: groupPrefixOf(configs),
    lockout: options.allowLockout ? 'INFO' : (options.lockout ?? 'FAILED'),
    aclsCommand: ACLS_COMMAND,
  } as const
  // Like Lockstep's own users, these need no credentials or quotas at the other site.
  const ofUsers = { ...comparison, source: { ...source, ownPrincipals: [...source.ownPrincipals, ...sitePrincipals] } }
  const revoked = revokedAccess(comparison, { ...context, linkId, configs, sides })
  const hasAcls = source.rules.kind !== 'unknown' && [source, destination].some(({ rules }) => rules.kind === 'acls')
  const unknown = (status: Finding['status'], subject: string, { problem }: Found): Finding[] =>
    hasAcls && problem !== undefined
      ? [
          unknownAccess(
            status,
            subject,
            `Some ${subject} are unknown, and so is their access: ${unread(problem).reason}.`,
          ),
        ]
      : []
  const uncompared = syncsAcls(configs, sides) ? unknownRevocations([source.rules, destination.rules]) : undefined
  // Without ACL sync, the operator provides the destination's ACLs, possibly for other principals.
  const mustKeepAccess = comparison.lockout === 'FAILED' && syncsAcls(configs, sides)
  return {
    // The documented permissions of a link do not include transactional ids.
    acls: [
      ...compareAccess(comparison).map(one => (mustKeepAccess && locksOut(one) ? refused(one, 'ACCESS_LOST') : one)),
      ...unknown('WARNING', 'groups', groups),
      ...unknown('INFO', 'transactional ids', writers),
    ],
    hasLockout: () =>
      compareAccess({ ...comparison, lockout: 'FAILED' }).some(
        one => one.code === 'LOCKOUT' && one.status === 'FAILED',
      ),
    users: compareUnmoved(ofUsers),
    revokedUsers: revokedUsers(ofUsers),
    revoked,
    uncompared,
    blockers: [...revoked, ...(uncompared ? [uncompared] : [])]
      .filter(({ code }) => sides.isFormerPrimary && code === 'ACCESS_REVOKED')
      .map(one => refused(one, 'ACCESS_REVOKED')),
  }
}

function unknownRevocations(rules: readonly AccessRules[]): Finding | undefined {
  const reason = rules.find(one => one.kind === 'unknown')?.reason
  if (reason === undefined) return undefined
  const message = `This cluster may have ACLs that the source has revoked, because the ACLs could not be read: ${reason}.`
  return { ...finding('WARNING', 'ACLs', message), code: 'ACCESS_REVOKED' }
}

/** True if either half of the link syncs ACLs. */
export const syncsAcls = (configs: LinkConfigs, { peer }: PrimarySides): boolean =>
  configs.must('acl.sync.enable') || peer?.aclFilters !== undefined

/** No producer or consumer needs an ACL on the cluster. */
export const locksOut = ({ code, status, subject }: Finding): boolean =>
  code === 'ACCESS_LOST' && status !== 'INFO' && subject !== 'cluster'

const refused = (found: Finding, code: WarningCode): Finding => ({
  ...found,
  status: 'FAILED',
  message: found.status === 'FAILED' ? found.message : `${found.message} ${howToAccept(code)}`,
})

async function sourceAccess(
  context: Context,
  linkId: Uuid,
  topics: Topics,
  options: AccessOptions,
): Promise<AccessFacts> {
  const { runtime, source, status } = requireRunning(context, linkId)
  const { signal } = options
  const { configs } = runtime
  const usesIam = configs.overrides.get('sasl.mechanism') === 'AWS_MSK_IAM'
  const readRules = async (): Promise<AccessRules> => {
    const [found, view] = await Promise.all([source.describeAcls(signal), status.recent()])
    if (found.kind !== 'acls') return { kind: 'no-authorizer' }
    const cutover = context.desired.link(linkId)?.cutover
    const blocks = [...(cutover?.blocks ?? []), ...lateBlocksOf(cutover, context.clock.nowMs())]
    const acls = withoutFenceAcls(withoutWriteBlocks(found.acls, blocks), topic => fencedWritersOf(view, topic))
    // A block has an ALLOW only if the operator has stated that the source allows access without an ACL.
    const wasStated = blocks.some(({ createsAllow }) => createsAllow) || undefined
    const stated = options.sourceAllowsEveryone ?? wasStated
    if (stated !== undefined || usesIam) return { kind: 'acls', acls, allowsIfNoAcl: stated }
    const isOpen = await isSeenOpen({ source, configs, topics, signal }, found.acls).catch(() => false)
    return { kind: 'acls', acls, allowsIfNoAcl: isOpen || undefined }
  }
  const [rules, scramUsers, quotas, users] = await Promise.all([
    source.whileResponding(readRules).catch(unread),
    source.whileResponding(() => source.admin.scramUsers(signal)).catch(unread),
    source.whileResponding(() => source.admin.clientQuotas(signal)).catch(unread),
    source.admin.ownUserNames().catch(() => []),
  ])
  const forwards = configs.must('mirror.produce.forwarding.enable')
  const ownPrincipals = [
    ...linkOnlyPrincipals(users, rules.kind === 'acls' ? rules.acls : [], forwards),
    ...peerNodesOf(runtime.sides()),
  ]
  return { rules, scramUsers, quotas, ownPrincipals, usesIam }
}

/**
 * True if the link may describe a topic that no ACL covers, although it is no super user. A super user has Alter on the
 * cluster, and needs no ACL that names it.
 */
async function isSeenOpen({ source, topics, signal }: Reading, acls: readonly AclBinding[]): Promise<boolean> {
  const access = new EffectiveAccess({ kind: 'acls', acls, allowsIfNoAcl: undefined })
  const uncovered = topics.find(({ sourceTopic }) => access.to('TOPIC', sourceTopic).kind === 'unknown')
  if (!uncovered) return false
  const own = (await source.admin.ownUserNames()).map(user => `User:${user}`)
  const isBound = acls.some(acl => own.includes(acl.principal)) || (await source.admin.mayAlterAcls(signal)) === false
  return isBound && (await source.describeTopics([uncovered.sourceTopic], signal)).length > 0
}

async function destinationAccess(context: Context, linkId: Uuid, topics: Topics): Promise<AccessFacts> {
  const facts = await context.destination.describeAccess()
  const { rules } = facts
  if (rules.kind !== 'acls') return facts
  const mirrors = topics.flatMap(({ mirrorTopic }) => context.desired.mirror(linkId, mirrorTopic) ?? [])
  return { ...facts, rules: { ...rules, acls: afterRelease(context, mirrors, rules.acls) } }
}

/** `read` are the source topics in which a group with members has offsets. */
async function syncedGroups({ source, configs, topics, signal }: Reading): Promise<Found & { read?: Set<string> }> {
  if (!configs.must('consumer.offset.sync.enable')) return { resources: [] }
  const filters = groupFiltersOf(configs)
  const listing = await listSourceGroups(source, { filters, topicType: 'LOCAL_MIRROR' }, signal)
  const selected = new Set(topics.map(({ sourceTopic }) => sourceTopic))
  const read = new Set<string>()
  let { problem } = listing
  const byKind = await mapAll(groupKinds, async kind => {
    const groups = listing.groups.filter(one => kind.keeps(one) && isSelectedFor(filters, one.groupId, 'LOCAL_MIRROR'))
    const found = await kind.atSource(
      source,
      groups.map(({ groupId }) => groupId),
      signal,
    )
    return groups.flatMap(({ groupId, state }): UsedResource[] => {
      problem ??= found?.failures.get(groupId)
      const offsets = found?.offsets.get(groupId)?.filter(({ topic }) => selected.has(topic)) ?? []
      if (offsets.length === 0) return []
      const hasMembers = Boolean(state) && mayHaveMembers(state)
      if (hasMembers) for (const { topic } of offsets) read.add(topic)
      return [
        {
          type: 'GROUP',
          sourceName: groupId,
          name: groupPrefixOf(configs) + groupId,
          uses: hasMembers ? ['READ'] : [],
        },
      ]
    })
  })
  const active = listing.groups.flatMap(({ groupId, state }) => (mayHaveMembers(state) ? groupId : []))
  const isUnusedGroup = listing.problem ? undefined : unusedGroups(filters, active)
  return { resources: byKind.flat(), problem, read, isUnusedGroup }
}

async function transactionalIds({ source, topics, signal }: Reading): Promise<Found> {
  const writers = await mapAll(topics, ({ sourceTopic }) => source.transactionalWriters(sourceTopic, signal))
  const ids = new Set(writers.flatMap(({ transactionalIds }) => transactionalIds))
  const hidden = writers.some(({ unnamed }) => unnamed > 0)
    ? 'they have expired, or the link may not describe them'
    : undefined
  return {
    resources: [...ids].map(name => ({ type: 'TRANSACTIONAL_ID', sourceName: name, name, uses: ['WRITE'] })),
    problem: writers.find(({ error }) => error !== undefined)?.error ?? hidden,
  }
}
