/**
 * What the page knows of the cluster: links with their figures, nodes, what has happened. Filled by the feed and by
 * asking; views read the signals.
 */
import { batch, computed, signal } from '@preact/signals'
import type { NodeData, NodeDataList } from '../../rest/schemas/clusters.ts'
import type { LinkData, LinkDataList } from '../../rest/schemas/links.ts'
import { ApiError, call, messageOf } from '../api/api-client.ts'
import { type HeardEvent, listen } from '../api/event-feed.ts'
import { clusterId, clusterPath } from '../api/paths.ts'

/** What is kept of what has happened. */
const EVENTS_MAX = 2000
/** Links are polled for their lag history and catch-up estimate, which events do not carry. */
const REFRESH_MS = 4000
/** Events come in bursts; one question answers for all of them. */
const SETTLE_MS = 250
/** Of the first question, while the node does not answer. */
const RETRY_MS = 2000

/** undefined = not told yet. */
export const links = signal<readonly LinkData[] | undefined>(undefined)
export const nodes = signal<readonly NodeData[]>([])
export const isClientMode = computed(() => nodes.value[0]?.mode === 'CLIENT')
/** The newest first; samples of lags are not among them. */
export const happened = signal<readonly HeardEvent[]>([])
/** When links were last told (this machine's clock). */
export const refreshedMs = signal(Date.now())
/** Why links cannot be told now. */
export const connectionProblem = signal<string | undefined>(undefined)

const watchers = new Set<(event: HeardEvent) => void>()

/** `hear` is called for every event; returns how to stop that. */
export function watchEvents(hear: (event: HeardEvent) => void): () => void {
  watchers.add(hear)
  return () => watchers.delete(hear)
}

/** Finds the cluster, and then follows it until the node asks for authentication. */
export async function followCluster(): Promise<void> {
  for (;;) {
    const found = await findCluster()
    if (found === 'login') return
    if (found === 'yes') break
    await new Promise(resolve => setTimeout(resolve, RETRY_MS))
  }
  const refresh = setInterval(refreshSoon, REFRESH_MS)
  await listen(hear, () => void refreshLinks())
  clearInterval(refresh)
}

/** `login`: the user must log in first, which loads a new document. */
async function findCluster(): Promise<'yes' | 'no' | 'login'> {
  try {
    const { data } = await call<{ data: { cluster_id: string }[] }>('GET', '/kafka/v3/clusters')
    clusterId.value = data[0]?.cluster_id
    connectionProblem.value = undefined
    return 'yes'
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) return 'login'
    connectionProblem.value = messageOf(error)
    return 'no'
  }
}

function hear(event: HeardEvent): void {
  if (event.type !== 'lag') {
    happened.value = [event, ...happened.peek().slice(0, EVENTS_MAX - 1)]
    refreshSoon()
  }
  for (const watcher of watchers) watcher(event)
}

let isSettling = false
let isWanted = false
/** Several calls in a row ask once, and one question at a time, however slow the node is. */
export function refreshSoon(): void {
  isWanted = true
  if (isSettling) return
  isSettling = true
  setTimeout(async () => {
    isWanted = false
    await refreshLinks()
    isSettling = false
    if (isWanted) refreshSoon()
  }, SETTLE_MS)
}

export async function refreshLinks(): Promise<void> {
  try {
    const [{ data: found }, { data: there }] = await Promise.all([
      call<LinkDataList>('GET', clusterPath('links'), {
        query: { include_tasks: 'true', include_lag_history: 'true' },
      }),
      call<NodeDataList>('GET', clusterPath('nodes')),
    ])
    const timeMs = Date.now()
    batch(() => {
      links.value = found
      nodes.value = there
      refreshedMs.value = timeMs
      connectionProblem.value = undefined
    })
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 401)) connectionProblem.value = messageOf(error)
  }
}
