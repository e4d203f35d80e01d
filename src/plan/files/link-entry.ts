/** The link of a plan, as an entry of a links file. */
import { ALL_ACLS } from '../../core/filter-edits.ts'
import type { Plan } from '../plan.ts'

export function linkEntry(plan: Plan, security: ReadonlyMap<string, string>): object {
  const { request, source, applications, replicationFactor } = plan
  const configs = new Map([
    ['bootstrap.servers', source.access.bootstrapServers],
    ...security,
    ...request.selection,
    ['consumer.offset.sync.ms', '5000'],
  ])
  if (plan.syncsAcls)
    configs.set('acl.sync.enable', 'true').set('acl.sync.scope', 'SELECTION').set('acl.filters', ALL_ACLS)
  if (replicationFactor !== undefined) configs.set('mirror.replication.factor', String(replicationFactor))
  if (request.purpose === 'disaster-recovery') {
    configs.set('recovery.point.objective.ms', '300000')
    if (applications.connectOffsets.length > 0)
      configs.set('mirror.progress.topics', applications.connectOffsets.join(','))
  }
  const values = [...configs].map(([name, value]) => [name, name.endsWith('.filters') ? JSON.parse(value) : value])
  return {
    name: request.link,
    ...(source.clusterId && { clusterId: source.clusterId }),
    configs: Object.fromEntries(values),
  }
}
