/** A short notation for the ACLs of tests. */
import { aclOperations, aclResourceTypes, aclText } from '../ports/acl-names.ts'
import type { AclBinding } from '../ports/index.ts'
import type { FakeCluster } from './fake-cluster.ts'

const numberOf = (names: Readonly<Record<number, string>>, name: string | undefined): number =>
  Number(Object.entries(names).find(([, known]) => known === name)?.[0])

/** `ALLOW app WRITE TOPIC ord* [HOST]`, where a star after a name makes it a prefix. */
export function parse(text: string): AclBinding {
  const [permission, user, operation, type, name = '', host = '*'] = text.split(' ')
  const isPrefix = name !== '*' && name.endsWith('*')
  return {
    resourceType: numberOf(aclResourceTypes, type),
    resourceName: isPrefix ? name.slice(0, -1) : name,
    patternType: isPrefix ? 4 : 3,
    principal: `User:${user}`,
    host,
    operation: numberOf(aclOperations, operation),
    permissionType: permission === 'DENY' ? 2 : 3,
  }
}

export const aclsOf = ({ acls }: FakeCluster): readonly AclBinding[] => (acls.kind === 'acls' ? acls.acls : [])

interface Side {
  readonly cluster: FakeCluster
}

export const hasAcl = ({ cluster }: Side, text: string): boolean =>
  aclsOf(cluster).some(acl => aclText(acl) === aclText(parse(text)))

export function createAcls(side: Side, ...texts: readonly string[]): void {
  side.cluster.changeAcls(acls => [...acls, ...texts.filter(text => !hasAcl(side, text)).map(parse)])
}

export function deleteAcls({ cluster }: Side, ...texts: readonly string[]): void {
  const deleted = new Set(texts.map(parse).map(aclText))
  cluster.changeAcls(acls => acls.filter(acl => !deleted.has(aclText(acl))))
}
