/** The properties of the two halves that a plan for disaster recovery writes, with short periods. */
import { ALL_ACLS } from '../../core/filter-edits.ts'

type Properties = Readonly<Record<string, string>>

export const selecting = (prefix: string): Properties => ({
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': JSON.stringify({
    topicFilters: [{ name: prefix, patternType: 'PREFIXED', filterType: 'INCLUDE' }],
  }),
})

export const PRIMARY_HALF: Properties = {
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'SELECTION',
  'acl.filters': ALL_ACLS,
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '2000',
  'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
}

export const STANDBY_HALF: Properties = { ...PRIMARY_HALF, ...selecting('shop.') }
