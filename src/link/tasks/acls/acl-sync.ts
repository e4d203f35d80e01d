/** AclSync: reads the ACLs of both clusters, and makes the changes that the rules in `acl-rules.ts` ask for. */

import { isCidr } from '../../../core/cidr.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coveredBy } from '../../../core/vocabulary/evidence.ts'
import type { TaskError } from '../../api/statuses.ts'
import { type AclFilter, isAclSelected } from '../../config/acl-filters.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { aclText, formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding, ClusterAcls, SourceCluster } from '../../ports/index.ts'
import { withoutWriteBlocks } from '../../ports/write-block-acls.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import { lateBlocksOf } from '../../state/records/late-blocks.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { ownedAclStateRecord, tombstone } from '../../state/records/record-codec.ts'
import { ownedAclKey } from '../../state/records/state-key.ts'
import type { EngineParts } from '../engine-parts.ts'
import { sideOfAcl } from './acl-direction.ts'
import { coveringAmong } from './acl-patterns.ts'
import type { AclRefusals } from './acl-refusals.ts'
import { narrowingOf, scopedAcls } from './acl-scope.ts'
import { type AclVerdict, AclVerdicts, type WithheldChanges } from './acl-verdicts.ts'
import { type FenceOf, isStandardFenceDeny, obsoleteFenceAllows, withoutFenceAcls } from './fence-acls.ts'
import { forgetCommon, forgetKept, portions, recordCommon, recordKept } from './known-acls.ts'
import { linkScope, peerNodesOf } from './link-scope.ts'
import { hasLostTopics, refutedLosses, witnessIds } from './lost-source.ts'
import { stoppedMirrors } from './stopped-mirrors.ts'
import { hasFenceShape, type UnpublishedFences } from './unpublished-fences.ts'
import { isDeny, isPlaceholder, limits, placeholderOf, sharesResource } from './withheld-acls.ts'

/** Entries of the previous round, as `aclText`. */
export interface LastRound {
  readonly there: ReadonlySet<string>
  /** Without those that the link then deleted. */
  readonly here: Set<string>
  /** Those that a deposed coordinator may still be creating. */
  readonly inFlight: ReadonlySet<string>
  /** The `witnessIds` from before the ACLs were read. */
  readonly topicIds: ReadonlySet<Uuid>
}

export const noLastRound = (): LastRound => ({
  there: new Set(),
  here: new Set(),
  inFlight: new Set(),
  topicIds: new Set(),
})

export interface AclSyncParts
  extends Pick<
    EngineParts,
    | 'destination'
    | 'admin'
    | 'desired'
    | 'journal'
    | 'operations'
    | 'linkChanges'
    | 'clock'
    | 'logger'
    | 'expectsLateRequests'
  > {
  readonly linkId: MirrorRecord['linkId']
  readonly source: SourceCluster
  readonly filters: readonly AclFilter[]
  readonly configs: LinkConfigs
  readonly sides: () => PrimarySides
  /** Called with the source's ACLs. */
  readonly fencesAtSource: (acls: readonly AclBinding[]) => Promise<FenceOf>
  readonly mayBeUnpublishedFence: UnpublishedFences
  /** Kept from round to round. */
  readonly refusals: AclRefusals
  readonly lastRound: LastRound
  readonly withheldChanges: WithheldChanges
  readonly signal: AbortSignal
}

export async function syncAcls(parts: AclSyncParts): Promise<readonly TaskError[]> {
  const { source, filters, signal } = parts
  if (filters.length === 0) return [{ code: 'MISCONFIGURATION_ERROR', message: 'acl.filters selects no ACL' }]
  const before = parts.sides()
  const mirrors = parts.desired.mirrorsOf(parts.linkId).filter(hasRemotePrimary)
  // A primary deletes nothing, so it needs no evidence.
  const topicIds = before.isPrimary ? new Set<Uuid>() : await witnessIds(parts, mirrors)
  const there = await source.describeAcls(signal)
  if (there.kind === 'security-disabled') return [disabled('the remote cluster has no authorizer')]
  await forgetKept(parts, await refutedLosses(parts, mirrors, parts.desired.keptAcls(parts.linkId)))
  const fenceAtSource = await parts.fencesAtSource(there.acls)
  const cutover = parts.desired.link(parts.linkId)?.cutover
  const blocks = [...(cutover?.blocks ?? []), ...lateBlocksOf(cutover, parts.clock.nowMs())]
  const unfenced = withoutFenceAcls(withoutWriteBlocks(there.acls, blocks), fenceAtSource)
  const inScope = await scopeOf(parts, unfenced)
  const seen = new Set([...there.acls, ...inScope].map(aclText))
  const nodePrincipals = await nodePrincipalsOf(parts, seen)
  const here = await destinationAcls(parts, inScope)
  if (here.kind === 'security-disabled')
    return [disabled(`this cluster ${here.reason ?? 'has no authorizer (authorizer.class.name)'}`)]
  const present = new Set(here.acls.map(aclText))
  const last = { ...parts.lastRound }
  const isNew = (acl: AclBinding): boolean => !last.there.has(aclText(acl))
  const inFlight = inFlightAcls(parts, present)
  Object.assign(parts.lastRound, { there: seen, here: new Set(present), inFlight })
  const sides = parts.sides()
  const facts = { before, sides, there: there.acls, here, isNew, nodePrincipals }
  const verdicts = new AclVerdicts(parts, facts)
  const isHere = (acl: AclBinding): boolean =>
    verdicts.isHere(acl) || (last.here.has(aclText(acl)) && sideOfAcl(sides, acl) === 'both')
  // A fence names a principal in an ALLOW only for the nodes, whose ACLs the link never takes over.
  const mayBeFence = (acl: AclBinding): boolean =>
    (isDeny(acl) || acl.principal === 'User:*') && parts.mayBeUnpublishedFence(acl, isNew(acl))
  await recordCommon(
    parts,
    inScope.filter(acl => isHere(acl) && isOriginal(parts, acl) && !mayBeFence(acl)),
  )
  await forgetSettled(parts, verdicts)
  await followDeletions(parts, { verdicts, mirrors, last })
  Object.assign(parts.lastRound, { topicIds })
  return await reconcile(parts, {
    atSource: inScope.filter(acl => !parts.mayBeUnpublishedFence(acl, isNew(acl))),
    present,
    isIgnored: acl => here.ignoresCidr === true && isCidr(acl.host),
    allowsIfNoAcl: here.allowsIfNoAcl === true,
    // A stop may have been requested while the records were written.
    verdicts: new AclVerdicts(parts, { ...facts, sides: parts.sides() }),
  })
}

/**
 * A creation follows its ownership record, so an owned entry that was found missing can still arrive. A present one
 * counts as arrived: owning it after its deletion would withhold a new grant, and could delete an operator's copy.
 */
function inFlightAcls(parts: AclSyncParts, present: ReadonlySet<string>): Set<string> {
  if (!parts.expectsLateRequests()) return new Set()
  const owned = parts.desired.ownedAcls(parts.linkId).map(aclText)
  return new Set([...parts.lastRound.inFlight, ...owned.filter(text => !present.has(text))])
}

const isInFlight = ({ lastRound }: AclSyncParts, acl: AclBinding): boolean => lastRound.inFlight.has(aclText(acl))

/** True for a selected entry that neither the link nor, as far as its shape shows, a write fence has created. */
function isOriginal({ desired, destination, linkId, filters }: AclSyncParts, acl: AclBinding): boolean {
  // Only a fence with `forwarding` has entries among this cluster's ACLs.
  const mayBeFence = destination.fence?.forwarding !== undefined && hasFenceShape(acl, false)
  return !mayBeFence && isAclSelected(filters, acl) && !desired.ownsAcl(linkId, acl)
}

/** Drops the records about differences that no longer exist. */
async function forgetSettled(parts: AclSyncParts, { isThere, isHere, isOutside }: AclVerdicts): Promise<void> {
  const { desired, linkId } = parts
  const { peer, isPrimary } = parts.sides()
  // The operator is asked to delete the peer's copy of such an entry, which must not count as a revocation.
  const hasLeftLink = (acl: AclBinding): boolean => peer !== undefined && isOutside(acl) && (isPrimary || isThere(acl))
  await forgetCommon(
    parts,
    desired.commonAcls(linkId).filter(acl => (!isThere(acl) && !isHere(acl)) || hasLeftLink(acl)),
  )
  const settled = desired
    .keptAcls(linkId)
    .filter(({ acl, isLost }) => (isLost ? isThere(acl) || !isHere(acl) : isThere(acl) && isHere(acl)))
  await forgetKept(
    parts,
    settled.map(({ acl }) => acl),
  )
}

/**
 * Looks for evidence that the source has revoked what it lacks. A former primary has the entries that its administrator
 * created, and the link takes one over in order to delete it.
 */
async function followDeletions(
  parts: AclSyncParts,
  { verdicts, mirrors, last }: { verdicts: AclVerdicts; mirrors: readonly MirrorRecord[]; last: LastRound },
): Promise<void> {
  const isOpen = ({ fails, rule }: AclVerdict): boolean => rule !== 'lostBySource' && fails === 'ACCESS_REVOKED'
  const gone = verdicts.removals().filter(verdict => isOpen(verdict) || verdict.rule === 'limitsWithheld')
  const isDue = gone.some(({ action, acl }) => action === 'delete' || last.there.has(aclText(acl)))
  if (isDue && (await hasLostTopics(parts, mirrors, last.topicIds))) {
    await recordKept(
      parts,
      gone.map(({ acl }) => acl),
      { isLost: true },
    )
    return
  }
  const revoked = gone.flatMap(({ rule, acl }) => (rule === 'revokedOriginal' && isOriginal(parts, acl) ? acl : []))
  for (const portion of portions(revoked)) await own(parts, portion)
}

/** They cost several requests, and matter only if a former primary may have to delete an administrator's entry. */
async function nodePrincipalsOf(
  { desired, destination, linkId, configs }: AclSyncParts,
  atSource: ReadonlySet<string>,
): Promise<readonly string[]> {
  if (configs.must('link.mode') !== 'BIDIRECTIONAL') return []
  const isMissed = desired.commonAcls(linkId).some(acl => !atSource.has(aclText(acl)))
  return isMissed ? (await destination.describeAccess()).ownPrincipals : []
}

/** What the source's entries mean for this cluster. A copy stays in scope, so that a narrower selection revokes nothing. */
async function scopeOf(parts: AclSyncParts, acls: readonly AclBinding[]): Promise<readonly AclBinding[]> {
  const { configs, desired, linkId, source } = parts
  if (configs.must('acl.sync.scope') === 'ALL') return acls
  const users = await source.admin.ownUserNames()
  const selection = linkScope(parts, parts.sides())
  const atSource = new Set(acls.map(aclText))
  const covering = coveringAmong(acls.filter(narrowingOf(selection)))
  const copied = desired.ownedAcls(linkId).filter(acl => atSource.has(aclText(acl)) || covering(acl).length > 0)
  const { entries, tooWide } = scopedAcls(acls, { ...selection, users, nodes: peerNodesOf(parts.sides()), copied })
  const found = [...entries, ...tooWide]
  return [...found, ...without(copied, found)]
}

/**
 * The link owns an entry that it finds missing. In an outdated list, that could be one that the operator has just
 * created, and the link would delete it together with the source's. An outdated list of topics would hide that an entry
 * may be the peer's fence on the mirror of a new topic, and its copy would keep the producers out.
 */
async function destinationAcls(
  { destination, filters, mayBeUnpublishedFence }: AclSyncParts,
  atSource: readonly AclBinding[],
): Promise<ClusterAcls> {
  const known = destination.acls()
  if (known.kind !== 'acls') return known
  const missing = without(atSource, known.acls).filter(acl => isAclSelected(filters, acl))
  if (missing.length === 0) return known
  const needsTopics = missing.some(acl => !destination.topic(acl.resourceName) && mayBeUnpublishedFence(acl, true))
  if (needsTopics && !(await destination.refreshTopics())) throw new Error("this cluster's topics could not be listed")
  await destination.refreshAcls()
  return destination.acls()
}

interface Comparison {
  readonly atSource: readonly AclBinding[]
  /** The entries of this cluster at the start of the round, as `aclText`. */
  readonly present: ReadonlySet<string>
  /** True if this cluster would not enforce the entry. */
  readonly isIgnored: (acl: AclBinding) => boolean
  readonly allowsIfNoAcl: boolean
  readonly verdicts: AclVerdicts
}

/** A DENY is created before the ALLOW entries that it limits and deleted after them, so no step widens access. */
async function reconcile(parts: AclSyncParts, comparison: Comparison): Promise<TaskError[]> {
  const { atSource, present, isIgnored, allowsIfNoAcl, verdicts } = comparison
  const { access } = verdicts
  const wanted = atSource.filter(acl => isAclSelected(parts.filters, acl))
  const absent = wanted.filter(acl => !present.has(aclText(acl)))
  const creations = verdicts.creations(absent).filter(({ action }) => action !== 'copy')
  await giveUp(parts, creations)
  const selected = except(wanted, creations)
  const ignored = selected.filter(isIgnored)
  const supported = selected.filter(acl => !isIgnored(acl))
  const refusedDenies = await createMissing(parts, supported.filter(isDeny), present)
  await adoptFenceDenies(parts, supported.filter(isDeny))

  const unenforced = [...ignored.filter(isDeny), ...refusedDenies]
  const withheld = new Set(selected.filter(acl => unenforced.some(deny => limits(deny, acl))))
  const ofOtherSite = creations.flatMap(({ rule, acl }) => {
    const staysClosed = rule === 'ofOtherSite' && present.has(aclText(placeholderOf(acl)))
    return allowsIfNoAcl && !isPlaceholder(acl) && (rule === 'closedByOtherSite' || staysClosed) ? acl : []
  })
  const placeholders = [...ignored, ...withheld, ...ofOtherSite]
    .map(placeholderOf)
    .filter(acl => access.closedBy(acl) === undefined)
  const allows = supported.filter(acl => !isDeny(acl) && !withheld.has(acl))
  const refusedOthers = await createMissing(parts, [...placeholders, ...allows], present)
  await adoptFenceAllows(parts, allows)

  const keep = [...atSource.filter(acl => !withheld.has(acl)), ...placeholders]
  const { surplus, deletions, substitutes } = planDeletions(gone(parts, keep), creations, comparison)
  const refusedSubstitutes = await createMissing(parts, substitutes, present)
  await deleteSurplus(parts, surplus)
  // The standby of a primary removes the differences itself.
  const lostOriginals = verdicts.originals().filter(({ rule }) => rule === 'lostBySource')
  const undone = parts.sides().isPrimary ? [] : [...creations, ...lostOriginals, ...deletions]
  const listed = undone.filter(({ action, fails }) => action === 'withhold' && fails !== 'ACL_TOO_WIDE')
  reportWithheld(parts, [...listed, ...verdicts.wideCopies()])

  const missing = [...refusedDenies, ...refusedOthers, ...refusedSubstitutes]
  parts.refusals.keep([...missing, ...surplus])
  return [
    ...wanted.filter(isIgnored).map(ignoredError),
    ...missing.flatMap(acl => refused(parts, acl, refusalCode)),
    ...except([...withheld], deletions).map(withheldError),
    ...surplus.flatMap(acl => refused(parts, acl, 'INTERNAL_ERROR')),
  ]
}

/**
 * Disowns the entries that were deleted here, and records them so that they do not count as new afterwards. It deletes
 * none, because the operator may have created one again since the listing.
 */
async function giveUp(parts: AclSyncParts, creations: readonly AclVerdict[]): Promise<void> {
  const owned = creations.map(({ acl }) => acl).filter(acl => parts.desired.ownsAcl(parts.linkId, acl))
  await recordCommon(parts, owned)
  for (const portion of portions(owned.filter(acl => !isInFlight(parts, acl)))) {
    await parts.admin().forgetAcls?.(portion.filter(acl => !parts.desired.isAclOwnedByAnother(parts.linkId, acl)))
    await disown(parts, portion)
  }
}

/** The entries that none of the changes affects. */
const except = (acls: readonly AclBinding[], changes: readonly AclVerdict[]): AclBinding[] =>
  without(
    acls,
    changes.map(({ acl }) => acl),
  )

function without(acls: readonly AclBinding[], others: readonly AclBinding[]): AclBinding[] {
  const texts = new Set(others.map(aclText))
  return acls.filter(acl => !texts.has(aclText(acl)))
}

interface DeletionPlan {
  readonly surplus: readonly AclBinding[]
  readonly deletions: readonly AclVerdict[]
  /** Placeholders that keep a resource closed when it loses its old ACLs while its new ones are withheld. */
  readonly substitutes: readonly AclBinding[]
}

function planDeletions(
  unwanted: readonly AclBinding[],
  creations: readonly AclVerdict[],
  { present, verdicts, allowsIfNoAcl }: Comparison,
): DeletionPlan {
  const { access } = verdicts
  const existing = unwanted.filter(acl => present.has(aclText(acl)))
  const enforced = existing.filter(acl => !isPlaceholder(acl))
  const deletions = verdicts.deletions(enforced, creations).filter(({ action }) => action !== 'delete')
  const substitutes = except(existing, deletions)
    .filter(old => allowsIfNoAcl && creations.some(({ acl, rule }) => rule !== 'covered' && sharesResource(acl, old)))
    .map(placeholderOf)
    .filter(acl => access.closedBy(acl) === undefined)
  // A placeholder keeps its resource closed, and the source may have lost the entry that it replaces.
  const placeholders = deletions.some(({ rule }) => rule === 'lostBySource') ? existing.filter(isPlaceholder) : []
  return { surplus: without(except(unwanted, deletions), [...substitutes, ...placeholders]), deletions, substitutes }
}

async function deleteSurplus(parts: AclSyncParts, surplus: readonly AclBinding[]): Promise<void> {
  const allows = surplus.filter(acl => !isDeny(acl))
  const remaining = [...(await applyDue(parts, allows, release)), ...allows.filter(acl => isInFlight(parts, acl))]
  await applyDue(
    parts,
    surplus.filter(acl => isDeny(acl) && !remaining.some(allow => limits(acl, allow))),
    release,
  )
}

/** A withheld change is no task error, because revoking access at the old source is a normal step of a migration. */
function reportWithheld({ withheldChanges, logger }: AclSyncParts, changes: readonly AclVerdict[]): void {
  const known = new Set(withheldChanges.latest?.map(({ acl }) => aclText(acl)))
  const added = changes.find(({ acl }) => !known.has(aclText(acl)))
  withheldChanges.latest = changes
  if (added)
    logger.warn('withholding ACL changes; lockstep acl list shows them', {
      count: changes.length,
      first: `${added.change} ${formatAcl(added.acl)}`,
    })
}

/** Returns the entries that are still missing. */
async function createMissing(
  parts: AclSyncParts,
  acls: readonly AclBinding[],
  present: ReadonlySet<string>,
): Promise<AclBinding[]> {
  const wanted = [...new Map(acls.map(acl => [aclText(acl), acl])).values()]
  for (const portion of portions(shared(parts, wanted, present))) await own(parts, portion)
  return await applyDue(
    parts,
    wanted.filter(acl => !present.has(aclText(acl))),
    create,
  )
}

/** Changes the entries that are due for an attempt. Returns those that were refused, now or earlier. */
async function applyDue(
  parts: AclSyncParts,
  acls: readonly AclBinding[],
  change: typeof create,
): Promise<AclBinding[]> {
  const { refusals } = parts
  for (const portion of portions(acls.filter(acl => refusals.isDue(acl)))) await change(parts, portion)
  return acls.filter(acl => refusals.messageOf(acl) !== undefined)
}

const ignoredError = (acl: AclBinding): TaskError => ({
  code: refusalCode,
  message:
    `This cluster cannot enforce ${formatAcl(acl)}. CIDR hosts need metadata.version 4.4-IV1: ` +
    'upgrade this cluster, or use single addresses at the source.',
})

const withheldError = (acl: AclBinding): TaskError => ({
  code: refusalCode,
  message: `${formatAcl(acl)} is withheld until this cluster enforces every DENY that limits it at the source.`,
})

/** The error code for single ACLs in a round that has compared all of them. */
const refusalCode = 'INVALID_REQUEST_ERROR'

export const isRefusal = ({ code }: TaskError): boolean => code === refusalCode

/** A refused change stays a task error, also during its backoff, until it succeeds or is no longer needed. */
function refused({ refusals }: AclSyncParts, acl: AclBinding, code: string): TaskError[] {
  const message = refusals.messageOf(acl)
  return message === undefined ? [] : [{ code, message }]
}

const disabled = (message: string): TaskError => ({ code: 'SECURITY_DISABLED_ERROR', message })

/** The link owns a fence's ALLOW that the source has too, so that it stays when the fence is removed. */
async function adoptFenceAllows(parts: AclSyncParts, wanted: readonly AclBinding[]): Promise<void> {
  const ofFences = new Set(obsoleteFenceAllows(parts).map(aclText))
  const adopted = wanted.filter(acl => ofFences.has(aclText(acl)) && !parts.desired.ownsAcl(parts.linkId, acl))
  for (const portion of portions(adopted)) await own(parts, portion)
}

/**
 * The link owns a fence's DENY that the source has too, or the stop would make a read-only topic writable. Once a stop
 * is requested, a new DENY at the source is meant for the source's producers.
 */
async function adoptFenceDenies(parts: AclSyncParts, wanted: readonly AclBinding[]): Promise<void> {
  const found = wanted.filter(acl => isStandardFenceDeny(parts, acl) && !parts.desired.ownsAcl(parts.linkId, acl))
  if (found.length === 0) return
  const stopping = new Set(stoppedMirrors(parts, parts.linkId).map(({ topic }) => topic))
  for (const portion of portions(found.filter(acl => !stopping.has(acl.resourceName)))) await own(parts, portion)
}

/**
 * The wanted entries that another link created. This link becomes a second owner, so they stay until both drop them.
 */
function shared(
  { desired, linkId }: AclSyncParts,
  wanted: readonly AclBinding[],
  present: ReadonlySet<string>,
): AclBinding[] {
  const own = new Set(desired.ownedAcls(linkId).map(aclText))
  const isShared = (acl: AclBinding) => !own.has(aclText(acl)) && desired.isAclOwnedByAnother(linkId, acl)
  return wanted.filter(acl => present.has(aclText(acl)) && isShared(acl))
}

/**
 * The entries to delete: those that this link created and its filters still select, and the ALLOW of a write fence on
 * a topic that synced ACLs now protect.
 */
function gone(parts: AclSyncParts, keep: readonly AclBinding[]): AclBinding[] {
  const { desired, linkId, filters } = parts
  const anyHost = filters.map(filter => ({ ...filter, host: undefined }))
  const owned = desired.ownedAcls(linkId).filter(acl => isAclSelected(isPlaceholder(acl) ? anyHost : filters, acl))
  const ofFences = obsoleteFenceAllows(parts).filter(
    allow => !desired.isAclOwnedByAnother(linkId, allow) && owned.some(acl => sharesResource(acl, allow)),
  )
  return without([...owned, ...without(ofFences, owned)], keep)
}

const own = ({ linkChanges, linkId }: AclSyncParts, acls: readonly AclBinding[]): Promise<void> =>
  linkChanges.append(
    linkId,
    acls.map(acl => ownedAclStateRecord({ linkId, acl })),
  )

const disown = ({ linkChanges, linkId }: AclSyncParts, acls: readonly AclBinding[]): Promise<void> =>
  linkChanges.append(
    linkId,
    acls.map(acl => tombstone(ownedAclKey(linkId, aclText(acl)))),
  )

/** Records ownership first, or a crash could leave an ACL that the link would never delete. Disowns refused entries. */
async function create(parts: AclSyncParts, acls: readonly AclBinding[]): Promise<void> {
  const { admin, logger, refusals } = parts
  await own(parts, acls)
  const refused = await admin().createAcls(acls)
  refusals.tried(acls, refused)
  await disown(
    parts,
    refused.map(({ acl }) => acl),
  )
  const created = acls.length - refused.length
  if (created > 0) logger.info('creating ACLs from the source', { created })
}

/**
 * Deletes the entries that no other link owns and no write fence needs. Ownership ends afterwards, so a crash only
 * repeats the deletion. Links take turns, or two owners could each leave an entry to the other.
 */
function release(parts: AclSyncParts, acls: readonly AclBinding[]): Promise<void> {
  return parts.operations.run('release of ACLs', async () => {
    await parts.journal.certain()
    await deleteAndDisown(parts, acls)
  })
}

async function deleteAndDisown(parts: AclSyncParts, acls: readonly AclBinding[]): Promise<void> {
  const { admin, desired, logger, refusals, linkId } = parts
  const recorded = [...desired.ownedAcls(linkId), ...obsoleteFenceAllows(parts)]
  const unshared = coveredBy(acls, { reason: 'ownership_record', recorded }).filter(
    acl => !desired.isAclOwnedByAnother(linkId, acl) && !isStandardFenceDeny(parts, acl),
  )
  // The link keeps owning these, so that a later round deletes them again.
  const mayReturn = unshared.filter(acl => isInFlight(parts, acl))
  const { here, there } = parts.lastRound
  const revoked = unshared.filter(
    acl => here.has(aclText(acl)) && !there.has(aclText(acl)) && desired.ownsAcl(linkId, acl) && !isPlaceholder(acl),
  )
  await recordKept(parts, revoked, { isLost: false })
  const refused = await admin().deleteAcls(unshared)
  refusals.tried(acls, refused)
  const kept = new Set(refused.map(({ acl }) => aclText(acl)))
  const deleted = unshared.filter(acl => !kept.has(aclText(acl)))
  for (const acl of deleted) parts.lastRound.here.delete(aclText(acl))
  // With that record, the link would take its own deletion for a revocation, and withhold the source's next grant.
  await forgetCommon(
    parts,
    deleted.filter(acl => desired.isCommonAcl(linkId, acl)),
  )
  await disown(
    parts,
    without(acls, mayReturn).filter(acl => !kept.has(aclText(acl))),
  )
  if (deleted.length > 0)
    logger.info('deleting ACLs that were removed at the source; lockstep acl restore shows them', {
      deleted: deleted.length,
    })
}
