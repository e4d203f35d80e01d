/** The rules for the properties of source-initiated links. */
import { incompleteSecurity, missingProtocol } from '../../kafka/client/properties/security-checks.ts'

type Overrides = ReadonlyMap<string, string>

interface Conflict {
  readonly key: string
  readonly problem: string
}

export const isInbound = (overrides: Overrides): boolean => overrides.get('connection.mode') === 'INBOUND'

export const opensTunnel = (overrides: Overrides): boolean =>
  overrides.get('link.mode') === 'SOURCE' || overrides.has('remote.rest.servers')

/** The `local.*` properties, without that prefix. */
export const localProperties = (overrides: Overrides): Overrides =>
  new Map([...overrides].filter(([key]) => key.startsWith('local.')).map(([key, text]) => [key.slice(6), text]))

export function tunnelConflict(overrides: Overrides): Conflict | undefined {
  if (!opensTunnel(overrides)) return undefined
  const isSource = overrides.get('link.mode') === 'SOURCE'
  if (isInbound(overrides))
    return { key: 'connection.mode', problem: 'must be OUTBOUND on the side that connects to the other cluster' }
  if (overrides.has('remote.rest.servers') && overrides.get('link.mode') !== 'BIDIRECTIONAL')
    return { key: 'remote.rest.servers', problem: 'needs link.mode=BIDIRECTIONAL; other links use bootstrap.servers' }
  if (!isSource && overrides.has('local.bootstrap.servers'))
    return { key: 'local.bootstrap.servers', problem: 'needs link.mode=SOURCE; use local.listener.name instead' }
  const usesSasl = overrides.get('security.protocol')?.startsWith('SASL_')
  if (usesSasl && !/^(PLAIN|SCRAM)/i.test(overrides.get('sasl.mechanism') ?? 'PLAIN'))
    return { key: 'sasl.mechanism', problem: 'must be PLAIN or SCRAM, because REST listeners expect a password' }
  const local = localProperties(overrides)
  const conflict = missingProtocol(local, local) ?? incompleteSecurity(local)
  if (!conflict) return undefined
  return { key: `local.${conflict.key}`, problem: conflict.problem.replace(/ (security|sasl|ssl)\./g, ' local.$1.') }
}

const CONNECTS = /^(bootstrap\.servers|client\.(id|dns\.lookup)|security\.protocol|(sasl|ssl)\..*)$/
const MIRRORS = /^(acl|auto|consumer|fetch|group|mirror|num|replica|topic)\.|^cluster\.link\.prefix$/

/** True for a property that only the other side of a link, or another kind of link, uses. */
export function belongsElsewhere(key: string, overrides: Overrides): boolean {
  if (/^(local|tunnel)\./.test(key)) return !opensTunnel(overrides)
  return isInbound(overrides) ? CONNECTS.test(key) : overrides.get('link.mode') === 'SOURCE' && MIRRORS.test(key)
}

export function tunnelWarnings(overrides: Overrides): string[] {
  if (opensTunnel(overrides))
    return overrides.get('security.protocol')?.endsWith('SSL')
      ? []
      : ['The tunnel is not encrypted, and the destination is not authenticated. Set security.protocol=SASL_SSL.']
  return overrides.get('remote.link.connection.mode') === 'INBOUND'
    ? ['An INBOUND remote link cannot read from this cluster until remote.rest.servers is set here.']
    : []
}
