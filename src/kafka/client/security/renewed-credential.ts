/** Caches a temporary credential, such as an access token, and renews it before it expires. */
import type { Clock } from '../../../core/async/clock.ts'

export interface Expiring<T> {
  readonly value: T
  /** Wall clock. A credential without an expiry is not cached, so that a rotated one is used at once. */
  readonly expiresAtMs: number | undefined
}

/** Kafka's default for sasl.login.refresh.window.factor. */
const RENEW_AFTER = 0.8

/** Concurrent callers share one call of `obtain`. If renewal fails, the old credential is used until it expires. */
export function renewedCredential<T>(clock: Clock, obtain: () => Promise<Expiring<T>>): () => Promise<T> {
  let cached: { value: T; renewAtMs: number; expiresAtMs: number } | undefined
  let pending: Promise<T> | undefined

  async function renew(): Promise<T> {
    try {
      const { value, expiresAtMs } = await obtain()
      const nowMs = clock.nowMs()
      cached =
        expiresAtMs === undefined
          ? undefined
          : { value, expiresAtMs, renewAtMs: nowMs + (expiresAtMs - nowMs) * RENEW_AFTER }
      return value
    } catch (error) {
      if (cached && clock.nowMs() < cached.expiresAtMs) return cached.value
      throw error
    }
  }

  return async () => {
    if (cached && clock.nowMs() < cached.renewAtMs) return cached.value
    pending ??= renew().finally(() => {
      pending = undefined
    })
    return await pending
  }
}
