/** What a running link selects, and whom it leaves out, for its ACL sync. */
import type { Uuid } from '../../../core/uuid.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import type { EngineParts } from '../engine-parts.ts'
import type { AclSelection } from './acl-scope.ts'

interface Parts extends Pick<EngineParts, 'desired'> {
  readonly linkId: Uuid
  readonly configs: LinkConfigs
}

/** Both halves of a link have the same scope, or they would not agree on the entries that both clusters have had. */
export const linkScope = ({ desired, linkId, configs }: Parts, sides: PrimarySides): AclSelection => ({
  configs,
  mirrored: [
    ...new Set([...desired.mirrorsOf(linkId).map(one => one.sourceTopic), ...sides.topics.map(({ name }) => name)]),
  ],
  inherited: sides.peerSelection,
})

/** The principals that exist at only one of the two sites. Either half of the link can list them. */
export const sitePrincipalsOf = (configs: LinkConfigs, { peer }: PrimarySides): Set<string> =>
  new Set(
    [...configs.must('acl.sync.site.principals'), ...(peer?.sitePrincipals ?? [])].map(name =>
      name.replaceAll('%2C', ','),
    ),
  )

/** The principals of the peer's nodes. Applications may share the two that are left out. */
export const peerNodesOf = ({ peer }: PrimarySides): string[] =>
  peer?.nodePrincipals?.filter(principal => principal !== 'User:*' && principal !== 'User:ANONYMOUS') ?? []
