/** The latency of a request to a source, as reported to the node's metrics. */

export interface ObservedRequest {
  readonly linkName: string
  /** The name of the Kafka API. */
  readonly api: string
  readonly ms: number
}
