/** Counts what a node allocates, through its inspector. Unlike CPU time, these counts do not depend on the machine. */
import { ok } from 'node:assert/strict'
import { once } from 'node:events'

/** Each second. The bytes are those of V8's heap. */
export interface Allocations {
  readonly promises: number
  readonly bytes: number
}

export async function allocationsAt(inspectorPort: number, seconds: number): Promise<Allocations> {
  const [target] = (await (await fetch(`http://127.0.0.1:${inspectorPort}/json`)).json()) as {
    webSocketDebuggerUrl: string
  }[]
  ok(target)
  const socket = new WebSocket(target.webSocketDebuggerUrl)
  await once(socket, 'open')
  const params = { expression: `(${count})(${seconds})`, awaitPromise: true, returnByValue: true }
  socket.send(JSON.stringify({ id: 1, method: 'Runtime.evaluate', params }))
  const [{ data }] = await once(socket, 'message')
  socket.close()
  const { value } = JSON.parse(data).result.result
  ok(value?.bytes > 0, data)
  return value
}

/** Runs in the node. The hook counts each `await` as a promise too. It slows the process for good, so it comes last. */
async function count(seconds: number): Promise<Allocations> {
  const v8 = process.getBuiltinModule('node:v8')
  const pause = (): Promise<void> => new Promise(resolve => setTimeout(resolve, 1000 * seconds))
  const collections = new v8.GCProfiler()
  collections.start()
  let bytes = -v8.getHeapStatistics().used_heap_size
  await pause()
  bytes += v8.getHeapStatistics().used_heap_size
  for (const { beforeGC, afterGC } of collections.stop().statistics)
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
  let promises = 0
  const stop = v8.promiseHooks.onInit(() => void promises++)
  await pause()
  stop()
  return { promises: promises / seconds, bytes: bytes / seconds }
}
