/** When the certificates of a key store and a trust store stop working. */
import { X509Certificate } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'

/** The expiry of the own certificate, or of the last trusted one if that is earlier. Undefined if there is neither. */
export function expiryMsOf({ cert, ca }: SecureContextOptions = {}): number | undefined {
  const expiryOf = (pem: string | Buffer): number => new X509Certificate(pem).validToDate.getTime()
  const [own, trusted] = [[cert ?? []].flat().map(expiryOf), [ca ?? []].flat().map(expiryOf)]
  const all = trusted.length > 0 ? [...own, Math.max(...trusted)] : own
  return all.length > 0 ? Math.min(...all) : undefined
}
