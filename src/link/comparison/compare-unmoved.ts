/** Names the SCRAM users and client quotas of the source that the destination lacks. No link copies them. */

import { listed } from '../../core/listed.ts'
import { finding, type OptionalSubject } from '../../core/vocabulary/findings.ts'
import type { Finding } from '../api/cutover-api.ts'
import { type ClientQuota, isUnread, type Unread } from '../ports/index.ts'
import { type AccessComparison, canProveLockout, unknownAccess, usersOf } from './compare-access.ts'
import { EffectiveAccess, EVERYONE } from './effective-access.ts'

type Comparison = Pick<AccessComparison, 'source' | 'destination' | 'resources'> &
  Partial<Pick<AccessComparison, 'lockout'>>

/** The users of the source that may use the resources. */
interface Users {
  /** Those that an ACL names. */
  readonly named: readonly string[]
  /** A user needs no ACL of its own. */
  readonly isOpen: boolean
  readonly includes: (user: string) => boolean
}

const MECHANISMS: Readonly<Record<number, string>> = { 1: 'SCRAM-SHA-256', 2: 'SCRAM-SHA-512' }

export function compareUnmoved(comparison: Comparison): Finding[] {
  const users = sourceUsers(comparison)
  return [
    ...compareScramUsers(comparison, users).map((one): Finding => ({ code: 'CREDENTIALS_NOT_COPIED', ...one })),
    ...compareQuotas(comparison, users).map((one): Finding => ({ code: 'QUOTAS_NOT_COPIED', ...one })),
  ]
}

function sourceUsers({ source: { rules }, resources }: Comparison): Users {
  if (rules.kind !== 'acls') return { named: [], isOpen: true, includes: () => true }
  const users = usersOf(new EffectiveAccess(rules), resources)
  const known = new Set(rules.acls.map(({ principal }) => principal))
  return {
    named: [...(users.has(EVERYONE) ? known : users)].flatMap(
      principal => /^User:(?!\*$|ANONYMOUS$)(.+)$/.exec(principal)?.[1] ?? [],
    ),
    isOpen: users.has(EVERYONE),
    // A user without any ACL may be a super user.
    includes: user => users.has(EVERYONE) || users.has(`User:${user}`) || !known.has(`User:${user}`),
  }
}

const unknown = (status: Finding['status'], what: OptionalSubject, side: string, { reason }: Unread): Finding =>
  unknownAccess(status, status === 'INFO' ? what : side, `The ${what} of the ${side} are unknown: ${reason}.`)

/** Kafka lists only SCRAM users. Other principals are known from their ACLs. */
function compareScramUsers(comparison: Comparison, users: Users): Finding[] {
  const { source, destination, resources, lockout } = comparison
  const [there, here] = [source.scramUsers, destination.scramUsers]
  if (isUnread(there)) return [unknown('WARNING', 'SCRAM users', 'source', there)]
  const names = [...new Set([...there.keys(), ...users.named])].filter(users.includes).sort()
  const isOwn = (user: string): boolean => source.ownPrincipals.includes(`User:${user}`)
  if (isUnread(here)) {
    const matters = names.some(user => there.has(user) && !isOwn(user))
    return names.length === 0 ? [] : [unknown(matters ? 'WARNING' : 'INFO', 'SCRAM users', 'destination', here)]
  }
  // A destination without SCRAM users authenticates its clients in another way.
  const mayLockOut = lockout === 'FAILED' && here.size > 0 && canProveLockout(destination)
  const active = sourceUsers({
    ...comparison,
    resources: resources.filter(({ uses }) => mayLockOut && uses.length > 0),
  })
  return names.flatMap(user => {
    const principal = `User:${user}`
    const [wanted = [], present] = [there.get(user), here.get(user)]
    const lacking = wanted.filter(mechanism => !present?.includes(mechanism))
    if (present && lacking.length === 0) return []
    if (isOwn(user))
      return finding('INFO', principal, 'The link authenticates as this user. The destination does not need it.')
    if (wanted.length === 0)
      return finding('INFO', principal, 'The user does not use SCRAM. Test its authentication at the destination.')
    // A user that no ACL names may be a broker or an administrator of the source.
    const doubt = !users.named.includes(user) && !users.isOpen && { uncertain: true }
    const missing =
      'The user has SCRAM credentials only at the source. Create them at the destination with kafka-configs.'
    if (!present && !active.isOpen && active.named.includes(user))
      return finding(
        'FAILED',
        principal,
        `${missing} If it authenticates in another way there, or is not to move, pass --allow-lockout.`,
      )
    if (!present) return { ...finding('WARNING', principal, missing), ...doubt }
    const text = `The user has ${listed(lacking.map(mechanism => MECHANISMS[mechanism] ?? mechanism))} credentials only at the source.`
    return { ...finding(lacking.length === wanted.length ? 'WARNING' : 'INFO', principal, text), ...doubt }
  })
}

/** Deleting a user's credentials at the source revokes its access there, even if its ACLs remain. */
export function revokedUsers(comparison: Comparison): Finding[] {
  const { source, destination } = comparison
  const [there, here] = [source.scramUsers, destination.scramUsers]
  if (isUnread(there) || isUnread(here) || there.size === 0) return []
  const own = [...source.ownPrincipals, ...destination.ownPrincipals]
  const message =
    'The user has access to mirrored topics or their groups, but SCRAM credentials only at the destination. If it was deleted at the source, delete it at the destination too.'
  const { named, isOpen } = sourceUsers(comparison)
  return [...here.keys()]
    .filter(user => (isOpen || named.includes(user)) && !there.has(user) && !own.includes(`User:${user}`))
    .map(user => ({
      ...finding('WARNING', `User:${user}`, message),
      code: 'USER_REVOKED',
      // A user that no ACL names may be a broker or an administrator of the destination.
      ...(!named.includes(user) && { uncertain: true }),
    }))
}

const entityText = ({ entity }: ClientQuota): string =>
  entity
    .toSorted((a, b) => (a.type < b.type ? 1 : -1))
    .map(({ type, name }) => (name === null ? `the default ${type}` : `${type} "${name}"`))
    .join(' with ')

/** The findings are INFO, because clusters of different sizes have different quotas. */
function compareQuotas({ source, destination }: Comparison, users: Users): Finding[] {
  if (isUnread(source.quotas)) return [unknown('INFO', 'client quotas', 'source', source.quotas)]
  if (isUnread(destination.quotas)) return [unknown('INFO', 'client quotas', 'destination', destination.quotas)]
  const applies = ({ entity }: ClientQuota): boolean =>
    entity.every(
      ({ type, name }) =>
        type !== 'user' || name === null || (users.includes(name) && !source.ownPrincipals.includes(`User:${name}`)),
    )
  const byEntity = (quotas: readonly ClientQuota[]) =>
    new Map(quotas.filter(applies).map(quota => [entityText(quota), quota.values]))
  const [there, here] = [byEntity(source.quotas), byEntity(destination.quotas)]
  return [...new Set([...there.keys(), ...here.keys()])].sort().flatMap(entity => {
    const [before, after] = [there.get(entity), here.get(entity)]
    const texts = [...new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])]
      .filter(key => before?.get(key) !== after?.get(key))
      .sort()
      .map(
        key =>
          `${key} is ${before?.get(key) ?? 'not set'} at the source and ${after?.get(key) ?? 'not set'} at the destination`,
      )
    if (texts.length === 0) return []
    return finding('INFO', 'quotas', `For ${entity}, ${texts.join(', and ')}. Set quotas with kafka-configs.`)
  })
}
