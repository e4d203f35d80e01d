/** The context that the engine gives to operations, and the lookups that most of them start with. */

import type { Warning } from '../../core/vocabulary/warnings.ts'
import { linkError } from '../api/errors.ts'
import { NotLinkCoordinator, type SourceCluster, SourceError } from '../ports/index.ts'
import { linkErrorOf } from '../state/link-health.ts'
import type { MirrorId } from '../state/mirror-changes.ts'
import type { LinkRecord } from '../state/records/link-record.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { MirrorTopicEvent } from '../state/records/mirror-topic-state.ts'
import { transition } from '../state/transition.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import type { LinkRuntime } from './link-runtime.ts'
import type { ThrottledCreations } from './throttled-creations.ts'

export interface OperationContext extends EngineParts {
  runtime(linkId: LinkRecord['linkId']): LinkRuntime | undefined
  /** The deletions in flight, by link. The reconciler may begin one whose warnings a request is waiting for. */
  readonly linkDeletions: Map<LinkRecord['linkId'], Promise<Warning[]>>
  readonly throttledCreations: ThrottledCreations
  /** Resolves when one reconciler round has applied the current records. */
  reconcile(): Promise<void>
}

export const linkQueue = (linkId: string): string => `link/${linkId}`
export const linkNameQueue = (name: string): string => `link-name/${name}`
/** The queue that serializes creating and binding a topic of this name. */
export const topicNameQueue = (topic: string): string => `topic/${topic}`

/** Throws LINK_NOT_FOUND or STATE_RECORD_UNREADABLE. */
export function requireLink(context: Pick<OperationContext, 'desired'>, name: string): LinkRecord {
  const link = context.desired.linkByName(name)
  if (!link) throw linkError('LINK_NOT_FOUND', { link: name })
  const problem = context.desired.problemOf(link.linkId)
  if (problem !== undefined) throw linkError('STATE_RECORD_UNREADABLE', { link: name, reason: problem })
  return link
}

/** Returns the mirror's record if the state table allows the event. Throws MIRROR_NOT_FOUND or the table's error. */
export function assertTransition(
  context: Pick<OperationContext, 'desired' | 'changes'>,
  id: MirrorId,
  event: MirrorTopicEvent,
): MirrorRecord {
  const record = context.changes.current(id)
  const linkName = context.desired.link(id.linkId)?.name ?? id.linkId
  transition(record, { event, linkName, reason: '', timeMs: 0 })
  return record
}

/** The link's runtime and connection. Throws COORDINATOR_NOT_AVAILABLE until the link has started on this node. */
export function requireRunning(context: Pick<OperationContext, 'desired' | 'runtime'>, linkId: LinkRecord['linkId']) {
  const runtime = context.runtime(linkId)
  const { source, status } = runtime ?? {}
  if (runtime && source && status) return { runtime, source, status }
  const link = context.desired.link(linkId)
  if (link?.mode === 'SOURCE') throw linkError('LINK_IS_SOURCE_SIDE', { link: link.name })
  throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'the link has not been started on this node yet' })
}

/** Runs reads against the source for as long as it responds, and maps a SourceError to SOURCE_NOT_AVAILABLE. */
export const querySource = <T>(link: string, source: SourceCluster, query: () => Promise<T>): Promise<T> =>
  source.whileResponding(query).catch(error => Promise.reject(asUnavailable(link, error)))

/** Returns other errors than SourceError unchanged. */
export function asUnavailable(link: string, error: unknown): unknown {
  if (!(error instanceof SourceError)) return error
  return linkError('SOURCE_NOT_AVAILABLE', { link, error: linkErrorOf(error.failure), reason: error.message }, error)
}

/** Runs an operation that writes the link state. A refused write becomes COORDINATOR_NOT_AVAILABLE, with its cause. */
export async function recording<T>(operation: () => Promise<T>): Promise<T> {
  try {
    return await operation()
  } catch (error) {
    if (!(error instanceof NotLinkCoordinator)) throw error
    throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: error.message })
  }
}
