/** The parts of admin requests that the client sends to brokers, and that a joined node sends to the controller. */
import { ErrorCode } from './errors.ts'
import type { CreateTopicsRequest } from './messages/19-create-topics.ts'
import type { DescribeAclsRequest, DescribeAclsResponse } from './messages/29-describe-acls.ts'
import type { CreateAclsRequest } from './messages/30-create-acls.ts'

export interface ItemResult {
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** Kafka can report success for a request or a filter although one of its items has failed. */
export function firstFailure(outer: ItemResult, items: readonly ItemResult[]): ItemResult {
  const { errorCode, errorMessage } = [outer, ...items].find(result => result.errorCode !== ErrorCode.NONE) ?? outer
  return { errorCode, errorMessage }
}

type Resource = DescribeAclsResponse['resources'][number]
export type Acl = Omit<Resource, 'acls'> & Resource['acls'][number]

/** Null matches any name. An ACL selects only itself. */
export type AclSelector = { readonly [Key in keyof Acl]: Acl[Key] extends string ? string | null : Acl[Key] }

export const creationEntry = (acl: Acl): CreateAclsRequest['creations'][number] => ({
  ...acl,
  resourcePatternType: acl.patternType,
})

export const filterEntry = (acl: AclSelector): DescribeAclsRequest => ({
  resourceTypeFilter: acl.resourceType,
  resourceNameFilter: acl.resourceName,
  patternTypeFilter: acl.patternType,
  principalFilter: acl.principal,
  hostFilter: acl.host,
  operation: acl.operation,
  permissionType: acl.permissionType,
})

export const selectorOf = (filter: DescribeAclsRequest): AclSelector => ({
  resourceType: filter.resourceTypeFilter,
  resourceName: filter.resourceNameFilter,
  patternType: filter.patternTypeFilter,
  principal: filter.principalFilter,
  host: filter.hostFilter,
  operation: filter.operation,
  permissionType: filter.permissionType,
})

export interface NewTopic {
  readonly name: string
  /** -1 is the cluster's default, as for `replicationFactor`. */
  readonly partitions: number
  readonly replicationFactor: number
  /** The replicas of each partition. */
  readonly assignments?: Iterable<readonly [number, readonly number[]]>
  readonly configs: Iterable<readonly [string, string | null]>
}

export const topicEntry = (topic: NewTopic): CreateTopicsRequest['topics'][number] => ({
  name: topic.name,
  numPartitions: topic.partitions,
  replicationFactor: topic.replicationFactor,
  assignments: [...(topic.assignments ?? [])].map(([partitionIndex, ids]) => ({ partitionIndex, brokerIds: [...ids] })),
  configs: [...topic.configs].map(([name, value]) => ({ name, value })),
})
