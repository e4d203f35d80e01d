/** Keeps the tunnel of a source-initiated link open with its current settings, and turns its reports into health. */
import type { SourceError, Tunnel, TunnelOwner, TunnelSettings } from '../ports/index.ts'
import { afterFailedProbe, healthyLink, type LinkHealth, partlyReached } from '../state/link-health.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'

type Parts = Pick<EngineParts, 'sources' | 'clock' | 'logger'>
type Owner = Omit<TunnelOwner, 'report'> & { onConnected(): void }

const connecting: LinkHealth = { ...healthyLink, state: 'UNAVAILABLE', message: 'the tunnel is being opened' }

export class LinkTunnel {
  readonly #parts: Parts
  readonly #owner: Owner
  #settings: TunnelSettings | undefined
  #tunnel: Tunnel | undefined
  #health = healthyLink

  constructor(parts: Parts, owner: Owner) {
    this.#parts = parts
    this.#owner = owner
  }

  get started(): Promise<void> | undefined {
    return this.#tunnel?.started
  }

  /** The worse of the tunnel's health and the probe's. */
  worseOf(probed: LinkHealth): LinkHealth {
    if (probed.state === 'FAILED' && this.#health.state !== 'FAILED') return probed
    return this.#health.state === 'ACTIVE' && probed.failure !== undefined ? probed : this.#health
  }

  /** Without settings, the tunnel is closed. */
  async apply(settings: TunnelSettings | undefined): Promise<void> {
    if (JSON.stringify(settings) === JSON.stringify(this.#settings)) return
    this.#settings = settings
    this.#health = settings ? connecting : healthyLink
    await this.#tunnel?.close()
    const report: TunnelOwner['report'] = (failure, isPartial = false) => {
      if (this.#settings === settings) this.#report(failure, isPartial)
    }
    this.#tunnel = settings && this.#parts.sources.tunnels?.open(settings, { ...this.#owner, report })
  }

  #report(error: SourceError | undefined, isPartial: boolean): void {
    const { clock, logger } = this.#parts
    const before = this.#health
    if (error) {
      const seen = { failure: error.failure, message: error.message, nowMs: clock.nowMs() }
      const atOnce = { monotonicMs: 0, periodMs: 0, threshold: 1 }
      this.#health = isPartial ? partlyReached(before, seen) : afterFailedProbe(before, { ...seen, ...atOnce })
      if (error.message !== before.message) logger.warn('the tunnel is not connected', { error: error.message })
    } else {
      this.#health = healthyLink
      if (before !== healthyLink) logger.info('the tunnel is connected')
    }
    if (this.#health.state === 'ACTIVE') this.#owner.onConnected()
  }
}
