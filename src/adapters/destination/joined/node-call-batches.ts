/** Merges the requests of one turn to another Lockstep node into as few calls as their size allows. */
import { Batcher } from '../../../core/async/batcher.ts'
import { chunksOf } from '../../../core/async/chunks.ts'

/** Returns one result per request, in order. Rejects if the node does not respond. */
export type SendToNode<Request, Result> = (nodeId: number, requests: readonly Request[]) => Promise<readonly Result[]>

/** About 1,000 flushes, which a node can complete within the timeout of one call. */
const CALL_BYTES_MAX = 128 * 1024

export function nodeCallBatches<Request, Result>(
  send: SendToNode<Request, Result>,
): (nodeId: number, request: Request) => Promise<Result> {
  const batchers = new Map<number, Batcher<Request, Result>>()
  const sendChunks = async (nodeId: number, requests: readonly Request[]): Promise<Result[]> => {
    const results: Result[] = []
    for (const chunk of chunksOf(requests, { sizeMax: CALL_BYTES_MAX, sizeOf: one => JSON.stringify(one).length }))
      results.push(...(await send(nodeId, chunk)))
    return results
  }
  return (nodeId, request) => {
    const batcher = batchers.getOrInsertComputed(
      nodeId,
      () => new Batcher<Request, Result>(requests => sendChunks(nodeId, requests)),
    )
    return batcher.call(request)
  }
}
