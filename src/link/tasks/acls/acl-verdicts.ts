/** Derives the state of each ACL from both clusters and the link's records, and looks up its rule in `acl-rules.ts`. */
import type { Uuid } from '../../../core/uuid.ts'
import { isConnectStatus } from '../../../core/vocabulary/connect-topics.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { aclResourceTypes, aclText, formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import type { EngineParts } from '../engine-parts.ts'
import { isDeposed, otherTopics, primaryOf, type RoundSides, servesOtherTopics, topicsOf } from './acl-direction.ts'
import { coveringAmong, isWide } from './acl-patterns.ts'
import { ACL_RULES, type AclRule, type AclRuleName, type AclState, ruleFor } from './acl-rules.ts'
import { type Narrowing, narrowingOf } from './acl-scope.ts'
import { linkScope, peerNodesOf, sitePrincipalsOf } from './link-scope.ts'
import { StoppedMirrorAccess } from './stopped-mirror-access.ts'
import { stoppedMirrors } from './stopped-mirrors.ts'
import { isDeny, isPlaceholder, limits } from './withheld-acls.ts'

export interface AclVerdict extends Omit<AclRule, 'when'> {
  readonly change: 'CREATE' | 'DELETE'
  readonly acl: AclBinding
  readonly rule: AclRuleName
  readonly isPresumed: boolean
  /** One of the writable topics that a change is withheld for. May be empty. */
  readonly topic: string
  /** Why the change is withheld. */
  readonly reason: string
}

/** The result of a link's last round on this node. It is not stored, because every round derives it again. */
export interface WithheldChanges {
  /** Undefined until this node, as the link coordinator, has read the source's ACLs. */
  latest: readonly AclVerdict[] | undefined
}

export interface VerdictParts extends Pick<EngineParts, 'desired' | 'destination'> {
  readonly linkId: Uuid
  readonly configs: LinkConfigs
}

export interface AclFacts extends RoundSides {
  readonly there: readonly AclBinding[]
  readonly here: { readonly acls: readonly AclBinding[]; readonly allowsIfNoAcl?: boolean | undefined }
  /** The principals of this cluster's nodes. Only the verdicts on an administrator's entries depend on them. */
  readonly nodePrincipals?: readonly string[]
  readonly isNew?: (acl: AclBinding) => boolean
}

const ALLOW = 3

const DELETED_HERE =
  'It was deleted on this cluster or its creation has failed, and the source is not its only primary.'
const TOO_WIDE = "The link has copied it earlier, but it grants access outside the link's selection."

function reasonOf(rule: AclRuleName, topic: string, cause: AclVerdict | undefined): string {
  switch (rule) {
    case 'denyOfStopped':
    case 'copyOfStopped':
    case 'copyAfterMigration':
    case 'copyInUse':
      return `It could reduce access to the stopped mirror "${topic}".`
    case 'notNarrowed':
      return "It would grant access outside the link's selection, and cannot be narrowed. Replace it at the source with the application's own names or prefix."
    case 'deletedCopy':
    case 'deletedHere':
      return DELETED_HERE
    case 'splitTopics':
      return 'Each cluster is the primary of some of its topics. Create or delete it on both clusters.'
    case 'firstAcl':
      return `It would be the first ACL on an open resource, and could lock out clients of the stopped mirror "${topic}".`
    case 'lostBySource':
      return "The source has lost it together with the link's topics, which is no evidence of a revocation."
    case 'wideCopy':
    case 'wideCopyAtPrimary':
      return TOO_WIDE
    default:
      return cause
        ? `It would grant too much while the ${cause.change === 'CREATE' ? 'creation' : 'deletion'} of ${formatAcl(cause.acl)} is withheld.`
        : ''
  }
}

/** A snapshot. Create it after the source's ACLs are read, so that every stop that preceded a change there is known. */
export class AclVerdicts {
  readonly access: StoppedMirrorAccess
  readonly narrowed: Narrowing
  /** The wider entries of this cluster that include the entry, and that the link has not created. */
  readonly coveringHere: (acl: AclBinding) => AclBinding[]
  /** True for an entry on the cluster, or only on topics outside the selection. The scope ALL has no such entry. */
  readonly isOutside: (acl: AclBinding) => boolean
  readonly #coveringThere: (acl: AclBinding) => AclBinding[]
  readonly #parts: VerdictParts
  readonly #facts: AclFacts
  readonly #here: ReadonlySet<string>
  readonly #there: ReadonlySet<string>
  readonly #lost: ReadonlySet<string>
  readonly #ofLockstep: ReadonlySet<string>
  readonly #ofOneSite: ReadonlySet<string>
  readonly #servesOthers: (acl: AclBinding) => boolean

  constructor(parts: VerdictParts, facts: AclFacts) {
    const { desired, linkId, configs } = parts
    const { sides, here, there } = facts
    this.#parts = parts
    this.#facts = facts
    this.#here = new Set(here.acls.map(aclText))
    this.#there = new Set(there.map(aclText))
    this.#lost = new Set(desired.keptAcls(linkId).flatMap(({ acl, isLost }) => (isLost ? aclText(acl) : [])))
    this.#ofLockstep = new Set([
      ...(facts.nodePrincipals ?? []),
      ...(sides.peer?.users ?? []).map(user => `User:${user}`),
    ])
    const copiesAll = configs.must('acl.sync.scope') === 'ALL'
    this.#ofOneSite = new Set([...sitePrincipalsOf(configs, sides), ...(copiesAll ? [] : peerNodesOf(sides))])
    const selection = linkScope(parts, sides)
    this.narrowed = copiesAll ? () => undefined : narrowingOf(selection)
    this.coveringHere = coveringAmong(here.acls.filter(acl => this.narrowed(acl) && !desired.ownsAcl(linkId, acl)))
    this.#coveringThere = coveringAmong(there.filter(this.narrowed))
    const others = otherTopics(parts, sides)
    this.#servesOthers = servesOtherTopics(others, here.acls)
    const isFollowing = (topic: string): boolean => sides.isStandby && isDeposed(sides.topic(topic))
    const stopped = stoppedMirrors(parts, linkId).filter(({ topic }) => !isFollowing(topic))
    this.access = new StoppedMirrorAccess(stopped, here)
    const otherNames = new Set(others)
    this.isOutside = acl => {
      const [type, name] = [aclResourceTypes[acl.resourceType], acl.resourceName]
      if (copiesAll || (type !== 'TOPIC' && type !== 'CLUSTER')) return false
      if (isWide(acl)) return this.narrowed(acl)?.length === 0
      const isOther = type === 'CLUSTER' || (otherNames.has(name) && !isConnectStatus(name, selection.mirrored))
      return isOther && this.access.governedBy(acl) === undefined
    }
  }

  /** True if the cluster has the entry itself, or a wider one that the link narrows to it. */
  isHere = (acl: AclBinding): boolean => this.#here.has(aclText(acl)) || this.coveringHere(acl).length > 0
  isThere = (acl: AclBinding): boolean => this.#there.has(aclText(acl)) || this.#coveringThere(acl).length > 0

  /** `missing`: the entries that the source has and this cluster lacks. DENY entries come first in the result. */
  creations(missing: readonly AclBinding[]): AclVerdict[] {
    const denies = missing.filter(isDeny).map(acl => this.#judge('source', acl))
    const absent = denies.filter(({ action, rule }) => action !== 'copy' && rule !== 'covered')
    const causeOf = (acl: AclBinding) => absent.find(deny => limits(deny.acl, acl))
    const allows = missing.filter(acl => !isDeny(acl)).map(acl => this.#judge('source', acl, { cause: causeOf(acl) }))
    return [...denies, ...allows]
  }

  /**
   * `surplus`: the link's own entries that the source lacks. `undone`: the creations that are withheld. ALLOW entries
   * come first in the result.
   */
  deletions(surplus: readonly AclBinding[], undone: readonly AclVerdict[] = []): AclVerdict[] {
    const record = 'owned'
    const allows = surplus.filter(acl => !isDeny(acl)).map(acl => this.#judge('here', acl, { record }))
    const causes = [
      ...allows.filter(({ action }) => action !== 'delete'),
      ...(surplus.some(isDeny) ? this.originals() : []).filter(
        ({ acl, action, fails }) => !isDeny(acl) && fails !== undefined && action !== 'delete',
      ),
      ...undone.filter(({ acl, rule }) => isDeny(acl) && rule !== 'covered'),
    ]
    // A DENY stays while it limits an ALLOW that stays, or while the DENY that replaces it is withheld.
    const causeOf = (deny: AclBinding) => causes.find(({ acl }) => limits(deny, { ...acl, permissionType: ALLOW }))
    return [...allows, ...surplus.filter(isDeny).map(acl => this.#judge('here', acl, { record, cause: causeOf(acl) }))]
  }

  /**
   * The entries that an administrator has created on this cluster, and that the source no longer has. `presumed` are
   * those that the peer has presumably copied.
   */
  originals(presumed: readonly AclBinding[] = []): AclVerdict[] {
    const { desired, linkId } = this.#parts
    const common = desired.commonAcls(linkId).flatMap(acl => {
      const parts = this.narrowed(acl)
      return parts?.length ? parts : acl
    })
    const records = new Map([
      ...presumed.map(acl => [aclText(acl), { acl, record: 'presumed' as const }] as const),
      ...common.map(acl => [aclText(acl), { acl, record: 'common' as const }] as const),
    ] as (readonly [string, { acl: AclBinding; record: AclState['record'] }])[])
    return [...records.values()]
      .filter(({ acl }) => !this.isThere(acl) && this.isHere(acl) && !desired.ownsAcl(linkId, acl))
      .map(({ acl, record }) => this.#judge('here', acl, { record }))
  }

  /** All recorded or presumed entries that this cluster has, and the source lacks. */
  removals(presumed: readonly AclBinding[] = []): AclVerdict[] {
    const { desired, linkId } = this.#parts
    const copies = desired
      .ownedAcls(linkId)
      .filter(acl => this.#here.has(aclText(acl)) && !this.isThere(acl) && !isPlaceholder(acl))
    return [...this.deletions(copies), ...this.originals(presumed)]
  }

  /** The link's copies that reach beyond its selection. Each follows the creations that replace it. */
  wideCopies(): AclVerdict[] {
    const { desired, linkId } = this.#parts
    return desired
      .ownedAcls(linkId)
      .filter(acl => this.#isTooWide(acl) && this.#here.has(aclText(acl)) && !isPlaceholder(acl))
      .map(acl => this.#judge(this.isThere(acl) ? 'both' : 'here', acl))
      .filter(({ fails }) => fails === 'ACL_TOO_WIDE')
      .flatMap(verdict => {
        const reason = `It replaces ${formatAcl(verdict.acl)} inside the link's selection.`
        const missing = this.narrowed(verdict.acl)?.filter(acl => !this.isHere(acl)) ?? []
        return [...missing.map((acl): AclVerdict => ({ ...verdict, change: 'CREATE', acl, reason })), verdict]
      })
  }

  #isTooWide(acl: AclBinding): boolean {
    return this.narrowed(acl) !== undefined || this.isOutside(acl)
  }

  #recordOf(acl: AclBinding): AclState['record'] {
    const { desired, linkId } = this.#parts
    if (desired.ownsAcl(linkId, acl)) return 'owned'
    return desired.isCommonAcl(linkId, acl) ? 'common' : 'none'
  }

  #judge(
    at: AclState['at'],
    acl: AclBinding,
    { record = this.#recordOf(acl), cause }: { record?: AclState['record']; cause?: AclVerdict | undefined } = {},
  ): AclVerdict {
    const { sides, isNew } = this.#facts
    const reduces = isDeny(acl) === (at === 'source')
    const harmed = reduces ? this.access.governedBy(acl) : undefined
    const closed = at === 'source' ? this.access.closedBy(acl) : undefined
    const topics = topicsOf(sides, acl)
    const rule = ruleFor({
      at,
      isDeny: isDeny(acl),
      record,
      primary: primaryOf(this.#facts, acl),
      hasPeer: sides.peer !== undefined,
      isOnTopics: topics.length > 0,
      isNew: isNew?.(acl) === true,
      isTooWide: this.#isTooWide(acl),
      isCovered: this.coveringHere(acl).length > 0 && !this.#here.has(aclText(acl)),
      isOfLockstep: this.#ofLockstep.has(acl.principal),
      isOfOneSite: this.#ofOneSite.has(acl.principal),
      isLost: this.#lost.has(aclText(acl)),
      servesOthers: at === 'here' && record === 'common' && this.#servesOthers(acl),
      harmsStopped: harmed !== undefined,
      closesOpen: closed !== undefined,
      needsWithheld: cause !== undefined,
    })
    const { when, ...outcome }: AclRule = ACL_RULES[rule]
    const isWithheld = outcome.action === 'withhold'
    const writable = () => [...topics, ...sides.topics].find(({ primary }) => primary === 'local')?.name
    const topic = isWithheld ? (harmed ?? cause?.topic ?? closed ?? writable() ?? '') : ''
    const reason = isWithheld ? reasonOf(rule, topic, cause) : ''
    return {
      ...outcome,
      change: at === 'source' ? 'CREATE' : 'DELETE',
      acl,
      rule,
      isPresumed: record === 'presumed',
      topic,
      reason,
    }
  }
}
