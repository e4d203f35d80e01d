/** The members of a group of any type, as its coordinator reports them, and how messages name them. */
import { listed } from '../listed.ts'

export interface GroupMember {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  /** The `group.instance.id` of a static member. */
  readonly instanceId: string | null
}

export interface GroupMembership {
  readonly hasMembers: boolean
  /** Empty despite `hasMembers` if the principal may not describe all topics of the group. */
  readonly members: readonly GroupMember[]
  /** Set for a share group or a Streams group, whose members LeaveGroup does not remove. */
  readonly keepsMembers?: true
}

const NAMED_MAX = 3

/** Names the members, to follow "has members". It is empty if they are unknown. */
export function membersText(members: readonly GroupMember[] = []): string {
  const names = members.map(({ clientId, clientHost, instanceId }) => {
    const instance = instanceId === null ? '' : ` with group.instance.id "${instanceId}"`
    return `client "${clientId}" at ${clientHost.replace(/^\//, '')}${instance}`
  })
  return names.length === 0 ? '' : ` (${listed(names.sort(), NAMED_MAX)})`
}

/** Says how the members leave. `wait` tells the operator how to wait for the end of a session. */
export function leavingText(members: readonly GroupMember[] = [], wait = 'Wait for that'): string {
  if (members.every(({ instanceId }) => instanceId === null))
    return 'Stop them. A member that was killed stays until its session times out'
  return (
    'Stop them. A static member stays in the group after it has closed, until its session times out ' +
    `(session.timeout.ms, or the group's consumer.session.timeout.ms). ${wait}, or remove the member with ` +
    "removeMembersFromConsumerGroup of Kafka's admin client"
  )
}
