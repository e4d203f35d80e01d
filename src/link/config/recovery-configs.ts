/** The link properties about recovery points and failovers, as the engine uses them. */

import { CONNECT_OFFSETS, isConnectOffsets } from '../../core/vocabulary/connect-topics.ts'
import { selectsTopic, setsOf } from './consistency-configs.ts'
import type { LinkConfigs } from './link-configs.ts'

export const REWIND_KEY = 'consumer.offset.rewind.max.ms'
export const OBJECTIVE_KEY = 'recovery.point.objective.ms'
export const SOURCE_TIMEOUT_KEY = 'mirror.failover.source.timeout.ms'
export const PROGRESS_KEY = 'mirror.progress.topics'

/** Recovery points cost requests to the source, so a link takes them only if something uses them. */
export const takesRecoveryPoints = (configs: LinkConfigs): boolean =>
  configs.must('link.mode') !== 'SOURCE' &&
  ((configs.must('consumer.offset.sync.enable') && configs.must(REWIND_KEY) > 0) ||
    configs.must(PROGRESS_KEY).length > 0 ||
    configs.value(OBJECTIVE_KEY) !== undefined)

const DETECT_KEY = 'mirror.progress.topics.detect.enable'

/** A cut already keeps the topics of its set in sync, and would wait for a progress topic that waits for it. */
const isInSet = (configs: LinkConfigs, sourceTopic: string): boolean =>
  setsOf(configs.overrides).some(set => selectsTopic(set, sourceTopic))

/** The offsets topic of Kafka Connect needs no entry in the property, which takes the name on either cluster. */
export const isProgressTopic = (configs: LinkConfigs, sourceTopic: string): boolean =>
  (isConnectOffsets(sourceTopic) && configs.must(DETECT_KEY) && !isInSet(configs, sourceTopic)) ||
  configs
    .must(PROGRESS_KEY)
    .some(name => name === sourceTopic || name === configs.must('cluster.link.prefix') + sourceTopic)

/** Suggests the property for a topic that may be a progress topic, unless the link treats it as one. */
export function progressTopicHint(configs: LinkConfigs, sourceTopic: string): string | undefined {
  if (!CONNECT_OFFSETS.test(sourceTopic) || isProgressTopic(configs, sourceTopic) || isInSet(configs, sourceTopic))
    return undefined
  return (
    `'${sourceTopic}' looks like the offsets topic of Kafka Connect. Add it to the link property ${PROGRESS_KEY}, ` +
    'or source connectors can skip records after a failover.'
  )
}

const DRILL_TIMEOUT_MS = 8000

/** A failover cannot wait for a source that may be lost. A drill can, and must not take a slow source for a lost one. */
export const sourceTimeoutMs = (configs: LinkConfigs, { isDrill }: { readonly isDrill?: boolean }): number =>
  Math.max(configs.must(SOURCE_TIMEOUT_KEY), isDrill ? DRILL_TIMEOUT_MS : 0)
