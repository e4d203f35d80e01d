/** The readiness check of the producers that a write block would not stop, or would stop without an error. */

import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { CutoverRequest, Finding } from '../../api/cutover-api.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { AclBinding, ClusterAcls } from '../../ports/index.ts'
import { denyWrites } from '../../ports/write-block-acls.ts'
import { limits } from '../../tasks/acls/withheld-acls.ts'
import type { CutoverLink } from './cutover-link.ts'
import { hasAcl } from './write-block.ts'

const IAM =
  'The source uses IAM access control, and ACLs do not apply to IAM identities. Stop their producers, or revoke ' +
  'kafka-cluster:WriteData.'
const ACKS_0 =
  'A producer with acks=0 gets no error from the block, and loses the records that it sends. Stop it first.'
const EVIDENCE =
  'ACLs do not apply to super users or IAM identities. The block counts as confirmed, and shortens the quiet period, ' +
  'only if steady producers stop with it.'

type Link = Pick<CutoverLink, 'mirrors' | 'configs'>
type Settings = Pick<CutoverRequest, 'sourceAllowsEveryone'>

export function checkBlockReach(
  link: Link,
  { atSource, preview }: { readonly atSource: ClusterAcls; readonly preview: readonly AlterMirrorRow[] },
  request: CutoverRequest,
): Finding[] {
  if (atSource.kind !== 'acls') return []
  const written = new Set(preview.filter(row => row.sourceLastWriteAgeMs !== undefined).map(row => row.mirrorTopicName))
  const unbound = link.mirrors
    .filter(
      ({ mirrorTopic, sourceTopic }) =>
        written.has(mirrorTopic) && !mayAllowWrites(atSource.acls, sourceTopic, request),
    )
    .map(({ sourceTopic }) => sourceTopic)
  const bypass =
    'The topic receives writes that no ACL allows, so the block will not stop its producers. Stop them first.'
  return [
    ...(usesIam(link) ? [finding('WARNING', 'source', IAM)] : []),
    ...(unbound.length > 0 ? [finding('WARNING', listed(unbound), bypass)] : []),
    finding('INFO', 'source', ACKS_0),
    finding('INFO', 'source', EVIDENCE),
  ]
}

/** The mirrors whose producers the block is known not to stop. */
export const unboundTopics = (link: Link, acls: readonly AclBinding[], request: Settings): Link['mirrors'] =>
  link.mirrors.filter(({ sourceTopic }) => usesIam(link) || !mayAllowWrites(acls, sourceTopic, request))

const usesIam = ({ configs }: Link): boolean => configs.overrides.get('sasl.mechanism') === 'AWS_MSK_IAM'

function mayAllowWrites(acls: readonly AclBinding[], topic: string, request: Settings): boolean {
  if (!hasAcl(acls, topic)) return request.sourceAllowsEveryone !== false
  const deny = denyWrites(topic)
  return acls.some(acl => limits(deny, acl))
}
