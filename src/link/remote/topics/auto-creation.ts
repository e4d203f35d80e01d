/** The state that auto-create keeps between rounds for one link. It survives reconnects. */

import type { TaskError } from '../../api/statuses.ts'
import type { AclBinding, SourceTopic, SourceTopicConfig } from '../../ports/index.ts'
import type { SourceStatusView } from '../status/source-chain.ts'
import type { SharedSelection } from './shared-selection.ts'

/** Clients poll the list of source topics, and a source can have many ACLs. */
const ACLS_KEPT_MS = 30_000

export class AutoCreation {
  /** Why the last attempt at a source topic failed, by its name. */
  attempts: ReadonlyMap<string, TaskError> = new Map()
  /** For each topic of the last listing, the monotonic time when it was first seen. */
  listed: ReadonlyMap<string, number> = new Map()
  /** The delay until the next round, while topics wait for the source to publish whether they are mirrors. */
  settlesInMs: number | undefined
  /** The monotonic time when a round last found that the link may describe all that it selects. */
  visibleAtMs = Number.NEGATIVE_INFINITY
  #acls: { readonly atMs: number; readonly read: Promise<readonly AclBinding[]> } | undefined

  /** The source's topic ACLs, which only name what to probe. `read` must not reject. */
  recentAcls(nowMs: number, read: () => Promise<readonly AclBinding[]>): Promise<readonly AclBinding[]> {
    if (!this.#acls || nowMs - this.#acls.atMs >= ACLS_KEPT_MS) this.#acls = { atMs: nowMs, read: read() }
    return this.#acls.read
  }

  sees(topics: readonly string[], nowMs: number): void {
    this.listed = new Map(topics.map(name => [name, this.listed.get(name) ?? nowMs]))
  }
}

/** What auto-create has read from the source about a topic, passed on to mirror creation. */
export interface DiscoveredTopic {
  readonly clusterId: string
  readonly topic: SourceTopic
  /** What its cluster publishes of its mirrors. */
  readonly view: SourceStatusView
  /** From the start of the round, because deriving it takes a pass over all mirrors. */
  readonly shared: SharedSelection
  /** Its configs from DescribeConfigs. */
  readonly described: ReadonlyMap<string, SourceTopicConfig>
}
