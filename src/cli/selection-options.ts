/** `--topics`, `--groups`, their exclusions and `--sync-acls`, as link properties. */
import { messageOf } from '../core/errors.ts'
import { ALL_ACLS, editedFilters, type NamePattern, patternOf } from '../core/filter-edits.ts'
import { itemsOf } from '../core/properties.ts'
import { UsageError } from './usage-error.ts'

export interface SelectionOptions {
  readonly topics?: readonly string[] | undefined
  readonly excludeTopics?: readonly string[] | undefined
  readonly groups?: readonly string[] | undefined
  readonly excludeGroups?: readonly string[] | undefined
  readonly syncAcls?: boolean | undefined
}

const SYNCS = [
  {
    flag: 'topics',
    exclusions: 'excludeTopics',
    kind: 'topicFilters',
    enable: 'auto.create.mirror.topics.enable',
    filters: 'auto.create.mirror.topics.filters',
  },
  {
    flag: 'groups',
    exclusions: 'excludeGroups',
    kind: 'groupFilters',
    enable: 'consumer.offset.sync.enable',
    filters: 'consumer.offset.group.filters',
  },
] as const

export const hasSelection = ({ topics, excludeTopics, groups, excludeGroups, syncAcls }: SelectionOptions): boolean =>
  [topics, excludeTopics, groups, excludeGroups, syncAcls].some(Boolean)

/** The properties to set. `present` are those of the link, whose filters are extended. Throws UsageError. */
export function selectionConfigs(options: SelectionOptions, present: ReadonlyMap<string, string>): Map<string, string> {
  const configs = new Map<string, string>()
  for (const { flag, exclusions, kind, enable, filters } of SYNCS) {
    const include = patternsOf(flag, options[flag])
    const exclude = patternsOf(`exclude-${flag}`, options[exclusions])
    if (include.length + exclude.length === 0) continue
    const text = present.get(filters) ?? ''
    if (include.length === 0 && text.trim() === '')
      throw new UsageError(`--exclude-${flag} has no effect, because the link selects no ${flag}. Add --${flag} '*'`)
    try {
      configs.set(filters, editedFilters(text, kind, { include, exclude }))
    } catch (error) {
      const problem = error instanceof RangeError ? messageOf(error) : 'the filters are not valid'
      throw new UsageError(`--${flag}: ${problem}. Set ${filters} as a whole`)
    }
    if (include.length > 0) configs.set(enable, 'true')
  }
  if (options.syncAcls)
    configs.set('acl.sync.enable', 'true').set('acl.filters', present.get('acl.filters') || ALL_ACLS)
  return configs
}

/** A new link that selects topics syncs all of their groups, unless its options or properties choose otherwise. */
export function withDefaultGroups(options: SelectionOptions, given: ReadonlyMap<string, string>): SelectionOptions {
  const [, { enable, filters }] = SYNCS
  const hasChosen = options.groups !== undefined || given.has(enable) || given.has(filters)
  return options.topics === undefined || hasChosen ? options : { ...options, groups: ['*'] }
}

function patternsOf(flag: string, values: readonly string[] = []): NamePattern[] {
  return values.flatMap(value => {
    const names = itemsOf(value)
    if (names.length === 0) throw new UsageError(`--${flag} needs names, or '*' for all`)
    const isValid = (name: string): boolean =>
      (flag.endsWith('topics') ? /^[\w.-]*\*?$/ : /^[^*]*\*?$/).test(name) && name !== '.*'
    const invalid = names.find(name => !isValid(name))
    if (invalid !== undefined)
      throw new UsageError(`--${flag}: "${invalid}" must be a name, a prefix such as 'shop.*', or '*' for all`)
    return names.map(patternOf)
  })
}
