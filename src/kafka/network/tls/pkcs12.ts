/**
 * Opens PKCS12 stores in a worker thread. A store decides how much work its key derivation takes, so the thread keeps
 * that work off the event loop, and bounds its time and memory.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { KeyStoreError } from './key-store-error.ts'
import type { Pkcs12Entries } from './pkcs12-worker.ts'

/** Five times the size of a JDK's cacerts. */
const BYTES_MAX = 1024 * 1024
const DURATION_MS_MAX = 30_000
const HEAP_MB_MAX = 128
const CACHED_MAX = 64

/** Links read their stores for every connection. The entries, or the problem, are kept by content and password. */
const cache = new Map<string, Promise<Pkcs12Entries | string>>()
let previous: Promise<unknown> = Promise.resolve()

/** Rejects with KeyStoreError. One worker runs at a time. */
export async function openPkcs12(file: Buffer, password: string | undefined): Promise<Pkcs12Entries> {
  if (file.length > BYTES_MAX) throw new KeyStoreError('exceeds the limit of 1 MiB for PKCS12 stores')
  const key = createHash('sha256')
    .update(JSON.stringify([password]))
    .update(file)
    .digest('hex')
  let opening = cache.get(key)
  if (!opening) {
    if (cache.size >= CACHED_MAX) cache.clear()
    opening = previous.then(() => runWorker(file, password))
    previous = opening.catch(() => cache.delete(key))
    cache.set(key, opening)
  }
  const result = await opening
  if (typeof result === 'string') throw new KeyStoreError(result)
  return result
}

async function runWorker(file: Buffer, password: string | undefined): Promise<Pkcs12Entries | string> {
  // The extension is .ts in a clone and .js in the package.
  const worker = new Worker(new URL(import.meta.url.replace(/\.[jt]s$/, '-worker$&')), {
    workerData: { file, password },
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB_MAX },
  })
  try {
    const [result] = await once(worker, 'message', { signal: AbortSignal.timeout(DURATION_MS_MAX) })
    return result
  } catch (cause) {
    throw new KeyStoreError(`cannot be read within ${DURATION_MS_MAX / 1000} s and ${HEAP_MB_MAX} MiB`, { cause })
  } finally {
    await worker.on('error', () => {}).terminate()
  }
}
