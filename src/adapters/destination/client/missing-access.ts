/** Finds the permissions that the nodes lack for mirrors and synced groups, and would not grant themselves. */

import { ALL_OPERATIONS } from '../../../broker/metadata/acl.ts'
import { AclOperation, type AclOperationName, AclResource } from '../../../broker/metadata/authorizer.ts'
import { coversName } from '../../../link/ports/index.ts'
import type { ClusterCache } from './cache/cluster-cache.ts'
import type { TopicPermissions } from './cache/topic-permissions.ts'
import type { ClientFence } from './fence/client-fence.ts'

interface Parts {
  readonly cache: ClusterCache
  readonly fence: ClientFence
  readonly missingOn: TopicPermissions
}

const OPERATIONS: readonly AclOperationName[] = ['READ', 'WRITE', 'DELETE', 'ALTER', 'ALTER_CONFIGS']

/**
 * Why the nodes could not write a mirror of this name, each with its remedy. Empty if that is unknown. The validation
 * of the topic covers CREATE.
 */
export function missingAccess(parts: Parts, topic: string, replacesDeny = false): Promise<string[]> {
  const operations = parts.fence.acls.grantsItself ? [] : OPERATIONS
  return missingOnTopic(parts, topic, { operations, replacesDeny }).catch(() => [])
}

/** Empty if the nodes may delete the topic once they have fenced it. Rejects if that is unknown. */
export async function missingToDelete({ fence: { acls }, missingOn }: Parts, topic: string): Promise<string[]> {
  const isGranted = acls.grantsItself && !denialsOf(acls)(AclResource.TOPIC, topic, 'DELETE')
  return isGranted ? [] : await missingOn(topic, ['DELETE'])
}

/** The ALLOW that the nodes give themselves does not override a DENY. */
function denialsOf(acls: ClientFence['acls']) {
  const denies = acls.deniesOfNodes()
  return (resourceType: number, name: string, operation: AclOperationName): boolean =>
    denies.some(
      acl =>
        acl.resourceType === resourceType &&
        (acl.operation === AclOperation[operation] || acl.operation === ALL_OPERATIONS) &&
        coversName(acl, name),
    )
}

/** What the nodes would lack after a switchover or a failback. Rejects if that is unknown. */
export async function missingAsStandby(
  parts: Parts & { readonly missingOnGroups: (groupIds: readonly string[]) => Promise<string[]> },
  { topics, groupIds }: Record<'topics' | 'groupIds', readonly string[]>,
): Promise<string[]> {
  const { acls } = parts.fence
  // A failback creates a diverged topic again.
  const needed: readonly AclOperationName[] = parts.cache.facts.mayCreateTopics ? OPERATIONS : [...OPERATIONS, 'CREATE']
  const isDenied = denialsOf(acls)
  const ofTopic = (topic: string): Promise<string[]> => {
    const operations = needed.filter(one => !acls.grantsItself || isDenied(AclResource.TOPIC, topic, one))
    return missingOnTopic(parts, topic, { operations, replacesDeny: false })
  }
  const find = async (): Promise<string[]> => (await Promise.all(topics.map(ofTopic))).flat()
  let ofTopics = await find()
  if (ofTopics.length > 0) {
    // The probe creates ACLs on the primary, so it runs only if access is missing, and not with each check.
    await acls.prepare({ ifRefused: false })
    ofTopics = await find()
  }
  const groups = groupIds.filter(id => !acls.grantsItselfGroup(id) || isDenied(AclResource.GROUP, id, 'READ'))
  return [...ofTopics, ...(await parts.missingOnGroups(groups))]
}

async function missingOnTopic(
  { fence: { acls }, missingOn }: Parts,
  topic: string,
  { operations, replacesDeny }: { readonly operations: readonly AclOperationName[]; readonly replacesDeny: boolean },
): Promise<string[]> {
  const denial = acls.denialOf(topic, { isPlanned: true, replacesDeny })
  // A DENY does not stop a super user.
  if (denial !== undefined && (await missingOn(topic, ['WRITE'])).length > 0) return [denial]
  const isBlocked = replacesDeny || acls.replacesWriteBlock(topic)
  const asked = operations.filter(operation => operation !== 'WRITE' || !isBlocked)
  return asked.length === 0 ? [] : await missingOn(topic, asked)
}
