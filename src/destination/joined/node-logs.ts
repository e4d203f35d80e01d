/** Sends log requests to the nodes that lead the partitions. Concurrent requests to one node share a call. */

import { nodeCallBatches, type SendToNode } from './node-call-batches.ts'
import { answerOf, type LogAnswer, type LogRequest, type LogResult } from './node-log-calls.ts'

export class NodeLogs {
  readonly #call: (nodeId: number, request: LogRequest) => Promise<LogResult>

  constructor({ send }: { readonly send: SendToNode<LogRequest, LogResult> }) {
    this.#call = nodeCallBatches(send)
  }

  async call(nodeId: number, request: LogRequest): Promise<LogAnswer> {
    return answerOf(await this.#call(nodeId, request))
  }
}
