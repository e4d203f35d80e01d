/** When the certificates of a key store and a trust store stop working. */
import { X509Certificate } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { isCertificate, pemBlocks } from './pem.ts'

const certificatesOf = (pems: SecureContextOptions['cert']): X509Certificate[] =>
  [pems ?? []]
    .flat()
    .flatMap(pem => pemBlocks(String(pem)).filter(isCertificate))
    .map(({ text }) => new X509Certificate(text))

const expiryOf = ({ validToDate }: X509Certificate): number => validToDate.getTime()

/**
 * The first expiry in the own chain, up to its trusted issuer. Without such an issuer, the trust store counts until its
 * last certificate expires, because unused ones often have. Undefined if there is no certificate.
 */
export function expiryMsOf({ cert, ca }: SecureContextOptions = {}): number | undefined {
  const trusted = certificatesOf(ca)
  const expiries: number[] = []
  for (const own of certificatesOf(cert)) {
    expiries.push(expiryOf(own))
    const issuers = trusted.filter(issuer => own.checkIssued(issuer))
    if (issuers.length > 0) return Math.min(...expiries, Math.max(...issuers.map(expiryOf)))
  }
  if (trusted.length > 0) expiries.push(Math.max(...trusted.map(expiryOf)))
  return expiries.length > 0 ? Math.min(...expiries) : undefined
}
