/** Which groups the operator has decided about: a filter syncs or excludes them, or the offset sync is turned off. */
import type { LinkConfigs } from './link-configs.ts'
import { groupFiltersOf, matches, type NameFilter } from './name-filters.ts'

const ENABLE = 'consumer.offset.sync.enable'

/** An INCLUDE has no effect while the sync is off. */
const filtersInEffect = (configs: LinkConfigs): NameFilter[] =>
  groupFiltersOf(configs).filter(
    ({ filterType, topicTypes }) =>
      topicTypes.includes('LOCAL_MIRROR') && (filterType === 'EXCLUDE' || configs.must(ENABLE)),
  )

/** The default value is no decision. */
export const isSyncTurnedOff = (configs: LinkConfigs): boolean => configs.overrides.has(ENABLE) && !configs.must(ENABLE)

export const decidesEveryGroup = (configs: LinkConfigs): boolean =>
  isSyncTurnedOff(configs) ||
  filtersInEffect(configs).some(({ name, patternType }) => name === '*' && patternType === 'LITERAL')

/** Returns a predicate for the ids at the source. */
export function decidesGroup(configs: LinkConfigs): (group: string) => boolean {
  if (decidesEveryGroup(configs)) return () => true
  const filters = filtersInEffect(configs)
  return group => filters.some(filter => matches(filter, group))
}
