/** An internal topic of Lockstep with one partition, as its readers and writers find it. */
export interface InternalTopic {
  readonly name: string
  /** -1 if the partition has no leader. */
  readonly leader: number
  /** Creates the topic if it does not exist. Another node may do so concurrently. */
  ensure(): Promise<void>
  /** Looks up the leader again after an error. Absent if `leader` follows the metadata log. */
  refresh?(): Promise<void>
}
