/**
 * The resources that the nodes use in the destination cluster. The topics differ from those of joined mode, whose state
 * is not transactional and describes other mirrors.
 */
export const nodesGroupId = '__lockstep_nodes'
export const stateTransactionalId = '__lockstep_state'
export const clientStateTopicName = '__lockstep_client_state'
export const clientInboxTopicName = '__lockstep_client_inbox'

export interface MemberNames {
  readonly groupId: string
  readonly transactionalId: string
  readonly stateTopic: string
  readonly inboxTopic: string
}

/** `--check` uses others, so that it does not disturb running nodes. */
export const memberNames: MemberNames = {
  groupId: nodesGroupId,
  transactionalId: stateTransactionalId,
  stateTopic: clientStateTopicName,
  inboxTopic: clientInboxTopicName,
}
