/** Creates ACLs again that a link has deleted. They are then the operator's, so the link does not delete them again. */
import type { AclWords } from '../../../core/acl-command.ts'
import { linkError } from '../../api/errors.ts'
import { aclWords } from '../../ports/acl-names.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import { deletedAcls, forgetKept, portions } from '../../tasks/acls/known-acls.ts'
import { isDeny, limits } from '../../tasks/acls/withheld-acls.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'admin' | 'linkChanges' | 'logger'>

const textOf = (acl: AclWords): string =>
  JSON.stringify([
    acl.resourceType,
    acl.patternType,
    acl.resourceName,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permission,
  ])

/**
 * Restores those of `chosen` that the link has deleted, and first the deleted DENY entries that limit them. Resolves to
 * the restored entries. Rejects with ACL_NOT_RESTORED if the cluster refuses one.
 */
export async function restoreAcls(context: Context, link: string, chosen: readonly AclWords[]): Promise<AclWords[]> {
  const { linkId } = requireLink(context, link)
  const parts = { ...context, linkId }
  const texts = new Set(chosen.map(textOf))
  const deleted = deletedAcls(parts).map(({ acl }) => acl)
  const wanted = new Set(deleted.filter(acl => texts.has(textOf(aclWords(acl)))))
  const allows = [...wanted].filter(acl => !isDeny(acl))
  const denies = deleted.filter(acl => isDeny(acl) && (wanted.has(acl) || allows.some(allow => limits(acl, allow))))
  for (const portion of [...portions(denies), ...portions(allows)]) {
    const [refusal] = await context.admin().createAcls(portion)
    if (refusal) throw linkError('ACL_NOT_RESTORED', { reason: refusal.message })
    await forgetKept(parts, portion)
  }
  context.logger.info('restored deleted ACLs', { link, restored: denies.length + allows.length })
  return [...denies, ...allows].map(aclWords)
}
