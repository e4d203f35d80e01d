/** The members of a group of any type, as its coordinator reports them. */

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
}
