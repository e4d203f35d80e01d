/** For the dry runs of a link: what the destination says of each mirror that auto-creation would add. */
import { mapBounded } from '../../../core/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { topicOrigins } from '../../remote/status/chain-rules.ts'
import { autoCreateConditions, isBlocker } from '../../remote/topics/topic-conditions.ts'
import { linkFacts, ownMirror, topicFacts } from '../../remote/topics/topic-facts.ts'
import { healthyLink } from '../../state/link-health.ts'
import { planMirror, previewMirror } from '../mirrors/plan-mirror.ts'
import { type PlannedLinkContext, type PlannedLinkSource, withPlannedLink } from './planned-link.ts'

/** A preview holds samples of the topic in memory. */
const CONCURRENT_PREVIEWS = 64

interface Subject {
  readonly name: string
  readonly configs: LinkConfigs
}

/** Empty if the destination has no previews, or the link's selection of topics is unchanged. Never rejects. */
export async function previewAutoCreation(context: PlannedLinkContext, subject: Subject): Promise<string[]> {
  const { name, configs } = subject
  if (!context.destination.previewMirror || !configs.must('auto.create.mirror.topics.enable')) return []
  const current = context.desired.linkByName(name)?.configs
  const keys = ['auto.create.mirror.topics.enable', 'auto.create.mirror.topics.filters']
  if (current && keys.every(key => current.get(key) === configs.overrides.get(key))) return []
  try {
    return await withPlannedLink(context, subject, planned => previewTopics(context, planned))
  } catch (error) {
    return [`The mirrors that auto-creation would add cannot be previewed: ${messageOf(error)}`]
  }
}

async function previewTopics(context: PlannedLinkContext, planned: PlannedLinkSource): Promise<string[]> {
  const { link, configs, source, status } = planned
  const facts = { ...linkFacts(link, configs, healthyLink), isPaused: false }
  const topics = await source.describeTopics('all')
  const origins = topicOrigins(await status.newest(), { link, clusterId: context.destination.clusterId })
  const selected = topics.flatMap(topic => {
    const { name } = topic
    if (ownMirror(context, link.linkId, facts.prefix + name)) return []
    const found = topicFacts(context, facts, { name, atSource: { kind: 'found', topic }, origins })
    return autoCreateConditions(found).some(isBlocker) ? [] : [name]
  })
  const previews = await mapBounded(selected.sort(), CONCURRENT_PREVIEWS, async sourceTopicName => {
    const mirrorTopic = facts.prefix + sourceTopicName
    const request = { sourceTopicName, mirrorTopicName: mirrorTopic, replicationFactor: undefined, configs: new Map() }
    try {
      const { creation } = await planMirror(context, { ...planned, mirrorTopic }, request)
      return await previewMirror(context, planned, creation, { validateOnly: true })
    } catch (error) {
      return [`"${mirrorTopic}" cannot be previewed: ${messageOf(error)}`]
    }
  })
  return previews.flat()
}
