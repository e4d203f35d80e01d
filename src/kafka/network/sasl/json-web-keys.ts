/** The public keys of a token issuer. jose fetches and caches them; Kafka's properties decide when it refreshes. */
import { fileURLToPath } from 'node:url'
import { createRemoteJWKSet, customFetch, errors, type JWTVerifyGetKey } from 'jose'
import type { Clock } from '../../../core/async/clock.ts'
import { fetchFailureOf, messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { readUserText } from '../../../core/user-file.ts'

export interface KeySource {
  /** `file:`, `http:` or `https:`. */
  readonly url: URL
  /** Age at which the keys are loaded anew, beside the use of the old ones. */
  readonly refreshMs: number
  /** Least and greatest pause between attempts that fail. */
  readonly retryBackoffMs: number
  readonly retryBackoffMaxMs: number
  readonly clock: Clock
  readonly logger: Logger
}

const DOCUMENT_BYTES_MAX = 1024 * 1024
/** Limits the requests that clients can cause with unknown key IDs. */
const RELOAD_INTERVAL_MS_MIN = 1000

export function jsonWebKeys(source: KeySource): JWTVerifyGetKey {
  const { url, clock, logger } = source
  // jose's own refresh has no backoff, and rejects valid tokens while the endpoint is down.
  const noRefresh = { cacheMaxAge: Number.POSITIVE_INFINITY, cooldownDuration: Number.POSITIVE_INFINITY }
  const keys = createRemoteJWKSet(url, { ...noRefresh, timeoutDuration: 10_000, [customFetch]: fetchDocument })
  let refreshAtMs = 0
  let retryAtMs = 0
  let failures = 0

  async function reload(): Promise<void> {
    if (keys.reloading) return await keys.reload()
    const startMs = clock.monotonicMs()
    retryAtMs = startMs + RELOAD_INTERVAL_MS_MIN
    await keys.reload().catch(error => {
      const backoffMs = Math.min(source.retryBackoffMaxMs, source.retryBackoffMs * 2 ** Math.min(++failures, 20))
      retryAtMs = Math.max(retryAtMs, startMs + backoffMs)
      throw new Error(`the keys at ${url} cannot be loaded: ${fetchFailureOf(error)}`, { cause: error })
    })
    failures = 0
    refreshAtMs = clock.monotonicMs() + source.refreshMs
  }

  return async (header, token) => {
    if (!keys.fresh) await reload()
    else if (!keys.reloading && clock.monotonicMs() >= Math.max(refreshAtMs, retryAtMs))
      reload().catch(error => logger.warn('cannot refresh the JWKS', { reason: messageOf(error) }))
    return await keys(header, token).catch(async error => {
      const mayReload = keys.reloading || clock.monotonicMs() >= retryAtMs
      if (!(error instanceof errors.JWKSNoMatchingKey && mayReload)) throw error
      await reload()
      return await keys(header, token)
    })
  }
}

/** Adds `file:` URLs and a size limit to fetch. */
async function fetchDocument(url: string, options: RequestInit): Promise<Response> {
  if (url.startsWith('file:')) return new Response(await readUserText(fileURLToPath(url)))
  const { ok, status, body } = await fetch(url, options)
  if (!ok) throw new Error(`the HTTP status is ${status}`)
  let bytes = 0
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, output) {
      bytes += chunk.length
      if (bytes > DOCUMENT_BYTES_MAX) throw new Error('the response is too large')
      output.enqueue(chunk)
    },
  })
  return new Response(body?.pipeThrough(limit))
}
