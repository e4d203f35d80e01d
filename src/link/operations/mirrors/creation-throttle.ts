/** Lets the creation of a mirror topic wait for the destination's mutation quota, longer than its caller does. */
import { messageOf } from '../../../core/errors.ts'
import { linkError } from '../../api/errors.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { Throttle } from '../../ports/index.ts'
import { filterConditions, isBlocker } from '../../remote/topics/topic-conditions.ts'
import { linkFacts } from '../../remote/topics/topic-facts.ts'
import { type OperationContext, topicNameQueue } from '../../runtime/operation-context.ts'
import type { MirrorCreationRecord } from '../../state/records/mirror-creation-record.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'journal' | 'operations' | 'clock' | 'logger' | 'coordinates' | 'runtime' | 'throttledCreations'
>

/** The `onThrottled` of a creation. It gives up if the link is being deleted, or no longer selects the topic. */
export function quotaWait(context: Context, creation: MirrorCreationRecord): (throttle: Throttle) => Promise<boolean> {
  const { term } = context.journal
  let selectedBy: LinkConfigs | undefined
  const isWanted = (): boolean => {
    // The next link coordinator continues the intent, so this node must neither create the topic nor lift its fence.
    if (!context.coordinates() || context.journal.term !== term)
      throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'this node is no longer the link coordinator' })
    const link = context.desired.link(creation.linkId)
    if (link === undefined || link.deletingSinceMs !== undefined) return false
    const { configs, selection } = context.runtime(link.linkId) ?? {}
    // Thousands of creations can wait, and each would parse the filters every second.
    if (!creation.isAutomatic || !configs || !selection || configs === selectedBy) return true
    const facts = { sourceTopic: creation.sourceTopic, link: linkFacts(link, configs, undefined, selection()) }
    if (facts.link.isPaused || filterConditions(facts).some(isBlocker)) return false
    selectedBy = configs
    return true
  }
  return throttle => context.throttledCreations.wait(creation, throttle, isWanted)
}

/**
 * Runs `create` in the topic name's queue. Resolves to the quota's message as soon as a throttle of that name would
 * last beyond `waitMs`. The creation then continues in the background.
 */
export function outliveRequest<T>(
  { operations, clock, logger, throttledCreations }: Context,
  { mirrorTopic, waitMs }: { readonly mirrorTopic: string; readonly waitMs: number },
  create: () => Promise<T>,
): Promise<{ readonly result: T } | { readonly throttled: string }> {
  const deadlineMs = clock.monotonicMs() + waitMs
  return new Promise((resolve, reject) => {
    let onFailure: (error: unknown) => void = reject
    const unwatch = throttledCreations.watch(mirrorTopic, (throttled, untilMs) => {
      if (untilMs < deadlineMs) return
      onFailure = error =>
        logger.warn('a throttled creation has not finished', { topic: mirrorTopic, error: messageOf(error) })
      resolve({ throttled })
    })
    operations
      .run(topicNameQueue(mirrorTopic), create)
      .then(
        result => resolve({ result }),
        error => onFailure(error),
      )
      .finally(unwatch)
  })
}
