/** Reads and changes the configs of groups, which any broker serves. */

import type { GroupConfigResult, GroupConfigResults } from '../core/group-config-result.ts'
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
/** A response lists about 25 configs for each group. */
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
  const found = new Map<string, GroupConfigResult>()
  for (let from = 0; from < groupIds.length; from += GROUPS_PER_REQUEST) {
    const names = groupIds.slice(from, from + GROUPS_PER_REQUEST)
    const resources = names.map(resourceName => ({
      resourceType: GROUP_RESOURCE,
      resourceName,
      configurationKeys: null,
    }))
    const { response } = await connection.send(DescribeConfigsApi, { resources }, { signal })
    const results = new Map(response.results.map(result => [result.resourceName, result]))
    for (const name of names) found.set(name, resultOf(results.get(name)))
  }
  return found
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
