/**
 * The subject of a certificate as text, in the form (RFC 2253) in which Kafka names principals; used where a client
 * shows a certificate.
 */
import { type Asn1, childrenOf, contentOf, decodeAsn1, encodeAsn1, oidOf } from './asn1.ts'

/** Attributes that RFC 2253 has names for; others are written as numbers with their bytes. */
const KEYWORDS: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
}

/** Strings by tag, with their encoding. */
const STRINGS: Readonly<Record<number, (value: Asn1) => string>> = {
  12: value => contentOf(value).toString('utf8'),
  // Printable, T61, IA5, general and BMP strings are already decoded.
  ...Object.fromEntries([19, 20, 22, 27, 30].map(tag => [tag, ({ value }: Asn1) => String(value)])),
  28: value => {
    const content = contentOf(value)
    return String.fromCodePoint(...Array.from({ length: content.length / 4 }, (_, i) => content.readUInt32BE(i * 4)))
  },
}

/**
 * `CN=client,OU=unit,O=org`, the last part of the name first, as Java's X500Principal gives it. Throws for invalid DER.
 */
export function subjectOf(certificate: Buffer): string {
  const fields = childrenOf(childrenOf(decodeAsn1(certificate))[0])
  // version [0], present from version 2 on; serial, algorithm, issuer, validity, subject.
  const subject = fields[fields[0]?.constructed ? 5 : 4]
  return childrenOf(subject).reverse().map(relativeName).join(',')
}

const relativeName = (set: Asn1): string => childrenOf(set).map(attribute).join('+')

function attribute(pair: Asn1): string {
  const [type, value] = childrenOf(pair)
  const oid = oidOf(type)
  const keyword = KEYWORDS[oid]
  const text = value?.tagClass === 0 && !value.constructed && STRINGS[value.type]
  if (keyword === undefined || !value || !text)
    return `${keyword ?? oid}=#${value ? encodeAsn1(value).toString('hex') : ''}`
  return `${keyword}=${escaped(text(value))}`
}

const escaped = (text: string): string =>
  text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replace(/\0/g, '\\00')
    .replace(/^[ \r]+|[ \r]+$/g, blanks => blanks.replace(/./gs, '\\$&'))
