/** Assembles the group, the state topic and the status topic of a node in client mode. */
import { NetworkTopicLog } from '../../internal-topics/network-topic-log.ts'
import type { ProposalSignatures } from '../../internal-topics/proposal-codec.ts'
import { CallRelay } from './call-relay.ts'
import type { Environment } from './environment.ts'
import { GroupMembership } from './group-membership.ts'
import type { Members } from './members.ts'
import { memberNames } from './names.ts'
import { NodeGroup } from './node-group.ts'
import { RemoteTopic } from './remote-topic.ts'
import { SharedState } from './shared-state.ts'
import type { UnsignedPolicy } from './signed-state.ts'
import { StateReplica } from './state-replica.ts'
import { StateWriter } from './state-writer.ts'

export interface MembersOptions extends Environment {
  readonly nodeId: number
  /** Signs the state, proposals and the messages of the group. */
  readonly signatures: ProposalSignatures
  readonly unsignedPolicy?: UnsignedPolicy | undefined
  readonly statusTopic: string
  /** How long the other nodes wait for a silent node before they take over. */
  readonly sessionTimeoutMs?: number | undefined
}

const SESSION_TIMEOUT_MS = 10_000
const HOUR_MS = 60 * 60 * 1000
const sizeLimit = { 'max.message.bytes': String(8 * 1024 * 1024) }
/**
 * Only closed segments are compacted, and a starting node replays the rest. A node that is cut off for longer than
 * `delete.retention.ms` would miss deletions.
 */
const compaction = {
  'segment.ms': String(24 * HOUR_MS),
  'segment.bytes': String(64 * 1024 * 1024),
  'min.compaction.lag.ms': '0',
  'delete.retention.ms': String(7 * 24 * HOUR_MS),
}
const compacted = { cleanupPolicy: 'compact', configs: { ...sizeLimit, ...compaction } } as const
const shortLived = {
  cleanupPolicy: 'delete',
  configs: { ...sizeLimit, 'retention.ms': String(HOUR_MS), 'segment.ms': String(HOUR_MS) },
} as const

/** The state topic and the inbox. */
export function memberTopics(environment: Environment): [state: RemoteTopic, inbox: RemoteTopic] {
  const { stateTopic, inboxTopic } = environment.names ?? memberNames
  return [
    new RemoteTopic({ ...environment, ...compacted, name: stateTopic }),
    new RemoteTopic({ ...environment, ...shortLived, name: inboxTopic }),
  ]
}

/** Creates the internal topics if they do not exist, and loads the store. The caller closes the client. */
export async function openMembers(options: MembersOptions): Promise<Members> {
  const { client, statusTopic, sessionTimeoutMs = SESSION_TIMEOUT_MS } = options
  const [topic, inbox] = memberTopics(options)
  const status = new RemoteTopic({ ...options, ...compacted, name: statusTopic })
  await Promise.all([topic.ensure(), inbox.ensure()])
  const group = new NodeGroup({ ...options, sessionTimeoutMs })
  const replica = new StateReplica(options, topic, { ...options, isMember: () => group.isMember })
  await replica.load().catch(async error => {
    await replica.close()
    throw error
  })
  const writer = new StateWriter({ ...options, topic, replica, group })
  const parts = { ...options, group, replica, writer }
  const state = new SharedState({ ...parts, inbox })
  const { stateLog, store } = state
  const membership = new GroupMembership({ ...parts, store })
  const connections = { open: (brokerId: number) => client.pool.connectTo(brokerId) }
  const statusLog = new NetworkTopicLog({ ...options, topic: status, writer: status, connections })
  const close = async (): Promise<void> => {
    await membership.depart()
    await group.stop()
    await Promise.all([state.close(), writer.close(), replica.close(), statusLog.close()])
  }
  let closing: Promise<void> | undefined
  return {
    membership,
    stateLog,
    statusLog,
    store,
    relay: new CallRelay({ ...parts, store }),
    start: restUrl => membership.start(restUrl),
    close: () => {
      closing ??= close()
      return closing
    },
  }
}
