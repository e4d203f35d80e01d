/** Groups links by the cluster that they connect to, for the map. Pure. */
import type { LinkData } from '../../rest/schemas/links.ts'

export interface RemoteCluster {
  /** Null until a link has connected. */
  readonly id: string | null
  readonly addresses: readonly string[]
  readonly links: readonly LinkData[]
}

export const remoteOf = (link: LinkData): string | null =>
  link.source_cluster_id ?? link.remote_cluster_id ?? link.destination_cluster_id

const addressesOf = (link: LinkData): readonly string[] => link.bootstrap_servers

export function remoteClusters(links: readonly LinkData[]): RemoteCluster[] {
  // A link that has never connected has no cluster id, so it is matched by address.
  const keyOf = (link: LinkData): string | LinkData => {
    const related = links.filter(other => addressesOf(other).some(address => addressesOf(link).includes(address)))
    return firstId([link, ...related]) ?? related[0] ?? link
  }
  return [...Map.groupBy(links, keyOf).values()].map(group => ({
    id: firstId(group),
    addresses: [...new Set(group.flatMap(addressesOf))],
    links: group,
  }))
}

const firstId = (links: readonly LinkData[]): string | null => links.map(remoteOf).find(id => id !== null) ?? null
