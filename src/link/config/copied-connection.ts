/** Gives a new link the connection of an existing one, so that the caller needs none of its secrets. */
import { connectionRows, identityRows } from '../../kafka/client/properties/client-config-rows.ts'
import { securityRows } from '../../kafka/client/properties/security-config-rows.ts'
import { linkError } from '../api/errors.ts'
import type { SecretBox } from '../ports/index.ts'
import { parseLinkConfigs } from './link-configs.ts'
import { isInbound, opensTunnel } from './tunnel-configs.ts'

type Properties = ReadonlyMap<string, string>

const FIXED_KEYS = ['bootstrap.servers', ...Object.keys(securityRows)]
const COPIED_KEYS = new Set([...FIXED_KEYS, ...Object.keys({ ...identityRows, ...connectionRows })])

/** As `parseLinkConfigs`. The copied credentials must reach no other address than that of the original link. */
export function parseWithConnection(
  given: Properties,
  original: { readonly name: string; readonly configs: Properties },
  secrets: SecretBox | undefined,
): ReturnType<typeof parseLinkConfigs> {
  const refuse = (reason: string): Error => linkError('LINK_CONNECTION_NOT_COPIED', { link: original.name, reason })
  if (isInbound(original.configs) || original.configs.get('link.mode') === 'SOURCE')
    throw refuse('it is source-initiated, and a tunnel serves only its own link')
  const copied = new Map([...original.configs].filter(([key]) => COPIED_KEYS.has(key)))
  const parsed = parseLinkConfigs(given, secrets, copied)
  const { overrides } = parsed.configs
  const changed = FIXED_KEYS.find(key => overrides.get(key) !== copied.get(key))
  if (changed !== undefined) throw refuse(`the new link sets ${changed} itself`)
  if (isInbound(overrides) || opensTunnel(overrides)) throw refuse('the new link uses a tunnel')
  return parsed
}
