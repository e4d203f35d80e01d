/** What `--check` has found out about the destination of client mode. */
export interface DestinationReport {
  readonly facts: string[]
  readonly warnings: string[]
  readonly problems: string[]
  /** True if a start would refuse the configuration, whatever the state of the cluster. */
  readonly isInvalid?: boolean
}
