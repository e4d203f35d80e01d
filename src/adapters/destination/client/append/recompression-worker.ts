/** The worker thread of recompression.ts. It responds in the order of the requests. */
import { parentPort } from 'node:worker_threads'
import { type Recompression, recompress } from '../../../../kafka/protocol/batches/recompress.ts'

parentPort?.on('message', (request: Recompression) => {
  const batches = recompress(request)
  parentPort?.postMessage(batches, batches ? [batches.buffer as ArrayBuffer] : [])
})
