/**
 * Everything of this node that REST answers about beside links, behind REST's ports. Called by the composition root.
 */

import type { GroupAdmin, NodeList } from '../../rest/cluster-ports.ts'
import type { RestContext } from '../../rest/context.ts'
import type { PlacementAdmin } from '../../rest/placement-ports.ts'
import type { Health } from '../../rest/ports.ts'
import { type LocalClusterOptions, localClusterAdmin } from '../rest-cluster-admin.ts'
import { localAclAdmin } from './acl-admin.ts'

export interface RestPortsOptions extends LocalClusterOptions {
  readonly version: string
  readonly health: Health
  readonly groups: GroupAdmin
  readonly hasAuthorizer: boolean
  /** Where others reach REST, if the properties say so. */
  readonly advertisedUrl: string | undefined
  readonly placement: PlacementAdmin
  /** The nodes that `GET /nodes` tells of; `restUrl` is where this one answers. */
  readonly nodes: (of: {
    readonly restUrl: string
    readonly checksCredentials: boolean
  }) => ReturnType<NodeList['nodes']>
  readonly unregister: NodeList['unregister']
}

export type RestPorts = Pick<
  RestContext,
  'cluster' | 'groups' | 'acls' | 'nodes' | 'placement' | 'health' | 'version'
> & {
  /** To be called with the address once REST listens. */
  listensAt(url: string): void
}

export function restPorts(options: RestPortsOptions): RestPorts {
  const { version, health } = options
  let url = ''
  const restUrl = () => options.advertisedUrl ?? url
  return {
    version,
    health,
    placement: options.placement,
    cluster: localClusterAdmin(options),
    groups: options.groups,
    acls: localAclAdmin(options),
    nodes: {
      nodes: query => options.nodes({ restUrl: restUrl(), checksCredentials: false, ...query }),
      unregister: options.unregister,
    },
    listensAt(bound) {
      url = bound
    },
  }
}
