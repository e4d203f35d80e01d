/** Builds the `kafka-acls` command that applies a withheld ACL change by hand. Used by the route of a link's ACLs. */
import { operationWord, shellWord } from '../core/shell-words.ts'
import type { WithheldAclChangeView } from '../link/index.ts'

export function aclCommand({ change, acl }: Pick<WithheldAclChangeView, 'change' | 'acl'>): string {
  const permission = acl.permission.toLowerCase()
  const resource = `--${acl.resourceType.toLowerCase().replaceAll('_', '-')}`
  const words = [
    ...['kafka-acls', '--bootstrap-server', 'DESTINATION:9092'],
    ...(change === 'CREATE' ? ['--add'] : ['--remove', '--force']),
    ...[`--${permission}-principal`, acl.principal, `--${permission}-host`, acl.host],
    ...['--operation', operationWord(acl.operation)],
    ...(acl.resourceType === 'CLUSTER' ? [resource] : [resource, acl.resourceName]),
    ...(acl.patternType === 'PREFIXED' ? ['--resource-pattern-type', 'prefixed'] : []),
  ]
  return words.map(shellWord).join(' ')
}
