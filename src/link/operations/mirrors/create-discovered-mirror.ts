/** Creates the mirror of a topic that nobody asked for by name; called by the task AutoCreateMirror. */

import type { Uuid } from '../../../core/uuid.ts'
import { topicOrigins } from '../../remote/status/chain-rules.ts'
import type { DiscoveredTopic } from '../../remote/topics/discovered-topic.ts'
import { autoCreateConditions, isObstacle } from '../../remote/topics/topic-conditions.ts'
import { linkFacts, ownMirror, topicFacts } from '../../remote/topics/topic-facts.ts'
import { requireRunning } from '../../runtime/ask-source.ts'
import { topicNameQueue } from '../../runtime/operation-context.ts'
import type { CreationContext } from './create-mirror.ts'
import { createPlanned, validateCreation } from './create-mirror.ts'
import { planDiscovered } from './plan-mirror.ts'

/**
 * Resolves when the mirror exists, or when it is not to be created any more: filters, the link and this cluster may have
 * changed since it was decided. Does not wait for its fetching to begin.
 */
export async function createDiscoveredMirror(
  context: CreationContext,
  subject: { readonly linkId: Uuid; readonly discovered: DiscoveredTopic },
  signal: AbortSignal,
): Promise<void> {
  const { linkId, discovered } = subject
  const { runtime, source } = requireRunning(context, linkId)
  const { name } = discovered.topic
  const mirrorTopic = `${runtime.configs.must('cluster.link.prefix')}${name}`
  await context.operations.run(topicNameQueue(mirrorTopic), async () => {
    const link = context.desired.link(linkId)
    if (!link || link.deletingSinceMs !== undefined || context.desired.problemOf(linkId) !== undefined) return
    const { configs } = runtime
    const origins = topicOrigins(discovered.view, { link, clusterId: context.destination.clusterId })
    const atSource = { kind: 'found', topic: discovered.topic } as const
    const facts = topicFacts(context, linkFacts(link, configs, runtime.health), { name, atSource, origins })
    if (signal.aborted || ownMirror(context, linkId, mirrorTopic) || autoCreateConditions(facts).some(isObstacle))
      return
    const request = { replicationFactor: undefined, configs: new Map(), discovered }
    const plan = await planDiscovered(context, { link, configs, source, mirrorTopic, signal }, request)
    // Tried again and again: what is refused must not leave an intent and its withdrawal each time.
    await validateCreation(context, plan.creation)
    await createPlanned(context, plan)
  })
}
