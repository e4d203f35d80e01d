/**
 * Plans, sets and lifts the write block at the source. Markers come first, then ALLOW, then DENY, and each kind is on
 * every broker before the next is created. Lifting reverses the order. So no ACL sync sees an unmarked entry, and no
 * reader is locked out. The operations can be repeated, and return what they wait for.
 */

import type { Uuid } from '../../../core/uuid.ts'
import { checkGrant, checkRemoval } from '../../../core/vocabulary/evidence.ts'
import type { CutoverTopic, SourceBlock } from '../../api/cutover-api.ts'
import { aclText } from '../../ports/acl-names.ts'
import { type AclBinding, SourceError } from '../../ports/index.ts'
import { allowEveryone, denyWrites, markerOf, receiptOf } from '../../ports/write-block-acls.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { sharesResource } from '../../tasks/acls/withheld-acls.ts'
import type { AclCreations } from './acl-creations.ts'
import type { CutoverLink } from './cutover-link.ts'

type Source = Pick<CutoverLink, 'linkId' | 'source' | 'signal'>
type Creator = Source & { readonly creations: AclCreations }
type Topics = readonly CutoverTopic[]
type Presence = (acl: AclBinding) => boolean

export function hasAcl(acls: readonly AclBinding[], topic: string): boolean {
  const deny = denyWrites(topic)
  return acls.some(acl => sharesResource(acl, deny))
}

/**
 * `acls` are those of the source, or undefined for a cutover without a block. A topic that is mirrored again inherits
 * its `earlier` block, because a rollback that kept it would leave the topic unwritable on both clusters.
 */
export function planBlock(
  mirrors: readonly MirrorRecord[],
  acls: readonly AclBinding[] | undefined,
  { allowsEveryone, earlier }: { readonly allowsEveryone: boolean | undefined; readonly earlier: Topics },
): Topics {
  const isPresent = presenceIn(acls ?? [])
  const inherited = new Map(earlier.map(block => [block.sourceTopic, block]))
  const topics = mirrors.map(({ mirrorTopic, sourceTopic }) => ({
    mirrorTopic,
    sourceTopic,
    createsDeny: acls !== undefined && (inherited.get(sourceTopic)?.createsDeny || !isPresent(denyWrites(sourceTopic))),
    createsAllow:
      acls !== undefined &&
      (inherited.get(sourceTopic)?.createsAllow || (allowsEveryone === true && !hasAcl(acls, sourceTopic))),
  }))
  for (const { sourceTopic, createsDeny, createsAllow: keepsAccess } of topics)
    if (createsDeny)
      checkGrant(sourceTopic, { hasAcl: hasAcl(acls ?? [], sourceTopic), allowsIfNoAcl: allowsEveryone, keepsAccess })
  return topics
}

/** Changes no client's access. */
export async function prepareBlock(link: Creator, topics: Topics): Promise<string | undefined> {
  const { markers, allows } = aclsOf(topics)
  return (await create(link, markers, topics)) ?? (await create(link, allows, topics))
}

export const setBlock = (link: Creator, topics: Topics): Promise<string | undefined> =>
  create(link, aclsOf(topics).denies, topics)

/** Also checks the DENY entries that the source already had. */
export const checkBlock = (link: Source, topics: Topics): Promise<string | undefined> =>
  propagation(
    link,
    topics.map(({ sourceTopic }) => denyWrites(sourceTopic)),
    'present',
  )

/** Marks the blocks whose DENY a broker lacks. */
export async function checkedBlocks({ source, signal }: Source, topics: Topics): Promise<SourceBlock[]> {
  if (!topics[0]) return []
  const byBroker = await source.admin.aclsByBroker(denyWrites(topics[0].sourceTopic).principal, signal)
  const enforced = [...byBroker.values()].map(presenceIn)
  return topics.map(topic => ({ ...topic, isMissing: enforced.some(has => !has(denyWrites(topic.sourceTopic))) }))
}

/**
 * Only a recorded DENY belongs to this link, because every link writes the same markers. `foreign` topics have a DENY
 * that this link did not record. `inDoubt` topics may have markers, and no DENY, from a CreateAcls request that took
 * effect after its rollback.
 */
export async function findBlocks(
  link: Source,
  topics: Topics,
  inDoubt: Topics,
): Promise<Record<'own' | 'foreign', readonly SourceBlock[]>> {
  const isPresent = await readAcls(link)
  const late = new Set(inDoubt.map(({ sourceTopic }) => sourceTopic).filter(topic => !isPresent(denyWrites(topic))))
  const isLate = (acl: AclBinding): boolean => late.has(acl.resourceName) && isPresent(markerOf(acl))
  const blocks = topics.map(topic => ({
    ...topic,
    createsDeny: topic.createsDeny || isLate(denyWrites(topic.sourceTopic)),
    createsAllow: topic.createsAllow || isLate(allowEveryone(topic.sourceTopic)),
    isMissing: !isPresent(denyWrites(topic.sourceTopic)),
  }))
  return {
    own: blocks.filter(({ createsDeny, createsAllow }) => createsDeny || createsAllow),
    foreign: blocks.filter(({ createsDeny, isMissing }) => !createsDeny && !isMissing),
  }
}

/** A cutover that took a late entry for the operator's would never lift it. */
export function withoutLateEntries(acls: readonly AclBinding[], topics: Topics, linkId: Uuid): readonly AclBinding[] {
  const late = new Set(lateEntries(presenceIn(acls), topics, linkId).flat().map(aclText))
  return acls.filter(acl => !late.has(aclText(acl)))
}

/** Deletes entries that reached the source after their block was lifted. */
export async function liftLateEntries(link: Source, topics: Topics): Promise<void> {
  for (const acls of lateEntries(await readAcls(link), topics, link.linkId)) await deleteEntries(link, acls, topics)
}

/** In the order of their deletion. An entry with a marker is of a newer cutover, unless it has this link's receipt. */
function lateEntries(isPresent: Presence, topics: Topics, linkId: Uuid): AclBinding[][] {
  const hasReceipt = (topic: string): boolean => isPresent(receiptOf(topic, linkId))
  const isLate = (acl: AclBinding): boolean => hasReceipt(acl.resourceName) || !isPresent(markerOf(acl))
  const { denies, allows } = aclsOf(topics)
  const received = topics.filter(({ sourceTopic }) => hasReceipt(sourceTopic))
  const { markers, ...entries } = aclsOf(received)
  // A further DENY may have arrived since the ACLs were read. It must not outlast the receipt that came with it.
  const withReceipts = [...entries.denies, ...entries.allows, ...markers, ...receiptsOf(received, linkId)]
  return [...[denies, allows].map(acls => acls.filter(isLate).filter(isPresent)), withReceipts]
}

function presenceIn(acls: readonly AclBinding[]): Presence {
  const present = new Set(acls.map(aclText))
  return acl => present.has(aclText(acl))
}

async function readAcls({ source, signal }: Source): Promise<Presence> {
  const found = await source.describeAcls(signal)
  return presenceIn(found.kind === 'acls' ? found.acls : [])
}

/** Lets producers write again, and keeps the entries that a late DENY depends on. */
export const liftDenies = (link: Source, topics: Topics): Promise<string | undefined> =>
  remove(link, aclsOf(topics).denies, topics)

/** A block that stays needs none. */
export const liftReceipts = (link: Source, topics: Topics): Promise<void> =>
  deleteEntries(link, receiptsOf(topics, link.linkId), topics)

export async function liftBlock(link: Source, topics: Topics): Promise<string | undefined> {
  const { markers, allows, denies } = aclsOf(topics)
  const labels = [...markers, ...receiptsOf(topics, link.linkId)]
  return (
    (await remove(link, denies, topics)) ?? (await remove(link, allows, topics)) ?? (await remove(link, labels, topics))
  )
}

function aclsOf(topics: Topics): Record<'markers' | 'allows' | 'denies', AclBinding[]> {
  const allows = topics.filter(topic => topic.createsAllow).map(topic => allowEveryone(topic.sourceTopic))
  const denies = topics.filter(topic => topic.createsDeny).map(topic => denyWrites(topic.sourceTopic))
  return { markers: [...allows, ...denies].map(markerOf), allows, denies }
}

const receiptsOf = (topics: Topics, linkId: Uuid): AclBinding[] =>
  topics.flatMap(topic => (topic.createsDeny || topic.createsAllow ? receiptOf(topic.sourceTopic, linkId) : []))

async function create(link: Creator, acls: readonly AclBinding[], topics: Topics): Promise<string | undefined> {
  link.signal.throwIfAborted()
  await link.creations.send(link.source, acls, receiptsOf(topics, link.linkId))
  return await propagation(link, acls, 'present')
}

/** `blocks` record which entries the link has created. */
async function deleteEntries(link: Source, acls: readonly AclBinding[], blocks: Topics): Promise<void> {
  const recorded = [...Object.values(aclsOf(blocks)).flat(), ...receiptsOf(blocks, link.linkId)]
  checkRemoval('ACL', acls, { reason: 'ownership_record', recorded })
  await link.source.admin.deleteAcls(acls, link.signal)
}

async function remove(link: Source, acls: readonly AclBinding[], topics: Topics): Promise<string | undefined> {
  try {
    await deleteEntries(link, acls, topics)
  } catch (error) {
    // A link that was never allowed to create the entries has nothing to delete.
    if (!isRefusal(error) || (await propagation(link, acls, 'absent'))) throw error
  }
  return await propagation(link, acls, 'absent')
}

export const isRefusal = (error: unknown): boolean =>
  error instanceof SourceError && (error.failure === 'authorization' || error.failure === 'unsupported-version')

/** All entries must have the same principal. */
async function propagation(
  { source, signal }: Source,
  acls: readonly AclBinding[],
  wanted: 'present' | 'absent',
): Promise<string | undefined> {
  if (!acls[0]) return undefined
  for (const [broker, enforced] of await source.admin.aclsByBroker(acls[0].principal, signal)) {
    const isPresent = presenceIn(enforced)
    const pending = acls.find(acl => isPresent(acl) !== (wanted === 'present'))
    if (pending)
      return (
        `source broker ${broker} ${wanted === 'present' ? 'lacks' : 'still has'} the ACL on ` +
        `"${pending.resourceName}"`
      )
  }
  return undefined
}
