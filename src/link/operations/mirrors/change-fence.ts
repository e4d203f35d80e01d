/**
 * Gives a mirror the write fence that its link needs. Forwarded producers are authorized by the cluster's ACLs, so the
 * fence of a link that forwards has none. Each change is recorded first, so the reconciler can complete it.
 */
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import type { FenceKind } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { isReleased } from '../../state/fenced-mirror.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { isEstablished } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { keptFenceAcls, operatorAclsOf } from '../../tasks/acls/fence-acls.ts'

type Context = Pick<OperationContext, 'desired' | 'changes' | 'destination' | 'admin' | 'topicConfigs'>

/** The fence to change to. Undefined if the mirror has it already, or if a stop or a restore is using its fence. */
export function wantedFence(
  { desired, destination }: Pick<Context, 'desired' | 'destination'>,
  record: MirrorRecord,
): Exclude<FenceKind, 'changing'> | undefined {
  const link = desired.link(record.linkId)
  if (!link || !destination.fence?.forwarding) return undefined
  const wanted = forwardsProduce(link.configs) ? 'forwarding' : 'standard'
  if (wanted === (record.fence ?? 'standard') || desired.problemOf(record.linkId) !== undefined) return undefined
  if (isReleased(destination.fence, record)) return undefined
  return isEstablished(record) && destination.topicById(record.topicId) ? wanted : undefined
}

/** The caller holds the mirror's queue, so no stop removes the fence meanwhile. Safe to repeat. */
export async function changeFence(context: Context, id: MirrorId): Promise<void> {
  const { desired, changes, destination, admin, topicConfigs } = context
  const keys = destination.fence?.forwarding?.overriddenConfigs ?? new Set<string>()
  // The link's property can change again while the cluster is being changed.
  for (;;) {
    const record = desired.mirror(id.linkId, id.mirrorTopic)
    const kind = record && wantedFence(context, record)
    if (!record || !kind) return
    const { topicId, mirrorTopic } = record
    const begin = (now: MirrorRecord): MirrorRecord => {
      const intended = now.fence === undefined ? topicConfigs.keptOf(topicId, keys) : []
      const operatorAcls = operatorAclsOf(context, mirrorTopic)
      return { ...now, fence: 'changing', operatorAcls, trueConfigs: new Map([...now.trueConfigs, ...intended]) }
    }
    // Each write wakes the reconciler, so a retry that wrote again would skip its backoff and flood the state topic.
    const changing = record.fence === 'changing' ? record : await changes.update(record, begin)
    const keptAcls = keptFenceAcls(desired, changing)
    await admin().fence?.change({ topicId, kind, configs: changing.trueConfigs, keptAcls })
    await changes.update(record, ({ fence: _changing, ...now }) =>
      kind === 'forwarding'
        ? { ...now, fence: kind }
        : { ...now, trueConfigs: new Map([...now.trueConfigs].filter(([key]) => !keys.has(key))) },
    )
  }
}
