/** Chooses the replication factor and `min.insync.replicas` of a new mirror. Changes nothing. */

import { messageOf } from '../../../core/errors.ts'
import { VALIDATION_TOPIC } from '../../../core/vocabulary/validation-topic.ts'
import type { CreateMirrorRequest } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { durabilityOf, MIN_ISR, withDurability } from '../../comparison/durability.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { Destination, SourceCluster } from '../../ports/index.ts'
import type { DiscoveredTopic } from '../../remote/topics/auto-creation.ts'
import type { MirrorCreationRecord } from '../../state/records/mirror-creation-record.ts'

export type PlannedReplication = Pick<MirrorCreationRecord, 'replicationFactor' | 'configs'>

interface Subject {
  readonly source: Pick<SourceCluster, 'replicationFactor'>
  readonly configs: LinkConfigs
  readonly mirrorTopic: string
}

/**
 * The mirror is as durable as its source topic, and as the topic that it replaces, unless the request or the link sets a
 * value. The result has the request's configs. Throws TOPIC_CREATION_FAILED if the controller does not respond.
 */
export async function planReplication(
  destination: Destination,
  { source, configs, mirrorTopic }: Subject,
  request: Pick<CreateMirrorRequest, 'replicationFactor' | 'configs'>,
  { topic, described }: Pick<DiscoveredTopic, 'topic' | 'described'>,
): Promise<PlannedReplication> {
  const rules = destination.replicaRules
  const chosen = request.replicationFactor ?? (rules ? configs.must('mirror.replication.factor') : -1)
  const replaced = destination.topic(mirrorTopic)
  const present = (replaced && rules?.replicasOf(replaced.topicId)) ?? 1
  const factor = rules ? await source.replicationFactor(topic) : 1
  const { replicas, minIsr, hasSpare } = durabilityOf(factor, described.get(MIN_ISR)?.value)
  const planned = await withDurability(
    destination,
    {
      name: replaced ? VALIDATION_TOPIC : mirrorTopic,
      partitions: topic.partitions.length,
      replicationFactor: chosen === -1 && present > 1 ? present : chosen,
    },
    { replicas: chosen === -1 ? replicas : 1, minIsr: request.configs.has(MIN_ISR) ? 1 : minIsr, hasSpare },
  ).catch(error => {
    throw linkError('TOPIC_CREATION_FAILED', { topic: mirrorTopic, reason: messageOf(error) })
  })
  const overrides = new Map(request.configs)
  if (planned.minIsr !== undefined) overrides.set(MIN_ISR, String(planned.minIsr))
  return { replicationFactor: planned.replicationFactor, configs: overrides }
}
