/** What a cluster reports about the configs of one group (KIP-848, KIP-932). */
export type GroupConfigResult =
  | {
      readonly kind: 'configs'
      /** Only the group's own values. */
      readonly overrides: ReadonlyMap<string, string>
      /** The overrides that the cluster stores, but does not act on. */
      readonly ignored?: readonly string[]
    }
  /** The cluster has no group configs, as before Kafka 4.0. */
  | { readonly kind: 'unsupported' }
  /** The principal lacks DESCRIBE_CONFIGS on the group. */
  | { readonly kind: 'denied' }
  | { readonly kind: 'unknown'; readonly message: string }

/** Has every requested group. */
export type GroupConfigResults = ReadonlyMap<string, GroupConfigResult>
