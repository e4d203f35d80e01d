/** The link properties of schema sync, and the rules between them. */

import { booleanRow, intRow, stringRow } from '../../core/config-rows.ts'
import { ms } from '../../kafka/client/properties/client-config-rows.ts'
import { sslRows } from '../../kafka/client/properties/security-config-rows.ts'
import { nameFiltersRow } from './name-filters.ts'

type Overrides = ReadonlyMap<string, string>

const registrySides = ['source', 'destination'] as const
export type RegistrySide = (typeof registrySides)[number]

const registryRows = (side: RegistrySide) => ({
  url: stringRow({ check: urlProblem, doc: `URL of the ${side}'s schema registry.` }),
  'basic.auth.user.info': stringRow({ sensitive: true, doc: 'USER:PASSWORD for HTTP Basic authentication.' }),
  'bearer.auth.token': stringRow({ sensitive: true, doc: 'Token for bearer authentication.' }),
  ...sslRows,
})

type Rows = ReturnType<typeof registryRows>

const rowsOf = <Side extends RegistrySide>(side: Side) =>
  Object.fromEntries(Object.entries(registryRows(side)).map(([key, row]) => [`schema.sync.${side}.${key}`, row])) as {
    [K in keyof Rows as `schema.sync.${Side}.${K}`]: Rows[K]
  }

export const schemaConfigRows = {
  'schema.sync.enable': booleanRow({
    default: false,
    doc: 'Copies schemas with their ids between two schema registries. Setting it to false releases the subjects.',
  }),
  'schema.sync.ms': ms(10_000, 'Interval between schema syncs.', 1000),
  'schema.sync.subject.filters': nameFiltersRow(
    'subjectFilters',
    'JSON filters that select the subjects to sync. If not set, all subjects are synced.',
  ),
  'schema.sync.destination.context': stringRow({
    default: '',
    check: text =>
      /^([\w-]+(\.[\w-]+)*)?$/.test(text) ? undefined : 'must be a name such as west, without dots or colons around it',
    doc: "Context of the destination's registry that receives the subjects. If empty, they keep their context.",
  }),
  'schema.sync.guid.check.enable': booleanRow({
    default: true,
    doc: 'Fails a subject whose copies have other guids. Disable it only if no record carries a guid in place of an id.',
  }),
  'schema.sync.request.timeout.ms': ms(10_000, 'Timeout of a request to a schema registry.', 100),
  'schema.sync.max.requests.per.second': intRow({
    default: 50,
    min: 1,
    doc: 'Maximum rate of requests to each schema registry. A write counts three times.',
  }),
  ...rowsOf('source'),
  ...rowsOf('destination'),
}

/** The message does not quote the URL, which may hold a password. */
function urlProblem(text: string): string | undefined {
  const url = URL.parse(text)
  if (!url || !/^https?:$/.test(url.protocol) || text.includes(',')) return 'must be one http or https URL'
  if (url.username || url.password) return 'must not contain credentials; set basic.auth.user.info instead'
  return url.search || url.hash ? 'must not have a query or fragment' : undefined
}

const normalUrl = (text = ''): string | undefined => URL.parse(text)?.href.replace(/\/+$/, '')

export function schemaSyncConflict(overrides: Overrides): { key: string; problem: string } | undefined {
  if (overrides.get('schema.sync.enable') !== 'true') return undefined
  if (overrides.get('link.mode') === 'SOURCE')
    return { key: 'schema.sync.enable', problem: 'belongs to the link at the destination' }
  for (const side of registrySides) {
    const prefix = `schema.sync.${side}.`
    if (!overrides.has(`${prefix}url`)) return { key: `${prefix}url`, problem: 'is required with schema.sync.enable' }
    if (overrides.has(`${prefix}basic.auth.user.info`) && overrides.has(`${prefix}bearer.auth.token`))
      return { key: `${prefix}bearer.auth.token`, problem: `cannot be combined with ${prefix}basic.auth.user.info` }
  }
  const key = 'schema.sync.destination.url'
  return normalUrl(overrides.get(key)) === normalUrl(overrides.get('schema.sync.source.url'))
    ? { key, problem: 'must differ from schema.sync.source.url; clusters that share a registry need no schema sync' }
    : undefined
}

export function schemaSyncWarnings(overrides: Overrides): string[] {
  if (!overrides.has('schema.sync.enable'))
    return overrides.has('schema.sync.source.url') ? ['No schemas are synced until schema.sync.enable is true.'] : []
  return registrySides.flatMap(side => {
    const prefix = `schema.sync.${side}.`
    const secured = overrides.keys().find(key => key.startsWith(prefix) && /\.(auth|ssl)\./.test(key))
    return secured && /^http:/i.test(overrides.get(`${prefix}url`) ?? '')
      ? `${prefix}url is an http URL, so the connection is not encrypted, although ${secured} is set.`
      : []
  })
}
