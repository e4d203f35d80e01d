/** Resolves the entries of `bootstrap.servers` according to `client.dns.lookup`. */
import { lookup, lookupService } from 'node:dns/promises'
import { isIP } from 'node:net'
import { messageOf } from '../../../core/errors.ts'
import { ConnectionError } from '../../network/connection-error.ts'
import type { DnsLookup } from '../../network/dial.ts'
import type { ClientSettings } from '../properties/client-settings.ts'
import { type HostPort, parseHostPort } from './bootstrap-servers.ts'

/** Looks up an address in reverse DNS, and falls back to the address itself. */
export type CanonicalName = (address: string) => Promise<string>

const systemLookup: DnsLookup = async host => (await lookup(host, { all: true })).map(entry => entry.address)

const systemName: CanonicalName = async address => {
  try {
    return (await lookupService(address, 0)).hostname
  } catch {
    return address
  }
}

export interface NameServices {
  readonly dnsLookup?: DnsLookup | undefined
  readonly canonicalName?: CanonicalName | undefined
}

/**
 * With `use_all_dns_ips`, returns the server unchanged, because the connection tries all its addresses. With
 * `resolve_canonical_bootstrap_servers_only`, returns the canonical name of each address, which TLS and Kerberos may
 * need. Rejects with SourceError or ConnectionError.
 */
export async function placesOf(
  server: string,
  bootstrapLookup: ClientSettings['bootstrapLookup'],
  services: NameServices,
): Promise<readonly HostPort[]> {
  const { host, port } = parseHostPort(server)
  if (bootstrapLookup === 'use_all_dns_ips') return [{ host, port }]
  const addresses = isIP(host) === 0 ? await addressesOf(host, services.dnsLookup ?? systemLookup) : [host]
  const names = await Promise.all(addresses.map(services.canonicalName ?? systemName))
  return [...new Set(names)].map(name => ({ host: name, port }))
}

async function addressesOf(host: string, dnsLookup: DnsLookup): Promise<readonly string[]> {
  let addresses: readonly string[]
  try {
    addresses = await dnsLookup(host)
  } catch (error) {
    throw new ConnectionError('dns', `cannot resolve ${host}: ${messageOf(error)}`, { cause: error })
  }
  if (addresses.length === 0) throw new ConnectionError('dns', `${host} has no address`)
  return addresses
}
