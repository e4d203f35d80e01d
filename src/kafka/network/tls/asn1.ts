/** Buffers to and from node-forge's ASN.1 values; used for certificates and key stores. */
import forge from 'node-forge'

export type Asn1 = forge.asn1.Asn1

/** Throws if the bytes are not exactly one value. */
export const decodeAsn1 = (bytes: Buffer): Asn1 => forge.asn1.fromDer(bytes.toString('latin1'))

export const encodeAsn1 = (value: Asn1): Buffer => Buffer.from(forge.asn1.toDer(value).getBytes(), 'latin1')

export function childrenOf(parent: Asn1 | undefined): Asn1[] {
  if (!Array.isArray(parent?.value)) throw new Error('a constructed ASN.1 value is missing')
  return parent.value
}

export function contentOf(primitive: Asn1 | undefined): Buffer {
  if (typeof primitive?.value !== 'string') throw new Error('a primitive ASN.1 value is missing')
  return Buffer.from(primitive.value, 'latin1')
}

/** The dotted form of an object identifier. */
export const oidOf = (value: Asn1 | undefined): string =>
  forge.asn1.derToOid(forge.util.createBuffer(contentOf(value).toString('latin1')))
