/** CIDR blocks as the hosts of ACLs (Kafka 4.4, KIP-1276). Used by the authorizer, ACL validation and ACL sync. */
import { BlockList, isIP, SocketAddress } from 'node:net'

export interface CidrBlock {
  /** Takes an address, or a block as a whole. An IPv4 block contains no IPv6 address and vice versa, as in Kafka. */
  contains(address: string): boolean
}

/** Kafka treats every host with a slash as a CIDR block, valid or not. */
export const isCidr = (host: string): boolean => host.includes('/')

/** Returns undefined if the text is not a valid block. Bits after the prefix are ignored. */
export function parseCidr(text: string): CidrBlock | undefined {
  const [, written = '', prefix] = /^([^/]+)\/\+?(\d+)$/.exec(text) ?? []
  const network = normalized(written)
  const version = isIP(network)
  if (version === 0 || Number(prefix) > (version === 4 ? 32 : 128)) return undefined
  const family = version === 4 ? 'ipv4' : 'ipv6'
  const first = new SocketAddress({ address: network, family })
  // IPv4 clients are identified by their IPv4 address, so an IPv4-mapped block would silently match nobody.
  if (/^::ffff:\d+\./.test(first.address)) return undefined
  const block = new BlockList()
  block.addSubnet(first, Number(prefix))
  const has = (address: string): boolean => isIP(address) === version && block.check(normalized(address), family)
  const hasBlock = ([start = '', length]: string[]): boolean =>
    Number(length) >= Number(prefix) && has(normalized(start))
  return { contains: host => (isCidr(host) ? hasBlock(host.split('/')) : has(host)) }
}

/** Removes what Kafka accepts and Node does not: brackets and a zone in IPv6, leading zeros in IPv4. */
const normalized = (address: string): string =>
  address.includes(':') ? address.replace(/^\[(.*)\]$/, '$1').replace(/%.*/, '') : address.replace(/\b0+(?=\d)/g, '')
