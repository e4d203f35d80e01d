/**
 * Reloads the node's credentials, and tries them on new connections. Kafka keeps an open connection after its certificate
 * has expired or its password has changed, so the node would otherwise first notice that during a failover.
 */
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import { mapAll } from '../../core/async/bounded-work.ts'
import { type Clock, repeat, sleep, type Timer } from '../../core/async/clock.ts'
import { withDeadline } from '../../core/async/time-limit.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { readUserText } from '../../core/user-file.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { isCertificate, pemBlocks } from '../../kafka/network/tls/pem.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import { sampledMetrics } from '../sampled-metrics.ts'
import type { NodeCredentials } from './node-credentials.ts'

/** By the name of a server of the node's own cluster, a function that opens a new connection to it. */
export type Connectors = ReadonlyMap<string, () => Promise<{ close(): void }>>

interface Options {
  readonly credentials: NodeCredentials
  readonly connectors?: (() => Connectors) | undefined
  readonly tlsReloadMs: number
  readonly clock: Clock
  readonly logger: Logger
}

const CHECK_PERIOD_MS = 60_000
/** `/readyz` needs no authentication, so its callers must not be able to flood the brokers. */
const CHECK_INTERVAL_MS_MIN = 1000
const CONNECT_MS = 5000

export class CredentialWatch {
  readonly #options: Options
  readonly #timer: Timer
  /** By server. Only a new connection ends a refusal. */
  #refusals = new Map<string, string>()
  #checkedMs = Number.NEGATIVE_INFINITY
  #checking: Promise<void> | undefined
  #extraAuthorities: string | undefined

  constructor(options: Options) {
    const { clock, tlsReloadMs } = options
    this.#options = options
    this.#timer = repeat(clock, Math.min(tlsReloadMs, CHECK_PERIOD_MS), () =>
      this.error !== undefined || clock.monotonicMs() - this.#checkedMs >= CHECK_PERIOD_MS
        ? this.check()
        : this.#reload(),
    )
  }

  get error(): string | undefined {
    return this.#options.credentials.error
  }

  /** It omits the cause, which may quote the file. */
  get warning(): string | undefined {
    return (
      this.#options.credentials.reloadError &&
      'the node cannot reload its files, and may not start with them. Its log shows why'
    )
  }

  /** Makes `error` current. Never rejects. */
  check(): Promise<void> {
    const { clock } = this.#options
    this.#checking ??= sleep(clock, Math.max(0, this.#checkedMs + CHECK_INTERVAL_MS_MIN - clock.monotonicMs()))
      .then(() => this.#reload())
      .then(() => this.#connect())
      .finally(() => {
        this.#checkedMs = clock.monotonicMs()
        this.#checking = undefined
      })
    return this.#checking
  }

  close(): void {
    this.#timer.cancel()
  }

  async #reload(): Promise<void> {
    const { credentials, logger } = this.#options
    const before = credentials.reloadError
    await credentials.reload()
    const reason = credentials.reloadError
    if (reason !== undefined && reason !== before)
      logger.error('could not reload the credentials; keeping the previous ones', { reason })
    // Node.js has warned of a file that it cannot read, and one that is being replaced is read again.
    await this.#reloadExtraAuthorities().catch(() => {})
  }

  /** Node.js reads this file only at its start. The nodes use it to trust each other's REST API. */
  async #reloadExtraAuthorities(): Promise<void> {
    const path = process.env['NODE_EXTRA_CA_CERTS']
    const text = path && (await readUserText(path))
    if (!text || text === this.#extraAuthorities) return
    const extra = pemBlocks(text)
      .filter(isCertificate)
      .map(block => block.text)
    const isUnchanged =
      this.#extraAuthorities === undefined &&
      isDeepStrictEqual(extra.map(withoutSpace), getCACertificates('extra').map(withoutSpace))
    if (!isUnchanged && extra.length > 0) setDefaultCACertificates([...otherAuthorities(), ...extra])
    this.#extraAuthorities = text
  }

  /** Other conditions report a server that cannot be reached. */
  async #connect(): Promise<void> {
    const refusals = await mapAll([...(this.#options.connectors?.() ?? [])], async ([server, connect]) => {
      const refusal = await withDeadline(this.#options.clock, CONNECT_MS, async () => (await connect()).close()).then(
        () => undefined,
        error =>
          isRefusal(error)
            ? `a new connection to ${server} fails: ${messageOf(error).replace(/\.$/, '')}`
            : this.#refusals.get(server),
      )
      return refusal === undefined ? [] : [[server, refusal] as const]
    })
    this.#refusals = new Map(refusals.flat())
    const { credentials, clock } = this.#options
    const [use] = [...credentials.expiriesMs].find(([, expiryMs]) => expiryMs < clock.nowMs()) ?? []
    const [refusal] = this.#refusals.values()
    const cause = use === undefined ? refusal : `the node's certificate or trust store for ${use} has expired`
    const ofReload = credentials.reloadError === undefined ? '' : '. Its log shows why it could not reload them'
    credentials.error = cause && `${cause}. Renew the credentials in the node's files${ofReload}`
  }
}

const isRefusal = (error: unknown): boolean => ['tls', 'login'].includes(sourceErrorOf(error).failure)

const withoutSpace = (pem: string): string => pem.replace(/\s/g, '')

let others: string[] | undefined

/** The certificates that the process trusted at its start, apart from the extra ones. */
function otherAuthorities(): string[] {
  others ??= getCACertificates('default').filter(pem => !getCACertificates('extra').includes(pem))
  // With --use-openssl-ca, Node.js does not list OpenSSL's certificates among the default ones.
  return others.length > 0 ? others : getCACertificates('system')
}

export const credentialMetrics = (credentials: Pick<NodeCredentials, 'expiriesMs' | 'error'>): MetricsSource =>
  sampledMetrics(({ gauge }) => {
    gauge(
      'credentials_refused',
      "1 while new connections fail because of this node's own credentials or trust stores",
    ).set(credentials.error ? 1 : 0)
    const expiry = gauge(
      'certificate_expiry_timestamp_seconds',
      "When the node's certificate or trust store expires, by listener or kind of outgoing connection",
      ['use'],
    )
    for (const [use, expiryMs] of credentials.expiriesMs) expiry.set({ use }, expiryMs / 1000)
  })
