/**
 * The node's own credentials and trust stores. It rereads them from the properties file and its references, so that a
 * renewal needs no restart. What cannot be loaded leaves the previous value in place, and is reported.
 */
import { isDeepStrictEqual } from 'node:util'
import type { QuorumSecurity } from '../../broker/controller/joined/quorum-connection.ts'
import { SerialQueue } from '../../core/async/serial-queue.ts'
import { messageOf } from '../../core/errors.ts'
import type { SecurityTexts } from '../../kafka/client/properties/client-settings.ts'
import { jaasOptions } from '../../kafka/client/security/sasl-mechanism.ts'
import { expiryMsOf } from '../../kafka/network/tls/certificate-expiry.ts'
import type { ClientModeSettings } from '../client/client-mode-settings.ts'
import { type JoinedSettings, peerSecurity } from '../joined/joined-settings.ts'

type Properties = ReadonlyMap<string, string>

/** The part of the node's settings that holds credentials. */
export interface CredentialSettings {
  readonly kafka: Properties
  readonly joined: JoinedSettings | undefined
  readonly client: ClientModeSettings | undefined
}

export type Peer = 'controllers' | 'brokers'

/** Other security properties decide who may connect, and keep their value until a restart. */
const CREDENTIAL =
  /(^|\.)(ssl\.(keystore|truststore|key)\.|sasl\.jaas\.config$|sasl\.oauthbearer\.(client\.credentials|assertion)\.)/

const renewed = (
  first: Iterable<readonly [string, string]>,
  now: Iterable<readonly [string, string]>,
): Map<string, string> =>
  new Map([
    ...[...first].filter(([name]) => !CREDENTIAL.test(name)),
    ...[...now].filter(([name]) => CREDENTIAL.test(name)),
  ])

const userOf = ({ client }: CredentialSettings): string | undefined =>
  jaasOptions(client?.destination.security['sasl.jaas.config']).get('username')

export class NodeCredentials {
  /** By listener, or `controllers`, `brokers` or `destination` for outgoing connections. */
  readonly expiriesMs = new Map<string, number>()
  /** Why new connections from or to this node fail, with the remedy. `CredentialWatch` sets it. */
  error: string | undefined
  /** Rereads the node's settings. */
  reread: (() => Promise<CredentialSettings>) | undefined
  /** The dynamic broker configs of a joined node, once it has the metadata. */
  dynamicConfigs: () => Properties = () => new Map()
  readonly #first: CredentialSettings
  readonly #peers = new Map<Peer, QuorumSecurity>()
  readonly #reloads = new SerialQueue()
  #current: CredentialSettings
  #reloadError: string | undefined

  constructor(settings: CredentialSettings) {
    this.#first = settings
    this.#current = settings
  }

  /** Why the node still uses earlier credentials. */
  get reloadError(): string | undefined {
    return this.#reloadError
  }

  /** These properties of the node, with the present credentials. */
  applyTo(properties: Properties): Map<string, string> {
    return this.#current === this.#first ? new Map(properties) : renewed(properties, this.#current.kafka)
  }

  /** The security properties of client mode. */
  readonly ofDestination = (): SecurityTexts => {
    const entries = ({ client }: CredentialSettings) => Object.entries(client?.destination.security ?? {})
    return Object.fromEntries(renewed(entries(this.#first), entries(this.#current)))
  }

  /** The function returns the same object until the credentials change. Rejects with TlsMaterialError. */
  async ofPeer(peer: Peer): Promise<() => QuorumSecurity> {
    const first = this.#peers.get(peer) ?? (await this.#loadPeer(peer))
    return () => this.#peers.get(peer) ?? first
  }

  /** Never rejects. */
  reload(): Promise<void> {
    return this.#reloads.run(async () => {
      const errors: string[] = []
      const note = (error: unknown): void => void errors.push(messageOf(error))
      await this.#rereadSettings().catch(note)
      for (const peer of this.#peers.keys()) await this.#loadPeer(peer).catch(note)
      this.#reloadError = errors[0]
    })
  }

  noteExpiry(use: string, expiryMs: number | undefined): void {
    if (expiryMs === undefined) this.expiriesMs.delete(use)
    else this.expiriesMs.set(use, expiryMs)
  }

  async #rereadSettings(): Promise<void> {
    const next = await this.reread?.()
    if (!next) return
    // A file that is being rewritten can be empty, which is a valid configuration of another node.
    if (!next.joined !== !this.#first.joined || !next.client !== !this.#first.client)
      throw new Error('the properties file selects another mode. Restart the node')
    // The write fence spares the principal with which the node has started.
    if (userOf(next) !== userOf(this.#first))
      throw new Error('the user name for the destination has changed. Restart the nodes, one at a time')
    this.#current = next
  }

  async #loadPeer(peer: Peer): Promise<QuorumSecurity> {
    const [first, now] = [this.#first.joined?.[peer], this.#current.joined?.[peer]]
    if (!first) throw new Error('the node has not joined a cluster')
    const sasl = now?.name === first.name && now.sasl?.mechanism === first.sasl?.mechanism ? now.sasl : first.sasl
    const properties = new Map([...this.applyTo(this.#first.kafka), ...this.dynamicConfigs()])
    const security = await peerSecurity({ ...first, sasl }, properties)
    if (!isDeepStrictEqual(security, this.#peers.get(peer))) this.#peers.set(peer, security)
    this.noteExpiry(peer, expiryMsOf(security.tls?.options))
    return security
  }
}
