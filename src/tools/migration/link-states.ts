/** Reads the link state of a cluster in any mode, for the commands that need no node. */
import { clientStateTopicName } from '../../adapters/destination/client/members/names.ts'
import { readState } from '../../adapters/destination/client/members/read-state.ts'
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { decodeStateRecord } from '../../link/state/records/record-codec.ts'
import type { HostCluster, HostTopic } from '../host-cluster/host-cluster.ts'
import { fetchLinkState } from '../host-cluster/link-state.ts'

export async function clientModeState({
  kafka,
}: HostCluster): Promise<{ state: DesiredState; stored: ReadonlyMap<string, Buffer> }> {
  const { records, stored } = await readState({ ...kafka.options, client: kafka })
  const state = new DesiredState()
  for (const record of records) state.apply(decodeStateRecord(record))
  return { state, stored }
}

/** The state of each mode whose state topic is among `topics`. */
export async function linkStates(
  cluster: HostCluster,
  topics: readonly { readonly name: string }[],
): Promise<DesiredState[]> {
  const has = (topic: string): boolean => topics.some(({ name }) => name === topic)
  return [
    ...(has(stateTopicName) ? [await cluster.retrying(() => fetchLinkState(cluster))] : []),
    ...(has(clientStateTopicName) ? [(await clientModeState(cluster)).state] : []),
  ]
}

/** The ids of the topics that are mirrors, stopped ones too. `topics` are all those that the principal may describe. */
export async function mirrorTopicIds(cluster: HostCluster, topics: readonly HostTopic[]): Promise<ReadonlySet<string>> {
  const states = await linkStates(cluster, topics)
  return new Set(states.flatMap(state => Array.from(state.mirrors(), ({ topicId }) => topicId)))
}
