/** Which values of link properties this version cannot honour yet, with the reason; they are refused, never ignored. */
import type { linkConfigRows } from './link-config-rows.ts'
import { saslMechanisms } from './sasl-config-rows.ts'

/** Why this value of this key is refused for now; undefined = it is honoured. */
export function unsupportedReason(key: keyof typeof linkConfigRows, formatted: string): string | undefined {
  switch (key) {
    case 'sasl.mechanism':
      return saslMechanisms.includes(formatted.toUpperCase())
        ? undefined
        : `only ${saslMechanisms.join(', ')} are supported`
    case 'ssl.keystore.type':
    case 'ssl.truststore.type':
      return /^(PEM|PKCS12|JKS)$/i.test(formatted) ? undefined : 'only PEM, PKCS12 and JKS are supported'
  }
  return undefined
}
