/** A group that the link may list but not describe does not pass for one that reads no mirror. */
import { match } from 'node:assert/strict'
import { test } from 'node:test'
import { LinkConfigs } from '../../config/link-configs.ts'
import { unselectedGroups } from './unmatched-groups.ts'

test('an unreadable group is a warning until a filter excludes it', () => {
  const groupFilters = [{ name: 'other', patternType: 'LITERAL', filterType: 'EXCLUDE' }]
  const configs = new LinkConfigs(new Map([['consumer.offset.group.filters', JSON.stringify({ groupFilters })]]))
  const found = unselectedGroups(configs, { groups: [], unread: ['nightly', 'other'] })
  match(found.map(({ status, message }) => `${status} ${message}`).join(), /^WARNING .* is unknown: nightly\. Grant/)
})
