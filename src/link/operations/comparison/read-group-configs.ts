/** Reads the configs of synced groups at both clusters, and compares them. It changes nothing. */
import { listed } from '../../../core/listed.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { compareGroupConfigs, isOnlyDenied } from '../../comparison/compare-group-configs.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupPrefixOf } from '../../config/topic-rules.ts'
import {
  type ConfigReadParts,
  type GroupConfigsSync,
  readConfigsOfBoth,
} from '../../tasks/groups/group-configs-sync.ts'

export interface GroupConfigsQuery extends Omit<ConfigReadParts, 'groupPrefix'> {
  readonly configs: LinkConfigs
  /** The ids at the source. */
  readonly groupIds: readonly string[]
  /** For these of `groupIds`, a missing permission to read the configs is only INFO. */
  readonly optionalIds?: readonly string[]
  /** The link's sync. With it, the next round takes up a difference at once, even among thousands of groups. */
  readonly sync?: Pick<GroupConfigsSync, 'expire'> | undefined
}

/** Never rejects: what cannot be read is reported as unknown. Groups with the same finding share it. */
export async function readGroupConfigs({
  configs,
  groupIds,
  optionalIds = [],
  sync,
  ...parts
}: GroupConfigsQuery): Promise<Finding[]> {
  const groupPrefix = groupPrefixOf(configs)
  const optional = new Set(optionalIds.map(groupId => groupPrefix + groupId))
  const ofBoth = await readConfigsOfBoth({ ...parts, groupPrefix }, groupIds)
  const findings = ofBoth.flatMap((each): Finding[] => {
    const found = compareGroupConfigs(each)
    return optional.has(each.group) && isOnlyDenied(each) ? found.map(one => ({ ...one, status: 'INFO' })) : found
  })
  for (const { status, subject } of findings) if (status === 'FAILED') sync?.expire(subject)
  return [...Map.groupBy(findings, ({ status, message }) => `${status} ${message}`)].flatMap(([, same]) =>
    same.slice(0, 1).map(first => ({ ...first, subject: listed(same.map(({ subject }) => subject).sort()) })),
  )
}
