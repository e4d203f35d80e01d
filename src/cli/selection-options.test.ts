/** The selection flags of `link create` and `link update`. */
import { deepStrictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { isSelected, parseNameFilters } from '../link/config/name-filters.ts'
import { type SelectionOptions, selectionConfigs, withDefaultGroups } from './selection-options.ts'

const FILTERS = 'auto.create.mirror.topics.filters'

/** Applies the options one after the other, as `link create` and then `link update` do. */
function after(...steps: SelectionOptions[]) {
  const configs = new Map<string, string>()
  for (const step of steps) for (const [name, value] of selectionConfigs(step, configs)) configs.set(name, value)
  const filters = parseNameFilters(configs.get(FILTERS) ?? '', 'topicFilters')
  return { configs, selected: ['shop.eu', 'shop.tmp', 'shopping', 'clicks'].filter(name => isSelected(filters, name)) }
}

test('names and prefixes select topics, and turn automatic creation on', () => {
  const { configs, selected } = after({ topics: ['shop.*, clicks'], excludeTopics: ['shop.tmp'] })
  deepStrictEqual(selected, ['shop.eu', 'clicks'])
  deepStrictEqual([...configs.keys()], [FILTERS, 'auto.create.mirror.topics.enable'])
})

test('an update adds to the filters, and a name that is included again loses its exclusion', () => {
  const steps = [{ topics: ['*'] }, { excludeTopics: ['clicks'] }, { excludeTopics: ['shop.*'] }]
  deepStrictEqual(after(...steps).selected, ['shopping'])
  deepStrictEqual(after(...steps, { topics: ['clicks'] }).selected, ['shopping', 'clicks'])
  throws(() => after(...steps, { topics: ['shop.eu'] }), /"shop\.eu" stays excluded by the filter on "shop\."/)
})

test('groups and ACLs turn their syncs on', () => {
  const { configs } = after({ groups: ['*'], syncAcls: true })
  deepStrictEqual([configs.get('consumer.offset.sync.enable'), configs.get('acl.sync.enable')], ['true', 'true'])
})

test('a new link with topics syncs all groups, unless its options or properties choose', () => {
  const groupsOf = (options: SelectionOptions, given: Record<string, string> = {}) =>
    withDefaultGroups(options, new Map(Object.entries(given))).groups
  const topics = ['orders']
  deepStrictEqual([groupsOf({ topics }), groupsOf({ topics, excludeGroups: ['audit'] })], [['*'], ['*']])
  deepStrictEqual([groupsOf({ topics, groups: ['billing'] }), groupsOf({})], [['billing'], undefined])
  deepStrictEqual(groupsOf({ topics }, { 'consumer.offset.sync.enable': 'false' }), undefined)
})

test('a regular expression, an empty list and an exclusion from nothing are refused', () => {
  for (const text of ['.*', 'shop.*.eu', 'a|b']) throws(() => after({ topics: [text] }), /must be a name, a prefix/)
  throws(() => after({ groups: [' ,'] }), /--groups needs names/)
  throws(() => after({ excludeGroups: ['audit'] }), /the link selects no groups/)
})
