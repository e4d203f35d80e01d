/** Finds the parts of a link's group selection that the source does not list, so that the link syncs none of their offsets. */
import { groupFiltersOf, isSelectedFor } from '../../config/name-filters.ts'
import { nameProbes, patternText, remedyFor, widestHidden } from '../../remote/topics/name-probes.ts'
import type { SelectingLink } from './unselected-groups.ts'

/** Sentences with the cause and the grant, for each hidden name or prefix. Rejects with SourceError. */
export async function hiddenGroups({ source, configs }: Pick<SelectingLink, 'source' | 'configs'>): Promise<string[]> {
  if (!configs.must('consumer.offset.sync.enable')) return []
  const filters = groupFiltersOf(configs)
  const included = filters.filter(({ filterType }) => filterType === 'INCLUDE')
  const probes = nameProbes(included, name => isSelectedFor(filters, name, 'LOCAL_MIRROR'))
  if (probes.length === 0) return []
  const refused = await source.whileResponding(() => source.admin.hiddenGroups(probes.flatMap(({ names }) => names)))
  const hidden = widestHidden(probes, new Set(refused))
  const [user] = hidden.length > 0 ? await source.admin.ownUserNames() : []
  return hidden.map(
    ({ pattern }) =>
      `The link selects the groups ${patternText(pattern)}, but is not authorized to describe all of them. ` +
      'It cannot find or sync such a group, which could then skip records. ' +
      remedyFor({ resource: 'GROUP', ...pattern, operations: ['DESCRIBE', 'DESCRIBE_CONFIGS'] }, user),
  )
}
