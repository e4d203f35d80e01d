/** Finds and removes the topics, links and groups of canaries. A drill keeps no state, so their names identify them. */
import type { AdminClient } from '../../../admin/admin-client.ts'
import { pause } from '../../../admin/pause.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { CANARY_PREFIX } from '../../../core/vocabulary/canary-names.ts'
import { checkRemoval } from '../../../core/vocabulary/evidence.ts'
import { counted } from '../../words.ts'
import { type DrillFinding, found, type Outcome } from './drill-report.ts'

/** In the order of removal: a link cannot be deleted while it has a running mirror, and it writes its groups. */
const KINDS = ['topic', 'link', 'group'] as const
type Kind = (typeof KINDS)[number]
export type Selector = (kind: Kind, name: string) => boolean

const RESOURCES = {
  topic: { path: '/topics', field: 'topic_name' },
  link: { path: '/links', field: 'link_name' },
  group: { path: '/consumer-groups', field: 'consumer_group_id' },
} as const

/** The name of a canary's link. Its topic and groups have that name and a dot as their prefix. */
const CANARY_NAMES = { reason: 'reserved_name', pattern: new RegExp(`^${CANARY_PREFIX}[0-9a-f]{12}(\\.|$)`) } as const
const REMOVAL_MS = 30_000
const RETRY_MS = 300

const GROUP_REMEDY =
  'Kafka removes an empty group by itself within offsets.retention.check.interval.ms (10 minutes). In client mode, ' +
  `grant the nodes DELETE on the groups with the prefix ${CANARY_PREFIX} to remove them at once.`

export async function canaryNames({ rest }: AdminClient, kind: Kind): Promise<string[]> {
  const { path, field } = RESOURCES[kind]
  const { data } = await rest.get<{ data: Record<typeof field, string>[] }>(path)
  return data.map(resource => resource[field]).filter(name => CANARY_NAMES.pattern.test(name))
}

/** Each with its kind, as in "link NAME". */
export async function findLeftovers(admin: AdminClient): Promise<string[]> {
  const ofKind = async (kind: Kind) => (await canaryNames(admin, kind)).map(name => `${kind} ${name}`)
  return (await Promise.all(KINDS.map(ofKind))).flat()
}

async function remove(admin: AdminClient, kind: Kind, name: string): Promise<void> {
  if (kind !== 'link') checkRemoval(kind, [name], CANARY_NAMES)
  try {
    if (kind === 'topic') await admin.deleteTopic(name, { accept: ['LAST_COPY'] })
    else await admin.rest.delete(`${RESOURCES[kind].path}/${encodeURIComponent(name)}`)
  } catch (error) {
    if (!(error instanceof RestFailure && error.status === 404)) throw error
  }
}

/** Resolves to their number once the node no longer lists them. */
async function removeAll(admin: AdminClient, kind: Kind, isSelected: Selector): Promise<number> {
  const deadlineMs = performance.now() + REMOVAL_MS
  const seen = new Set<string>()
  for (;;) {
    let cause: unknown = new Error('the node still lists it')
    try {
      const names = (await canaryNames(admin, kind)).filter(name => isSelected(kind, name))
      if (names.length === 0) return seen.size
      for (const name of names) {
        await remove(admin, kind, name)
        seen.add(name)
      }
    } catch (error) {
      // The deletion of a link is refused until the link has noticed that its topic is gone.
      if (kind !== 'link' && isRefusal(error)) throw error
      cause = error
    }
    if (performance.now() > deadlineMs) throw cause
    await pause(RETRY_MS, undefined)
  }
}

/** True if the node has certainly not carried the request out. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof RestFailure && error.status < 500 && error.status !== 408

/** Removes what `isSelected` selects, and names the leftovers that remain. It never rejects. */
export async function cleanUp(admin: AdminClient, isSelected: Selector | undefined): Promise<Outcome> {
  const removed: string[] = []
  const findings: DrillFinding[] = []
  for (const kind of KINDS) {
    try {
      if (isSelected) removed.push(counted(await removeAll(admin, kind, isSelected), kind))
    } catch (error) {
      const text = `A canary's ${kind} could not be removed: ${messageOf(error).replace(/\.?$/, '.')}`
      findings.push(kind === 'group' ? found('WARNING', `${text} ${GROUP_REMEDY}`) : found('FAILED', text))
      break
    }
  }
  try {
    const left = await findLeftovers(admin)
    const remedy = 'Unless another drill is running, add --clean-up to remove them.'
    if (left.length > 0) findings.push(found('WARNING', `Canaries have left these behind: ${listed(left)}. ${remedy}`))
  } catch (error) {
    findings.push(found('NOT_TESTED', `Whether a canary has left anything behind is unknown: ${messageOf(error)}`))
  }
  return { summary: removed.length > 0 ? `Removed ${removed.join(', ')}` : 'Nothing was removed', findings }
}
