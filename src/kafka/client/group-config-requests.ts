/** Reads the configs of groups, which any broker serves. */

import type { GroupConfigResult, GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import { ErrorCode, errorName } from '../protocol/errors.ts'
import { DescribeGroupsApi } from '../protocol/messages/15-describe-groups.ts'
import { type ConfigResult, describeConfigs } from './config-requests.ts'
import type { Connection } from './shared-requests.ts'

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
  const requests = Array.from({ length: Math.ceil(groupIds.length / GROUPS_PER_REQUEST) }, async (_, index) => {
    const names = groupIds.slice(index * GROUPS_PER_REQUEST, (index + 1) * GROUPS_PER_REQUEST)
    const results = await describeConfigs(connection, 'group', names, { signal })
    return names.map(name => [name, resultOf(results.get(name))] as const)
  })
  return new Map((await Promise.all(requests)).flat())
}

function resultOf(result: ConfigResult | undefined): GroupConfigResult {
  const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, configs = [] } = result ?? {}
  if (errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED) return { kind: 'denied' }
  if (errorCode === ErrorCode.INVALID_REQUEST) return { kind: 'unsupported' }
  if (errorCode !== ErrorCode.NONE) return { kind: 'unknown', message: errorName(errorCode) }
  const own = configs.filter(({ configSource }) => configSource === DYNAMIC_GROUP_CONFIG)
  return { kind: 'configs', overrides: new Map(own.map(({ name, value }) => [name, value ?? ''])) }
}
