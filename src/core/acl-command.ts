/** Builds the `kafka-acls` command that creates or deletes one ACL by hand. */
import { operationWord, shellWord } from './shell-words.ts'

/** An ACL with the names that Kafka's tools use for its codes. */
export type AclWords = Readonly<
  Record<'resourceType' | 'resourceName' | 'patternType' | 'principal' | 'host' | 'operation' | 'permission', string>
>

export function aclCommand(
  { change, acl }: { readonly change: 'CREATE' | 'DELETE'; readonly acl: AclWords },
  tool = 'kafka-acls --bootstrap-server DESTINATION:9092',
): string {
  const permission = acl.permission.toLowerCase()
  const resource = `--${acl.resourceType.toLowerCase().replaceAll('_', '-')}`
  const words = [
    ...(change === 'CREATE' ? ['--add'] : ['--remove', '--force']),
    ...[`--${permission}-principal`, acl.principal, `--${permission}-host`, acl.host],
    ...['--operation', operationWord(acl.operation)],
    ...(acl.resourceType === 'CLUSTER' ? [resource] : [resource, acl.resourceName]),
    ...(acl.patternType === 'PREFIXED' ? ['--resource-pattern-type', 'prefixed'] : []),
  ]
  return [tool, ...words.map(shellWord)].join(' ')
}
