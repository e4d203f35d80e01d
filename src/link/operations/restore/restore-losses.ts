/** What a planned restore would lose. The request must name each of these losses. */

import { messageOf } from '../../../core/errors.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { syncsNoRetention } from '../../config/topic-rules.ts'
import { withoutWriteFence } from '../../config/translate-topic-configs.ts'
import { trueConfigs } from '../../remote/status/source-chain.ts'
import { type OperationContext, querySource, requireRunning } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { shorterRetention } from '../../tasks/reversal/shorter-retention.ts'
import type { RestorePlan } from './plan-restore.ts'

export const primaryLoss = ({ topic, tookOverLast }: RestorePlan): Warning[] =>
  coded(
    'PRIMARY_RESTORED',
    tookOverLast &&
      `This cluster has taken over topic '${topic.name}' last, so it is the primary. A restore would fence its ` +
        'producers, and remove the records that they have written since. Restore the other cluster instead, or run ' +
        '"lockstep failback".',
  )

/** Empty for a recopy, which exports the history. Throws SOURCE_NOT_AVAILABLE. */
export async function retentionLoss(
  context: Pick<OperationContext, 'desired' | 'topicConfigs' | 'runtime'>,
  link: LinkRecord,
  { topic: { name, topicId }, sourceTopic, recopy, hasHistory }: RestorePlan,
): Promise<Warning[]> {
  if (recopy || !hasHistory || syncsNoRetention(link.configs)) return []
  const { source, status } = requireRunning(context, link.linkId)
  const described = await querySource(link.name, source, () => source.describeTopicConfigs([name]))
  // A retention hold hides the new primary's limit.
  const published = trueConfigs(status.latest, sourceTopic)
  const remote = withoutWriteFence(described.get(name) ?? new Map(), published)
  return shorterRetention({
    topic: name,
    oldPrimary: key => context.topicConfigs.of(topicId, key)?.value,
    newPrimary: key => remote.get(key)?.value,
  })
}

/** Empty if the plan truncates nothing, or this node can export the records first. */
export async function exportLoss(
  { tailExports }: Pick<OperationContext, 'tailExports'>,
  { topic, recopy, truncations }: RestorePlan,
): Promise<Warning[]> {
  if (recopy || truncations.every(({ offset, endOffset }) => endOffset <= offset)) return []
  const problem = tailExports ? await tailExports.assertWritable?.().catch(messageOf) : 'this node has no directory'
  return coded(
    'RECORDS_NOT_EXPORTED',
    typeof problem === 'string' &&
      `The records that the restore truncates from topic '${topic.name}' cannot be exported (${problem}). ` +
        'Make lockstep.export.directory writable on the link coordinator.',
  )
}
