/** The overview's map: one box per cluster, and one arrow per link in the direction of its data. */
import type { BrokerDataList } from '../../rest/schemas/clusters.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import { call } from '../api/api-client.ts'
import { clusterId, clusterPath } from '../api/paths.ts'
import { linkHref, linkStatus } from '../live/problems.ts'
import { remoteClusters } from '../live/remote-clusters.ts'
import { useLoaded } from '../parts/loaded.ts'
import { Status, toneOf } from '../parts/status.tsx'

const ADDRESSES_SHOWN = 3
const DIRECTIONS: Readonly<Record<string, string>> = { BIDIRECTIONAL: 'bidirectional', SOURCE: 'outbound' }

export function LinkMap({ links }: { readonly links: readonly LinkData[] }) {
  const brokers = useLoaded(signal => call<BrokerDataList>('GET', clusterPath('brokers'), { signal }), '', 60_000)
  const addresses = (brokers.value.value?.data ?? []).flatMap(({ host, port }) =>
    host === null ? [] : `${host.includes(':') ? `[${host}]` : host}:${port}`,
  )
  return (
    <figure class="card map" aria-label="Linked clusters">
      <ul class="stack tight">
        {remoteClusters(links).map(remote => (
          <li key={remote.links[0]?.link_name} class="remote">
            <div class="cluster">
              <Addresses addresses={remote.addresses} />
              <code class="muted">{remote.id ?? 'cluster ID unknown'}</code>
            </div>
            <div class="wires">
              {remote.links.map(link => (
                <Wire key={link.link_name} link={link} />
              ))}
            </div>
          </li>
        ))}
      </ul>
      <div class="cluster here">
        <span>This cluster</span>
        <Addresses addresses={addresses} />
        <code>{clusterId.value}</code>
      </div>
    </figure>
  )
}

function Addresses({ addresses }: { readonly addresses: readonly string[] }) {
  const more = addresses.length - ADDRESSES_SHOWN
  return (
    <strong title={addresses.join(', ')}>
      {addresses.slice(0, ADDRESSES_SHOWN).join(', ')}
      {more > 0 ? ` and ${more} more` : ''}
    </strong>
  )
}

function Wire({ link }: { readonly link: LinkData }) {
  const status = linkStatus(link)
  const direction = DIRECTIONS[link.link_mode] ?? 'inbound'
  return (
    <div>
      <a class="title-line" href={linkHref(link.link_name)}>
        <strong>{link.link_name}</strong> <Status {...status} />
      </a>
      <div class={`wire ${direction} ${toneOf(status.value)}`} role="img" aria-label={`${direction} link`} />
    </div>
  )
}
