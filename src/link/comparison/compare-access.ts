/**
 * Decides whether the clients that may use a resource at the source may use it at the destination, and whether others
 * gain access. It is pure. The plan and the engine read the facts.
 */

import { AclPattern, AclPermission, WILDCARD } from '../../broker/metadata/acl.ts'
import { AclOperation, AclResource, type Requester } from '../../broker/metadata/authorizer.ts'
import { grantOptions } from '../../core/grant-options.ts'
import { listed } from '../../core/listed.ts'
import { operationWord } from '../../core/shell-words.ts'
import { finding } from '../../core/vocabulary/findings.ts'
import type { WarningCode } from '../../core/vocabulary/warning-codes.ts'
import type { Finding } from '../api/cutover-api.ts'
import { isSelectedFor, type NameFilter } from '../config/name-filters.ts'
import type { AccessFacts, AclBinding } from '../ports/index.ts'
import {
  ANY_HOST,
  allowed,
  EffectiveAccess,
  EVERYONE,
  namesOf,
  type Operations,
  operationsOf,
  type ResourceAccess,
  type ResourceType,
  requestersOf,
} from './effective-access.ts'

export interface UsedResource {
  readonly type: Exclude<ResourceType, 'CLUSTER'>
  readonly sourceName: string
  /** Its name at the destination. */
  readonly name: string
  /** What clients are known to do with it. */
  readonly uses: readonly ('READ' | 'WRITE')[]
}

export interface AccessComparison {
  /** Without write blocks. */
  readonly source: AccessFacts
  /** As it will be after the promote. */
  readonly destination: AccessFacts
  readonly resources: readonly UsedResource[]
  /** True if the link does not select this group or prefix of the source, and no such group has members. */
  readonly isUnusedGroup?: ((name: string, isPrefix: boolean) => boolean) | undefined
  /** The principals that exist at only one of the two sites. One of them can take the place of another. */
  readonly sitePrincipals?: ReadonlySet<string>
  /** What the link puts in front of the names of groups. */
  readonly groupPrefix: string
  /** The status of a certain lockout. With INFO, the operator has accepted every loss of access without an ACL. */
  readonly lockout: Finding['status']
  /** The start of a `kafka-acls` command for the destination. */
  readonly aclsCommand: string
}

const MANAGING = ['DELETE', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'] as const
/** `use` is what producers and consumers need. Write on a topic makes IdempotentWrite unnecessary since Kafka 2.8. */
const TYPES: Readonly<Record<ResourceType, { noun: string; use: Operations; others: Operations }>> = {
  TOPIC: { noun: 'topic', use: operationsOf('READ', 'WRITE'), others: operationsOf(...MANAGING, 'CREATE', 'ALTER') },
  GROUP: { noun: 'group', use: operationsOf('READ'), others: operationsOf(...MANAGING) },
  TRANSACTIONAL_ID: {
    noun: 'transactional id',
    use: operationsOf('WRITE'),
    others: operationsOf('DESCRIBE', 'TWO_PHASE_COMMIT'),
  },
  CLUSTER: {
    noun: 'cluster',
    use: 0,
    others: operationsOf('CREATE', 'ALTER', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'),
  },
}
const IMPLY_DESCRIBE = operationsOf('READ', 'WRITE', 'DELETE', 'ALTER')
const UNNAMED: Requester = { principal: EVERYONE, host: ANY_HOST }
/** A character of Unicode's private use area. After a prefix, it gives a name that no longer pattern matches. */
const ANY_REST = '\ue000'
const ACCEPTING = 'If they are super users, or are not to move, pass --allow-lockout.'
const SOURCE_DEFAULT =
  "A cutover or a plan takes the source's allow.everyone.if.no.acl.found as --source-allows-everyone."

/** A finding about one resource. Those that differ only in the resource are reported together. */
interface Difference {
  readonly status: Finding['status']
  readonly code: WarningCode
  /** The message around the list of the resources. */
  readonly text: readonly [before: string, after: string]
  /** What the commands grant. Set only if the resource is known to be closed, so that no grant can lock out a client. */
  readonly grant?: Operations
}

interface Pair {
  readonly type: ResourceType
  readonly name: string
  readonly there: ResourceAccess
  readonly here: ResourceAccess
}

interface Context extends AccessComparison {
  /** The principals that an ACL of the source names. */
  readonly known: ReadonlySet<string>
  /** The source topics on which a DENY blocks all producers. */
  readonly denied: ReadonlySet<string>
}

export function compareAccess(comparison: AccessComparison): Finding[] {
  const { source, destination, resources } = comparison
  if (source.rules.kind === 'unknown') return [unknownAcls('source', source.rules.reason)]
  if (destination.rules.kind === 'unknown') return [unknownAcls('destination', destination.rules.reason)]
  const [there, here] = [new EffectiveAccess(source.rules), new EffectiveAccess(destination.rules)]
  const acls = source.rules.kind === 'acls' ? source.rules.acls : []
  const context = {
    ...comparison,
    known: new Set(acls.map(({ principal }) => principal)),
    denied: new Set(acls.filter(deniesAllWrites).map(({ resourceName }) => resourceName)),
  }
  const pairOf = ({ type, sourceName, name }: Omit<UsedResource, 'type' | 'uses'> & Pick<Pair, 'type'>): Pair => ({
    type,
    name,
    there: there.to(type, sourceName),
    here: here.to(type, name),
  })
  const ofResources = resources.map(resource => {
    const pair = pairOf(resource)
    return [pair, differencesOf(context, pair, resource)] as const
  })
  const users = usersOf(
    there,
    resources.filter(({ type }) => type === 'TOPIC'),
  )
  const ofPatterns = otherPatterns(comparison, acls).map(([resource, principals]) => {
    const pair = { ...pairOf(resource), name: resource.name.replace(ANY_REST, '*') }
    const isUser = (principal: string): boolean =>
      principals.has(principal) && (principal === EVERYONE || users.has(principal) || users.has(EVERYONE))
    const isNeeded = [...principals].some(principal => isUser(principal) && !isOwn(source, principal))
    const { type, sourceName } = resource
    const isUnused =
      type === 'GROUP' && comparison.isUnusedGroup?.(sourceName.replace(ANY_REST, ''), sourceName.endsWith(ANY_REST))
    const status = isUnused ? 'INFO' : 'WARNING'
    if (pair.here.kind === 'unknown') return [pair, isNeeded ? [unknownDefault(status)] : []] as const
    // ACL sync narrows or withholds a wildcard. Only tools need its other operations.
    const operations = sourceName === ANY_REST ? TYPES[type].use : ~0
    return [
      pair,
      changes(context, pair, { operations, lossesOf: isUser }).map((each): Difference => ({ ...each, status })),
    ] as const
  })
  return [...merged([...ofResources, ...ofPatterns], comparison), ...iamFindings(comparison)]
}

/** The `isUnusedGroup` of a link with these group filters. `active` are all groups of the source that may have members. */
export const unusedGroups =
  (filters: readonly NameFilter[], active: readonly string[]) =>
  (name: string, isPrefix: boolean): boolean =>
    !isSelectedFor(filters, name, 'LOCAL_MIRROR') &&
    // ACL sync narrows such a prefix to the selected groups, which are compared one by one.
    ((isPrefix &&
      filters.some(one => one.filterType === 'INCLUDE' && one.name.startsWith(name) && one.patternType !== 'REGEX')) ||
      !active.some(id => (isPrefix ? id.startsWith(name) : id === name)))

/** The principals that may do anything with one of the resources at the source. `EVERYONE` stands for unnamed ones. */
export function usersOf(source: EffectiveAccess, resources: readonly UsedResource[]): Set<string> {
  const users = new Set<string>()
  for (const { type, sourceName } of resources) {
    const access = source.to(type, sourceName)
    for (const requester of requestersOf(access))
      if (!users.has(requester.principal) && allowed(access, requester) !== 0) users.add(requester.principal)
  }
  return users
}

/** ACLs decide neither for IAM identities nor for unauthenticated super users. */
export const canProveLockout = ({ usesIam, admitsAnonymous }: AccessFacts): boolean => !usesIam && !admitsAnonymous

export const unknownAccess = (status: Finding['status'], subject: string, message: string): Finding => ({
  ...finding(status, subject, message),
  code: 'ACCESS_UNKNOWN',
})

const unknownAcls = (side: string, reason: string): Finding =>
  unknownAccess('WARNING', side, `Who may use the ${side} is unknown, because its ACLs could not be read: ${reason}.`)

const iamFindings = (comparison: AccessComparison): Finding[] =>
  (['source', 'destination'] as const)
    .filter(side => comparison[side].usesIam)
    .map(side =>
      unknownAccess('INFO', side, `The access of IAM identities at the ${side} is unknown. Check their policies.`),
    )

/** Applications share these two principals with Lockstep. */
const isOwn = ({ ownPrincipals }: AccessFacts, principal: string): boolean =>
  principal !== EVERYONE && principal !== 'User:ANONYMOUS' && ownPrincipals.includes(principal)

const isDeny = ({ permissionType }: AclBinding): boolean => permissionType === AclPermission.DENY

const deniesAllWrites = (acl: AclBinding): boolean =>
  acl.resourceType === AclResource.TOPIC &&
  acl.patternType === AclPattern.LITERAL &&
  isDeny(acl) &&
  acl.operation === AclOperation.WRITE &&
  acl.principal === EVERYONE &&
  acl.host === ANY_HOST

/**
 * A link seldom sees all groups and transactional ids of the applications, so the source's ACLs stand in for them.
 * Returns one name for each pattern, with the principals that the pattern allows anything.
 */
function otherPatterns({ resources, groupPrefix }: AccessComparison, acls: readonly AclBinding[]) {
  const compared = new Set(resources.map(({ type, sourceName }) => `${type} ${sourceName}`))
  const nameOf = ({ patternType, resourceName }: AclBinding): string => {
    if (patternType === AclPattern.PREFIXED) return resourceName + ANY_REST
    return resourceName === WILDCARD ? ANY_REST : resourceName
  }
  return (['GROUP', 'TRANSACTIONAL_ID', 'CLUSTER'] as const).flatMap(type => {
    const allows = acls.filter(acl => acl.resourceType === AclResource[type] && !isDeny(acl))
    return [...Map.groupBy(allows, nameOf)]
      .filter(([sourceName]) => !compared.has(`${type} ${sourceName}`))
      .map(([sourceName, same]) => {
        const name = type === 'GROUP' ? groupPrefix + sourceName : sourceName
        return [{ type, sourceName, name }, new Set(same.map(({ principal }) => principal))] as const
      })
  })
}

function unknownDefault(status: Finding['status']): Difference {
  const remedy = "Check the destination's allow.everyone.if.no.acl.found. In client mode, copy it to the nodes' file."
  const after = ` at the destination is unknown, because no ACL applies there. ${remedy}`
  return { status, code: 'ACCESS_UNKNOWN', text: ['Who may use', after] }
}

function differencesOf(context: Context, pair: Pair, resource: UsedResource): Difference[] {
  const { type, there, here } = pair
  const { use } = TYPES[type]
  if (here.kind === 'unknown') return [unknownDefault(there.kind === 'closed' ? 'INFO' : 'WARNING')]
  if (there.kind === 'acls' || there.kind === 'closed') {
    if (type !== 'TOPIC' || !context.denied.has(resource.sourceName))
      return changes(context, pair, { operations: ~0, uses: operationsOf(...resource.uses) })
    const text = ['A source ACL denies all writes to', '. If synced, it blocks the promoted topic.'] as const
    return [
      { status: 'WARNING', code: 'WRITES_REFUSED', text },
      ...changes(context, pair, { operations: ~operationsOf('WRITE') }),
    ]
  }
  if ((allowed(here, UNNAMED) & use) !== use) return [closing(context, pair, operationsOf(...resource.uses))]
  if (there.kind === 'open') return changes(context, pair, { operations: use })
  const after = ` at the destination. Whether the source allows that too is unknown. ${SOURCE_DEFAULT}`
  return [{ status: 'INFO', code: 'ACCESS_UNKNOWN', text: ['Every client may use', after] }]
}

/** For a resource that needs, or may need, no ACL at the source. Its clients are unknown, and so are super users. */
function closing(context: Context, { type, there, here }: Pair, uses: Operations): Difference {
  const { destination, lockout, known } = context
  const { use } = TYPES[type]
  const restricted = use & ~allowed(here, UNNAMED)
  const admittedBy = (access: ResourceAccess) => {
    const admitted = requestersOf(access).filter(
      requester => !isOwn(destination, requester.principal) && allowed(access, requester) & restricted,
    )
    const operations = admitted.reduce((all, requester) => all | allowed(access, requester), 0)
    return { admitted, lacking: admitted.length === 0 ? restricted : uses & restricted & ~operations }
  }
  const { admitted, lacking } = admittedBy(here)
  const isOpen = there.kind === 'open'
  const before = isOpen ? 'Clients need no ACL at the source for' : 'The source has no ACL for'
  const but = isOpen ? ', but' : '. It may allow access without one, but'
  const hasDeny = here.patterns.some(({ byPrincipal }) => byPrincipal.get(EVERYONE)?.some(isDeny))
  const remedy = `Grant the applications access${hasDeny ? ', and remove the DENY for User:*' : ''}.`
  const closed = (status: Finding['status'], fact: string, way: string): Difference => ({
    status: lockout === 'INFO' ? 'INFO' : status,
    code: 'LOCKOUT',
    text: [before, `${but} the destination ${fact}. ${remedy}${way}${isOpen ? '' : ` ${SOURCE_DEFAULT}`}`],
    grant: restricted,
  })
  if (lacking === 0) {
    // An ACL on every name usually serves a tool, and does not show that the applications have been given access.
    const specific = here.patterns.filter(({ name }) => name !== WILDCARD)
    const isPrepared = admittedBy({ kind: 'acls', patterns: specific }).lacking === 0
    const names = listed([...new Set(admitted.map(whoIs))].sort(), 5)
    return closed(isPrepared ? 'INFO' : 'WARNING', `allows only ${names} to ${wordsOf(restricted, ' or ')}`, '')
  }
  // An abandoned group locks out no client.
  // Whatever the source's default is, its clients need no ACL if one is seen using the resource, or if it has no ACLs.
  const isInUse = (uses & lacking) !== 0 || (type === 'TOPIC' && lacking === use && (isOpen || known.size === 0))
  const isCertain = isInUse && canProveLockout(destination)
  const status = isCertain ? lockout : 'WARNING'
  const way = status === 'FAILED' ? ` ${ACCEPTING}` : ''
  return closed(status, `allows no client to ${wordsOf(lacking, ' or ')}`, way)
}

const whoIs = ({ principal, host }: Requester): string => (host === ANY_HOST ? principal : `${principal} from ${host}`)

/** The losses and gains of each class of clients. With `lossesOf`, only the losses of those principals. */
function changes(
  { source, destination, known, lockout, sitePrincipals }: Context,
  { type, there, here }: Pair,
  {
    operations,
    uses = 0,
    lossesOf,
  }: {
    readonly operations: Operations
    readonly uses?: Operations
    readonly lossesOf?: (principal: string) => boolean
  },
): Difference[] {
  const compared = operations & (TYPES[type].use | TYPES[type].others)
  const changed = (requester: Requester) => {
    const [before, after] = [allowed(there, requester) & compared, allowed(here, requester) & compared]
    return { lost: before & ~after, gained: after & ~before }
  }
  return requestersOf(there, here).flatMap(requester => {
    const { principal, host } = requester
    if (isOwn(source, principal) || lossesOf?.(principal) === false) return []
    let { lost, gained } = changed(requester)
    if (sitePrincipals?.has(principal)) {
      gained = 0
      for (const other of requestersOf(here)) if (sitePrincipals.has(other.principal)) lost &= ~allowed(here, other)
    }
    if (lost === 0 && gained === 0) return []
    // A change that applies to every principal or host is reported once.
    for (const wider of [UNNAMED, { principal, host: ANY_HOST }, { principal: EVERYONE, host }]) {
      if ((wider.principal === principal && wider.host === host) || lossesOf?.(wider.principal) === false) continue
      const reported = changed(wider)
      lost &= ~reported.lost
      gained &= ~reported.gained
    }
    const found: Difference[] = []
    if (lost !== 0) {
      const after = ' at the destination. Grant that there, or remove the DENY that overrides the grant.'
      // Kafka does not report which principal uses a resource, so each one that may do so counts.
      const isLockout = lockout === 'FAILED' && (lost & uses) !== 0 && canProveLockout(destination)
      found.push({
        status: isLockout ? 'FAILED' : 'WARNING',
        code: 'ACCESS_LOST',
        text: [`${whoIs(requester)} loses ${wordsOf(lost)} on`, isLockout ? `${after} ${ACCEPTING}` : after],
      })
    }
    if (gained !== 0 && !lossesOf && !isOwn(destination, principal))
      found.push(gainOf(requester, gained, { here, isKnown: known.has(principal) }))
    return found
  })
}

function gainOf(
  { principal, host }: Requester,
  gained: Operations,
  { here, isKnown }: { readonly here: ResourceAccess; readonly isKnown: boolean },
): Difference {
  if (here.kind === 'open') {
    const after = ', which the source restricts, but the destination does not. Create ACLs, and enable an authorizer.'
    return { status: 'WARNING', code: 'ACCESS_GAINED', text: ['Every client gains access to', after] }
  }
  const before = `${whoIs({ principal, host })} gains ${wordsOf(gained)} on`
  const text = [before, ' at the destination. Revoke that unless it is intended.'] as const
  // The destination has administrators and tools of its own.
  return { status: isKnown || principal === EVERYONE ? 'WARNING' : 'INFO', code: 'ACCESS_GAINED', text }
}

function wordsOf(operations: Operations, separator = ', '): string {
  const shown = operations & IMPLY_DESCRIBE ? operations & ~operationsOf('DESCRIBE') : operations
  return namesOf(shown).map(operationWord).join(separator)
}

function merged(
  all: readonly (readonly [Pair, readonly Difference[]])[],
  { aclsCommand }: AccessComparison,
): Finding[] {
  const alike = new Map<string, Difference & { readonly type: ResourceType; readonly names: Set<string> }>()
  for (const [{ type, name }, differences] of all)
    for (const difference of differences) {
      const key = `${type} ${difference.status} ${difference.text}`
      const same = alike.get(key) ?? { ...difference, type, names: new Set() }
      same.names.add(name)
      alike.set(key, same)
    }
  return [...alike.values()].map(({ status, code, text: [before, after], grant, type, names }) => {
    const { noun } = TYPES[type]
    const sorted = [...names].sort()
    const list = type === 'CLUSTER' ? 'the cluster' : `the ${noun}${names.size > 1 ? 's' : ''} ${listed(sorted, 5)}`
    const found = { ...finding(status, type === 'CLUSTER' ? noun : `${noun}s`, `${before} ${list}${after}`), code }
    if (grant === undefined) return found
    // A grant on a group that is named `*` would be the first ACL of every open group.
    const grants = sorted
      .filter(name => name !== WILDCARD)
      .map(name => ({ resource: type, name, patternType: 'LITERAL' as const, operations: namesOf(grant) }))
    const start = `${aclsCommand} --add --allow-principal "\${PRINCIPAL:?}"`
    return { ...found, commands: grantOptions(grants).map(options => `${start} ${options}`) }
  })
}
