/** Builds the TLS and SASL settings of a connection from a link's security properties, reread for each connection. */

import { X509Certificate } from 'node:crypto'
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { parseJaas } from '../../../core/jaas.ts'
import { ignoredByClient, usesDelegationToken } from '../../../core/jaas-options.ts'
import type { Logger } from '../../../core/logger.ts'
import { isSealed, type SecretBox, SecretBoxError } from '../../../core/secret-box.ts'
import { SourceError } from '../../../core/vocabulary/source-error.ts'
import { AuthenticationAborted, type ClientMechanism } from '../../network/sasl/client-exchange.ts'
import { type ClientTls, verifiesHost } from '../../network/tls/client-tls.ts'
import { subjectOf } from '../../network/tls/distinguished-name.ts'
import { loadTlsMaterial } from '../../network/tls/tls-material.ts'
import type { SecurityTexts } from '../properties/client-settings.ts'
import { type LinkAccess, LinkAccessError } from './link-access.ts'
import { type ResolvedProperties, resolveProperties } from './resolved-properties.ts'
import { jaasOptions, mechanismOf } from './sasl-mechanism.ts'

export interface ConnectionSecurity {
  readonly tls: ClientTls | undefined
  readonly sasl: ClientMechanism | undefined
}

export interface HttpSecurity {
  readonly tls: ClientTls | undefined
  /** `user:password` for HTTP Basic. */
  readonly basic?: { readonly credentials: string; readonly redact: (message: string) => string }
}

export class SourceSecurity {
  readonly #textsNow: () => SecurityTexts
  readonly #secrets: Pick<SecretBox, 'open'> | undefined
  readonly #clock: Clock
  readonly #access: LinkAccess
  readonly #logger: Logger | undefined
  /** Reused while its properties are unchanged, because it may hold a valid token. */
  #cachedMechanism: { readonly key: string; readonly mechanism: ClientMechanism } | undefined

  constructor(
    texts: SecurityTexts | (() => SecurityTexts),
    options: {
      secrets: Pick<SecretBox, 'open'> | undefined
      clock: Clock
      access?: LinkAccess | undefined
      logger?: Logger
    },
  ) {
    this.#textsNow = typeof texts === 'function' ? texts : () => texts
    this.#secrets = options.secrets
    this.#clock = options.clock
    this.#access = options.access ?? {}
    this.#logger = options.logger
  }

  /** Rejects with SourceError 'secret', 'tls' or 'login', depending on what could not be loaded. */
  async forConnection(): Promise<ConnectionSecurity> {
    const protocol = this.#textsNow()['security.protocol'] ?? 'PLAINTEXT'
    return {
      tls: protocol === 'SSL' || protocol === 'SASL_SSL' ? await this.#tls() : undefined,
      sasl: protocol.startsWith('SASL_') ? await this.#saslMechanism() : undefined,
    }
  }

  /** The same for a REST listener. The SASL mechanism must be one with a password. */
  async forHttp(): Promise<HttpSecurity> {
    const { tls, sasl } = await this.forConnection()
    if (!sasl) return { tls }
    const { texts, redact } = await this.#resolve('sasl.', 'login')
    const { options } = parseJaas(texts['sasl.jaas.config'] ?? '')
    if (usesDelegationToken(options))
      throw new SourceError('login', 'REST listeners accept no delegation tokens; use a password, without tokenauth')
    return { tls, basic: { credentials: `${options.get('username')}:${options.get('password')}`, redact } }
  }

  /**
   * The user names that Kafka's default rules derive from the link's credentials. Empty if they name none, as with a
   * token. Rejects with SourceError.
   */
  async userNames(): Promise<string[]> {
    const { tls, sasl } = await this.forConnection()
    if (!sasl) {
      const cert = tls?.options.cert
      return typeof cert === 'string' ? [subjectOf(new X509Certificate(cert).raw)] : []
    }
    const jaas = (await this.#resolve('sasl.', 'login')).texts['sasl.jaas.config']
    const options = jaas === undefined ? undefined : parseJaas(jaas).options
    if (options && usesDelegationToken(options)) return []
    return [options?.get('username'), options?.get('principal')?.split(/[/@]/)[0]].filter(name => name !== undefined)
  }

  async #tls(): Promise<ClientTls> {
    const { texts, describe } = await this.#resolve('ssl.', 'tls')
    try {
      const newest = texts['ssl.protocol']?.toLowerCase()
      const enabled = (texts['ssl.enabled.protocols'] ?? 'TLSv1.2,TLSv1.3').split(',').map(name => name.trim())
      const capped = enabled.filter(name => !newest?.startsWith('tlsv') || name.toLowerCase() <= newest)
      // An empty list would mean every version.
      const used = capped.length > 0 ? capped : enabled
      const { options } = await loadTlsMaterial(
        name => (name === 'ssl.enabled.protocols' ? used.join(',') : texts[name]),
        { key: false },
      )
      return { options, checksHost: verifiesHost(texts['ssl.endpoint.identification.algorithm']) }
    } catch (error) {
      throw new SourceError('tls', describe(error))
    }
  }

  async #saslMechanism(): Promise<ClientMechanism> {
    const resolved = await this.#resolve('sasl.', 'login')
    const { texts, describe } = resolved
    try {
      const key = JSON.stringify(texts)
      if (this.#cachedMechanism?.key !== key) {
        this.#cachedMechanism = { key, mechanism: redacting(mechanismOf(texts, this.#clock), resolved) }
        this.#warnOfIgnoredOptions(texts)
      }
      return this.#cachedMechanism.mechanism
    } catch (error) {
      throw new SourceError('login', describe(error))
    }
  }

  /** Validation sees neither stored nor referenced JAAS configs. A referenced text is secret, so no name is logged. */
  #warnOfIgnoredOptions(texts: ResolvedProperties['texts']): void {
    const options = jaasOptions(texts['sasl.jaas.config'])
    const ignored = new Set(ignoredByClient(options, name => texts[name]))
    const positions = [...options.keys()].flatMap((name, index) => (ignored.has(name) ? index + 1 : [])).join(', ')
    if (positions)
      this.#logger?.warn('sasl.jaas.config has options that are ignored; correct or remove them', { positions })
  }

  async #resolve(prefix: string, failure: 'tls' | 'login'): Promise<ResolvedProperties> {
    try {
      const entries = Object.entries(this.#textsNow()).filter(([name]) => name.startsWith(prefix))
      return await resolveProperties(
        new Map(entries.map(([name, text]) => [name, this.#open(name, text)])),
        this.#access,
      )
    } catch (error) {
      throw failureOf(error, failure)
    }
  }

  #open(name: string, text: string): string {
    if (!isSealed(text)) return text
    if (!this.#secrets) throw new SecretBoxError(`${name} is encrypted, and this node has no key`)
    return this.#secrets.open(name, text)
  }
}

/** The same mechanism, with errors that hold no resolved reference. Their causes would, so they are dropped. */
function redacting(mechanism: ClientMechanism, { redact, describe }: ResolvedProperties): ClientMechanism {
  return {
    ...mechanism,
    redact,
    begin(...peer) {
      const exchange = mechanism.begin(...peer)
      return {
        ...exchange,
        async next(challenge) {
          try {
            return await exchange.next(challenge)
          } catch (error) {
            throw new AuthenticationAborted(describe(error))
          }
        },
      }
    },
  }
}

/** A secret that this node cannot decrypt or may not read is a separate failure, because the source is not at fault. */
const failureOf = (error: unknown, otherwise: 'tls' | 'login'): SourceError =>
  new SourceError(
    error instanceof SecretBoxError || error instanceof LinkAccessError ? 'secret' : otherwise,
    messageOf(error),
    { cause: error },
  )
