/** The client's side of TLS: opens a secured socket and says in words what went wrong; the dialler uses it. */
import type { OnReadOpts } from 'node:net'
import { isIP } from 'node:net'
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls'
import { trustRemedyOf, UNKNOWN_CA } from '../../../core/unknown-ca.ts'

export interface ClientTls {
  readonly options: SecureContextOptions
  /** Must the certificate name the host that was asked for? */
  readonly checksHost: boolean
}

/** Only the empty value of ssl.endpoint.identification.algorithm turns host name verification off. */
export const verifiesHost = (algorithm: string | undefined): boolean => algorithm?.trim() !== ''

/** Begins to connect to an address of `host`. */
export function connectTls(
  tls: ClientTls,
  to: { readonly host: string; readonly address: string; readonly port: number; readonly onread: OnReadOpts },
): TLSSocket {
  const { host, address, port, onread } = to
  const options: ConnectionOptions & { onread: OnReadOpts } = {
    ...tls.options,
    // The default depends on NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    host: address,
    port,
    // Passed on to the socket, though the types do not say so.
    onread,
    // Names only: an address is no name of the extension.
    servername: isIP(host) === 0 ? host : '',
    checkServerIdentity: (_name, certificate) => (tls.checksHost ? checkServerIdentity(host, certificate) : undefined),
  }
  return connect(options).setNoDelay(true)
}

export const isTlsError = (error: Error & { code?: string }): boolean =>
  /^(ERR_SSL_|ERR_TLS_|CERT_|EPROTO)|CERT|ISSUER|_SIGNATURE$/.test(error.code ?? '')

const REASONS: readonly (readonly [RegExp, string])[] = [
  [UNKNOWN_CA, 'its certificate is not trusted'],
  [/^CERT_HAS_EXPIRED$/, 'its certificate has expired'],
  [/^CERT_NOT_YET_VALID$/, 'its certificate is not valid yet'],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, 'its certificate does not match the host name'],
  [/^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/, 'it does not use TLS on this port'],
  [/ALERT_CERTIFICATE_REQUIRED/, 'it requires a client certificate; set ssl.keystore.location'],
  [
    /ALERT_(BAD_CERTIFICATE|CERTIFICATE_|UNKNOWN_CA|NO_CERTIFICATE|UNSUPPORTED_CERT)/,
    'it rejected the client certificate',
  ],
  [
    /^ERR_SSL_.*(HANDSHAKE_FAILURE|PROTOCOL_VERSION|NO_CIPHERS|UNSUPPORTED_PROTOCOL)/,
    'there is no common TLS version or cipher suite, or it requires a client certificate',
  ],
  [/^(ECONNRESET|EPIPE)$/, 'it closed the connection during the handshake'],
]

/** What a failure of TLS means, with the words of OpenSSL behind it. */
export function describeTlsError(error: Error & { code?: string }): string {
  const reason = REASONS.find(([pattern]) => pattern.test(error.code ?? ''))?.[1]
  // OpenSSL surrounds its reason with a thread id, a source location and a line break.
  const detail = /:SSL routines:[^:]*:([^:]+):/.exec(error.message)?.[1] ?? error.message
  return reason === undefined ? detail : `${reason} (${detail})${trustRemedyOf(error.code)}`
}
