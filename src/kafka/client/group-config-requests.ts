/** Reads and changes the configs of groups, which any broker serves. */

import type { GroupConfigResult, GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import { ErrorCode, errorName } from '../protocol/errors.ts'
import { DescribeGroupsApi } from '../protocol/messages/15-describe-groups.ts'
import { DescribeConfigsApi, type DescribeConfigsResponse } from '../protocol/messages/32-describe-configs.ts'
import {
  IncrementalAlterConfigsApi,
  type IncrementalAlterConfigsResponse,
} from '../protocol/messages/44-incremental-alter-configs.ts'
import type { Connection } from './shared-requests.ts'
import { type ConfigAlteration, configOperations } from './topic-requests.ts'

const GROUP_RESOURCE = 32
const DYNAMIC_GROUP_CONFIG = 8
/** A response lists about 25 configs for each group. Further requests are pipelined. */
const GROUPS_PER_REQUEST = 500

/** Kafka 4.0 added both this version and group configs. An older broker logs an error for each request about them. */
const hasGroupConfigs = (connection: Connection): boolean =>
  connection.versionFor(DescribeGroupsApi.key, { min: 6, max: 6 }) !== undefined

export async function describeGroupConfigs(
  connection: Connection,
  groupIds: readonly string[],
  signal?: AbortSignal,
): Promise<GroupConfigResults> {
  if (!hasGroupConfigs(connection)) return new Map(groupIds.map(groupId => [groupId, { kind: 'unsupported' }]))
  const requests = Array.from({ length: Math.ceil(groupIds.length / GROUPS_PER_REQUEST) }, (_, index) => {
    const names = groupIds.slice(index * GROUPS_PER_REQUEST, (index + 1) * GROUPS_PER_REQUEST)
    return describeSome(connection, names, signal)
  })
  return new Map((await Promise.all(requests)).flat())
}

async function describeSome(
  connection: Connection,
  names: readonly string[],
  signal: AbortSignal | undefined,
): Promise<[string, GroupConfigResult][]> {
  const resources = names.map(resourceName => ({ resourceType: GROUP_RESOURCE, resourceName, configurationKeys: null }))
  const { response } = await connection.send(DescribeConfigsApi, { resources }, { signal })
  const results = new Map(response.results.map(result => [result.resourceName, result]))
  return names.map(name => [name, resultOf(results.get(name))])
}

function resultOf(result: DescribeConfigsResponse['results'][number] | undefined): GroupConfigResult {
  const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, configs = [] } = result ?? {}
  if (errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED) return { kind: 'denied' }
  if (errorCode === ErrorCode.INVALID_REQUEST) return { kind: 'unsupported' }
  if (errorCode !== ErrorCode.NONE) return { kind: 'unknown', message: errorName(errorCode) }
  const own = configs.filter(({ configSource }) => configSource === DYNAMIC_GROUP_CONFIG)
  return { kind: 'configs', overrides: new Map(own.map(({ name, value }) => [name, value ?? ''])) }
}

export async function alterGroupConfigs(
  connection: Connection,
  alterations: readonly ConfigAlteration[],
): Promise<IncrementalAlterConfigsResponse['responses']> {
  const resources = alterations.map(({ name: resourceName, changes }) => ({
    resourceType: GROUP_RESOURCE,
    resourceName,
    configs: configOperations(changes),
  }))
  return (await connection.send(IncrementalAlterConfigsApi, { resources, validateOnly: false })).response.responses
}
