/** Repeats the start of a node in client mode until its destination is available. */

import { Refused } from '../../adapters/destination/client/members/refusals.ts'
import { Backoff } from '../../core/async/backoff.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { AuthenticationAborted } from '../../kafka/network/sasl/client-exchange.ts'
import { serveWaitingRest } from '../rest/waiting-rest.ts'
import type { NodeSettings } from '../settings.ts'
import { SettingsError } from '../settings-error.ts'
import { Startup } from '../startup.ts'

interface Waiting {
  readonly settings: Pick<NodeSettings, 'rest' | 'kafka'>
  /** Receives what the successful attempt has started. */
  readonly startup: Startup
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Rejects only with an error that waiting cannot end. */
export async function awaitDestination<T>(waiting: Waiting, open: (attempt: Startup) => Promise<T>): Promise<T> {
  const { settings, startup, clock, random, logger } = waiting
  const backoff = new Backoff({ initialMs: 250, maxMs: 5000, random })
  let reason = 'the node is connecting to the destination'
  const freePort = await serveWaitingRest(settings, { reason: () => reason, clock, logger })
  try {
    for (;;) {
      const attempt = new Startup()
      try {
        const opened = await open(attempt)
        startup.onStop('connection to the destination', () => attempt.stop())
        return opened
      } catch (error) {
        await attempt.stop()
        if (error instanceof SettingsError || error instanceof Refused) throw error
        if (isRejection(error)) throw new Error(destinationFailure(error), { cause: error })
        const previous = reason
        reason = destinationFailure(error)
        if (reason !== previous) logger.warn('waiting for the destination', { reason })
      }
      await sleep(clock, backoff.nextMs())
    }
  } finally {
    await freePort()
  }
}

const REMEDIES: Partial<Record<SourceError['failure'], string>> = {
  dns: 'Check destination.bootstrap.servers',
  tcp: 'Check destination.bootstrap.servers and destination.security.protocol',
  tls: 'Check the destination.ssl.* properties',
  login: 'Check the destination.sasl.* properties',
}

export function destinationFailure(error: unknown): string {
  const remedy = error instanceof SourceError ? REMEDIES[error.failure] : undefined
  return `the destination cannot be used: ${messageOf(error)}${remedy === undefined ? '' : `. ${remedy}`}`
}

/** An exchange that the node has aborted is no rejection, because a token endpoint or a KDC may be down for a while. */
function isRejection(error: unknown): boolean {
  if (!(error instanceof SourceError) || !['login', 'authorization'].includes(error.failure)) return false
  for (let cause: unknown = error; cause instanceof Error; cause = cause.cause)
    if (cause instanceof AuthenticationAborted) return false
  return true
}
