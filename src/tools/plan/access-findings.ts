/** Compares who may use the selection at the source with who may use it once the plan's link has synced the ACLs. */

import { listed } from '../../core/listed.ts'
import { shellWord } from '../../core/shell-words.ts'
import type { Finding } from '../../core/vocabulary/findings.ts'
import { compareAccess, type UsedResource, unknownAccess, unusedGroups } from '../../link/comparison/compare-access.ts'
import { compareUnmoved } from '../../link/comparison/compare-unmoved.ts'
import { groupFiltersOf } from '../../link/config/name-filters.ts'
import { type AccessFacts, type AclBinding, unread } from '../../link/ports/index.ts'
import { withoutWriteBlocks } from '../../link/ports/write-block-acls.ts'
import { aclsInScope, linkOnlyPrincipals } from '../../link/tasks/acls/acl-scope.ts'
import { adminFileOf } from './files/grant-script.ts'
import { destinationOf } from './files/runbook.ts'
import { isSecuredStandalone } from './files/standalone-security.ts'
import type { Plan } from './plan.ts'
import { type ClusterScan, knownAcls } from './scan/cluster-scan.ts'

type Facts = Pick<
  Plan,
  | 'request'
  | 'nodes'
  | 'source'
  | 'destination'
  | 'choice'
  | 'syncsAcls'
  | 'sourceAllowsEveryone'
  | 'destinationAllowsEveryone'
>

/** A standalone node on loopback has neither users nor an authorizer. */
const STANDALONE: AccessFacts = {
  rules: { kind: 'no-authorizer' },
  scramUsers: new Map(),
  quotas: [],
  ownPrincipals: [],
  usesIam: false,
}

const UNKNOWN_GROUPS = 'The groups that read the selection are unknown, and so is their access.'
const UNKNOWN_WRITERS = 'Some transactional ids that write to the selection are unknown, and so is their access.'

export function accessFindings(plan: Facts): Finding[] {
  const { source, destination } = plan
  const acls = withoutWriteBlocks(knownAcls(source))
  const users = source.principal === undefined ? [] : [source.principal.replace(/^User:/, '')]
  const scope = { configs: source.configs, mirrored: source.selected.map(({ name }) => name), users }
  const synced = plan.syncsAcls ? aclsInScope(acls, scope) : []
  // Nodes in client mode use the destination's principal, and so does the way back in every mode.
  const isOwn = plan.choice.mode === 'client' || plan.request.purpose === 'disaster-recovery'
  const own = isOwn && destination?.principal ? [destination.principal] : []
  const address = shellWord(destinationOf(plan))
  const comparison = {
    source: factsOf(source, acls, plan.sourceAllowsEveryone, [...linkOnlyPrincipals(users, acls, false)]),
    destination: destination
      ? factsOf(destination, [...knownAcls(destination), ...synced], plan.destinationAllowsEveryone, own)
      : standaloneFacts(plan, [...synced]),
    resources: resourcesOf(plan),
    isUnusedGroup: source.activeGroups && unusedGroups(groupFiltersOf(source.configs), source.activeGroups),
    groupPrefix: '',
    // The operator can grant access while the link copies. The cutover refuses a lockout.
    lockout: 'WARNING',
    aclsCommand: `kafka-acls --bootstrap-server ${address} --command-config "$${adminFileOf('destination')}"`,
  } as const
  const unmoved = compareUnmoved(comparison).filter(({ subject }) => !comparison.source.ownPrincipals.includes(subject))
  const unknown = [
    ...(source.readingGroups ? [] : [unknownAccess('WARNING', 'unknown', UNKNOWN_GROUPS)]),
    ...(source.hidesTransactionalIds ? [unknownAccess('INFO', 'unknown', UNKNOWN_WRITERS)] : []),
  ]
  return [...compareAccess(comparison).map(one => ({ ...one, subject: 'ACLs' })), ...unknown, ...byMessage(unmoved)]
}

const standaloneFacts = (plan: Facts, acls: readonly AclBinding[]): AccessFacts =>
  isSecuredStandalone(plan) ? { ...STANDALONE, rules: { kind: 'acls', acls, allowsIfNoAcl: false } } : STANDALONE

function factsOf(
  scan: ClusterScan,
  acls: readonly AclBinding[],
  allowsIfNoAcl: boolean | undefined,
  ownPrincipals: readonly string[],
): AccessFacts {
  const { scramUsers, quotas, usesIam } = scan
  const known = { scramUsers, quotas, usesIam, ownPrincipals }
  if (scan.acls === 'no authorizer') return { ...known, rules: { kind: 'no-authorizer' } }
  if (scan.acls) return { ...known, rules: { kind: 'acls', acls, allowsIfNoAcl } }
  if (scan.lacksDescribeAcls) return { ...known, rules: unread('it does not support DescribeAcls') }
  return { ...known, rules: unread(scan.deniesAcls ? 'that needs Describe on the cluster' : 'the request failed') }
}

function resourcesOf({ source: { selected, readingGroups = [], transactionalIds } }: Facts): UsedResource[] {
  const used = (type: UsedResource['type'], name: string, uses: UsedResource['uses']): UsedResource => ({
    type,
    sourceName: name,
    name,
    uses,
  })
  return [
    ...selected.map(({ name, recordsPerSecond }) => used('TOPIC', name, recordsPerSecond ? ['WRITE'] : [])),
    ...readingGroups.map(groupId => used('GROUP', groupId, [])),
    ...transactionalIds.map(id => used('TRANSACTIONAL_ID', id, ['WRITE'])),
  ]
}

/** A plan shows no subjects, so the message names the users. */
const byMessage = (findings: readonly Finding[]): Finding[] =>
  [...Map.groupBy(findings, ({ message }) => message).values()].flatMap(([first, ...others]) => {
    if (!first) return []
    const users = [first, ...others].map(({ subject }) => subject).filter(subject => subject.startsWith('User:'))
    return {
      ...first,
      subject: 'users',
      message: users.length > 0 ? `${listed(users, 5)}: ${first.message}` : first.message,
    }
  })
