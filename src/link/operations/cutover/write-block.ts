/**
 * Plans, sets and lifts the write block at the source. Markers come first, then ALLOW, then DENY, and each kind is on
 * every broker before the next is created. Lifting reverses the order. So no ACL sync sees an unmarked entry, and no
 * reader is locked out. The operations can be repeated, and return what they wait for.
 */
import type { CutoverTopic } from '../../api/cutover-api.ts'
import { aclText } from '../../ports/acl-names.ts'
import { type AclBinding, SourceError } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { sharesResource } from '../../tasks/acls/withheld-acls.ts'
import { allowEveryone, denyWrites, markerOf } from '../../tasks/acls/write-block-acls.ts'
import type { CutoverLink } from './cutover-link.ts'

type Source = Pick<CutoverLink, 'source' | 'signal'>
type Topics = readonly CutoverTopic[]

export function hasAcl(acls: readonly AclBinding[], topic: string): boolean {
  const deny = denyWrites(topic)
  return acls.some(acl => sharesResource(acl, deny))
}

/** `acls` are those of the source, or undefined for a cutover without a block. */
export function planBlock(
  mirrors: readonly MirrorRecord[],
  acls: readonly AclBinding[] | undefined,
  allowsEveryone: boolean,
): Topics {
  const present = new Set(acls?.map(aclText))
  return mirrors.map(({ mirrorTopic, sourceTopic }) => ({
    mirrorTopic,
    sourceTopic,
    createsDeny: acls !== undefined && !present.has(aclText(denyWrites(sourceTopic))),
    createsAllow: acls !== undefined && allowsEveryone && !hasAcl(acls, sourceTopic),
  }))
}

/** Changes no client's access. */
export async function prepareBlock(link: Source, topics: Topics): Promise<string | undefined> {
  const { markers, allows } = aclsOf(topics)
  return (await create(link, markers)) ?? (await create(link, allows))
}

export const setBlock = (link: Source, topics: Topics): Promise<string | undefined> =>
  create(link, aclsOf(topics).denies)

/** Also checks the DENY entries that the source already had. */
export const checkBlock = (link: Source, topics: Topics): Promise<string | undefined> =>
  propagation(
    link,
    topics.map(({ sourceTopic }) => denyWrites(sourceTopic)),
    'present',
  )

export async function liftBlock(link: Source, topics: Topics): Promise<string | undefined> {
  const { markers, allows, denies } = aclsOf(topics)
  return (await remove(link, denies)) ?? (await remove(link, allows)) ?? (await remove(link, markers))
}

function aclsOf(topics: Topics): Record<'markers' | 'allows' | 'denies', AclBinding[]> {
  const allows = topics.filter(topic => topic.createsAllow).map(topic => allowEveryone(topic.sourceTopic))
  const denies = topics.filter(topic => topic.createsDeny).map(topic => denyWrites(topic.sourceTopic))
  return { markers: [...allows, ...denies].map(markerOf), allows, denies }
}

async function create(link: Source, acls: readonly AclBinding[]): Promise<string | undefined> {
  await link.source.admin.createAcls(acls, link.signal)
  return await propagation(link, acls, 'present')
}

async function remove(link: Source, acls: readonly AclBinding[]): Promise<string | undefined> {
  try {
    await link.source.admin.deleteAcls(acls, link.signal)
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
    const present = new Set(enforced.map(aclText))
    const pending = acls.find(acl => present.has(aclText(acl)) !== (wanted === 'present'))
    if (pending)
      return `source broker ${broker} ${wanted === 'present' ? 'lacks' : 'still has'} the ACL on "${pending.resourceName}"`
  }
  return undefined
}
