/** The link of a plan, as an entry of a links file. */
import { ALL_ACLS } from '../../../core/filter-edits.ts'
import { DECLINED_KEY, SETS_KEY } from '../../../link/config/consistency-configs.ts'
import { proposeSets } from '../consistency-sets.ts'
import type { PlanDraft } from '../plan.ts'
import { SITE_PRINCIPALS, sitePrincipals } from '../site-principals.ts'
import type { Side } from './grant-script.ts'

const GROUP_FILTERS = 'consumer.offset.group.filters'
const TOPIC_FILTERS = 'auto.create.mirror.topics.filters'

/** `half` names the cluster of the first direction that has this half of a bidirectional link. */
export function linkEntry(plan: PlanDraft, security: ReadonlyMap<string, string>, half?: Side): object {
  const { request, source, applications } = plan
  const configs = new Map([
    ['bootstrap.servers', source.access.bootstrapServers],
    ...security,
    // The source applies the other half's selection while it is the standby. Its own would copy the standby's topics.
    ...[...request.selection].filter(([name]) => half !== 'source' || !name.startsWith('auto.create.')),
    ['consumer.offset.sync.ms', '5000'],
  ])
  const filters = configs.get(TOPIC_FILTERS)
  if (filters && source.connectStatus?.length) {
    const excluded = source.connectStatus.map(name => ({ name, patternType: 'LITERAL', filterType: 'EXCLUDE' }))
    configs.set(TOPIC_FILTERS, JSON.stringify({ topicFilters: [...JSON.parse(filters).topicFilters, ...excluded] }))
  }
  if (source.addedGroups?.length) configs.set(GROUP_FILTERS, source.configs.must(GROUP_FILTERS))
  if (half) configs.set('link.mode', 'BIDIRECTIONAL')
  if (plan.syncsAcls)
    configs.set('acl.sync.enable', 'true').set('acl.sync.scope', 'SELECTION').set('acl.filters', ALL_ACLS)
  const { paired } = sitePrincipals(plan)
  if (paired.length > 0) configs.set(SITE_PRINCIPALS, paired.map(name => name.replaceAll(',', '%2C')).join(','))
  if (request.purpose === 'disaster-recovery') {
    configs.set('recovery.point.objective.ms', '300000')
    if (applications.connectOffsets.length > 0)
      configs.set('mirror.progress.topics', applications.connectOffsets.join(','))
  }
  const { sets } = proposeSets(plan)
  if (sets.length > 0) configs.set(SETS_KEY, JSON.stringify({ sets }))
  // A cutover moves a transactional application exactly once without a set.
  const hasTransactions = source.selected.some(({ isTransactional }) => isTransactional)
  if (request.purpose === 'migration' && plan.choice.mode !== 'client' && hasTransactions)
    configs.set(DECLINED_KEY, '*')
  const isJson = (name: string): boolean => name.endsWith('.filters') || name === SETS_KEY
  const values = [...configs].map(([name, value]) => [name, isJson(name) ? JSON.parse(value) : value])
  return {
    name: request.link,
    ...(source.clusterId && { clusterId: source.clusterId }),
    configs: Object.fromEntries(values),
  }
}
