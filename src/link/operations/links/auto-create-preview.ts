/** For the dry runs of a link: the mirrors that auto-creation would add, and those that it cannot. */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { topicOrigins } from '../../remote/status/chain-rules.ts'
import { UNSHARED } from '../../remote/topics/shared-selection.ts'
import { autoCreateConditions, type Condition, isBlocker } from '../../remote/topics/topic-conditions.ts'
import { linkFacts, ownMirror, topicFacts } from '../../remote/topics/topic-facts.ts'
import { healthyLink } from '../../state/link-health.ts'
import { planMirror, previewMirror } from '../mirrors/plan-mirror.ts'
import { type PlannedLinkContext, type PlannedLinkSource, withPlannedLink } from './planned-link.ts'
import { SELECTION_KEYS } from './selection-warnings.ts'

/** A preview holds samples of the topic in memory. */
const CONCURRENT_PREVIEWS = 64
const LISTING_MS = { existing: 3000, new: 30_000 }

interface Subject {
  readonly name: string
  readonly configs: LinkConfigs
}

/** Empty if the destination has no previews, or the link's selection of topics is unchanged. Never rejects. */
export async function previewAutoCreation(context: PlannedLinkContext, subject: Subject): Promise<Warning[]> {
  const { name, configs } = subject
  // Only fillers give a first copy limits and costs that are worth reading every selected topic for.
  if (!context.destination.fillers || !configs.must('auto.create.mirror.topics.enable')) return []
  const current = context.desired.linkByName(name)?.configs
  if (current && SELECTION_KEYS.every(key => current.get(key) === configs.overrides.get(key))) return []
  try {
    return await withPlannedLink(context, subject, planned => previewTopics(context, planned))
  } catch (error) {
    return coded('MIRROR_PREVIEW', `The mirrors that auto-creation would add cannot be previewed: ${messageOf(error)}`)
  }
}

/** The source topics without a mirror, each with what keeps auto-creation from mirroring it. */
async function candidates(
  context: PlannedLinkContext,
  { link, configs, source, status }: PlannedLinkSource,
): Promise<{ name: string; mirrorTopic: string; blockers: Condition[] }[]> {
  const facts = { ...linkFacts(link, configs, healthyLink, UNSHARED), isPaused: false }
  const topics = await source.describeTopics('all')
  const origins = topicOrigins(await status.newest(), { link, clusterId: context.destination.clusterId })
  return topics
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(topic => {
      const { name } = topic
      const mirrorTopic = facts.prefix + name
      if (ownMirror(context, link.linkId, mirrorTopic)) return []
      const found = topicFacts(context, facts, { name, atSource: { kind: 'found', topic }, origins })
      return { name, mirrorTopic, blockers: autoCreateConditions(found).filter(isBlocker) }
    })
}

/**
 * The topics of this cluster whose names keep auto-creation from mirroring a selected topic. Undefined if the source
 * cannot be listed. It waits only briefly for the source of an existing link, because a failover may follow.
 */
export async function takenNames(context: PlannedLinkContext, subject: Subject): Promise<string[] | undefined> {
  const existing = context.desired.linkByName(subject.name)
  const state = existing && context.runtime(existing.linkId)?.health.state
  if (state === 'UNAVAILABLE' || state === 'FAILED') return undefined
  const find = () =>
    withPlannedLink(context, subject, async planned => {
      await context.destination.refreshTopics()
      return await candidates(context, planned)
    })
  const found = await withDeadline(context.clock, existing ? LISTING_MS.existing : LISTING_MS.new, find).catch(
    () => undefined,
  )
  return found?.flatMap(({ mirrorTopic, blockers }) =>
    blockers.length === 1 && blockers[0]?.reason === 'TOPIC_EXISTS' ? mirrorTopic : [],
  )
}

async function previewTopics(context: PlannedLinkContext, planned: PlannedLinkSource): Promise<Warning[]> {
  const selected = (await candidates(context, planned)).filter(({ blockers }) => blockers.length === 0)
  const previews = await mapBounded(selected, CONCURRENT_PREVIEWS, async ({ name: sourceTopicName, mirrorTopic }) => {
    const request = { sourceTopicName, mirrorTopicName: mirrorTopic, replicationFactor: undefined, configs: new Map() }
    try {
      const { creation } = await planMirror(context, { ...planned, mirrorTopic }, request)
      return await previewMirror(context, planned, creation, { validateOnly: true, isBrief: selected.length > 1 })
    } catch (error) {
      return coded('MIRROR_PREVIEW', `"${mirrorTopic}" cannot be previewed: ${messageOf(error)}`)
    }
  })
  return previews.flat()
}
