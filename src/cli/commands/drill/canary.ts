/** The canary of a drill: a second link clones one topic and its groups under a prefix, and fails the clone over. */
import type { AdminClient } from '../../../admin/admin-client.ts'
import { pollUntil } from '../../../admin/poll-until.ts'
import { linkPath } from '../../../admin/resource-paths.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import { counted } from '../../words.ts'
import { rowFindings } from './drill-checks.ts'
import { type CanaryTimes, found, type Outcome, unknown } from './drill-report.ts'
import { canaryNames, findLeftovers, isRefusal, type Selector } from './leftovers.ts'

interface CanaryRequest {
  readonly admin: AdminClient
  readonly timeoutMs: number
  readonly signal: AbortSignal
  readonly progress: (step: string) => void
}

const GROUP_FILTERS = 'consumer.offset.group.filters'
/** The properties of the original link that shape a mirror or its failover. A set needs more than the one topic. */
const COPIED =
  /^(consumer\.offset\.|topic\.config\.sync\.|mirror\.(replication\.factor|start\.offset\.spec|keep\.retention|failover\.|max\.bytes))/
const COPYING = ['NOT_CAUGHT_UP', 'LAGGING', 'VISIBLE_FILLERS']
const POLL_MS = 500
/** How long the failover's request is repeated while the link coordinator changes. */
const RETRY_MS = 20_000

export class Canary {
  readonly #request: CanaryRequest
  /** Of its link. */
  readonly #name: string
  /** The link and the topic, unless the node has refused to create them. A lost response may hide a creation. */
  readonly #created = new Set<string>()
  times: CanaryTimes | null = null

  constructor(request: CanaryRequest, name: string) {
    this.#request = request
    this.#name = name
  }

  /** No group had the prefix before the link was created, and no other link can have that prefix. */
  readonly owns: Selector = (kind, name) =>
    kind === 'group'
      ? this.#created.has(`link ${this.#name}`) && name.startsWith(`${this.#name}.`)
      : this.#created.has(`${kind} ${name}`)

  /** Never rejects. The caller removes what it `owns`, whatever the outcome. */
  async run(link: LinkData, mirror: MirrorData): Promise<Outcome> {
    const { timeoutMs, signal: interrupt, progress } = this.#request
    const signal = AbortSignal.any([interrupt, AbortSignal.timeout(timeoutMs)])
    const causeOf = (error: unknown): string => {
      if (interrupt.aborted) return 'The drill was interrupted.'
      return signal.aborted ? `The canary did not end within ${durationText(timeoutMs)} (--timeout).` : messageOf(error)
    }
    const startMs = performance.now()
    let groups: string[]
    try {
      progress(`Cloning ${mirror.source_topic_name}`)
      groups = await this.#clone(link, mirror, signal)
    } catch (error) {
      return unknown('The clone was not completed', causeOf(error))
    }
    try {
      progress('Failing the clone over')
      return await this.#failOver(link, mirror, { groups, copyMs: performance.now() - startMs, signal })
    } catch (error) {
      return {
        summary: 'The failover of the clone did not complete',
        findings: [found(signal.aborted ? 'UNKNOWN' : 'FAILED', causeOf(error))],
      }
    }
  }

  async #create(resource: string, signal: AbortSignal, request: () => Promise<unknown>): Promise<void> {
    signal.throwIfAborted()
    this.#created.add(resource)
    await request().catch(error => {
      if (isRefusal(error)) this.#created.delete(resource)
      throw error
    })
  }

  /** Resolves to the source groups whose offsets the original link has synced for this topic. */
  async #clone(link: LinkData, mirror: MirrorData, signal: AbortSignal): Promise<string[]> {
    const { admin } = this.#request
    const name = this.#name
    const clone = `${name}.${mirror.source_topic_name}`
    const taken = (await findLeftovers(admin)).filter(leftover => leftover.includes(` ${name}`))
    if (taken.length > 0) throw new Error(`The canary's name is taken: ${listed(taken)}.`)
    const copied = (await admin.describeLinkConfigs(link.link_name)).flatMap(({ name: key, value, is_default }) =>
      is_default || !value || !COPIED.test(key) ? [] : [[key, key === GROUP_FILTERS ? localFilters(value) : value]],
    )
    const options = {
      connectionFrom: link.link_name,
      sourceClusterId: link.source_cluster_id ?? link.remote_cluster_id ?? undefined,
      configs: {
        ...Object.fromEntries(copied),
        'cluster.link.prefix': `${name}.`,
        'consumer.group.prefix.enable': 'true',
      },
    }
    await this.#create(`link ${name}`, signal, () => admin.createLink(name, options))
    await this.#create(`topic ${clone}`, signal, () => admin.createMirror(name, mirror.source_topic_name))
    const polling = { signal, pollIntervalMs: POLL_MS }
    await pollUntil(() => admin.describeMirror(name, clone), hasCaughtUp, polling)
    // The original link has a recovery point at its failover, so the clone gets one without waiting for its next sync.
    const hasPoint = async (): Promise<boolean> => {
      const { recovery_point: point } = await admin.describeLink(name)
      if (point?.time_ms !== null) return true
      await admin.rest.post(`${linkPath(name)}/tasks/ConsumerOffsetSync:run`)
      return false
    }
    await pollUntil(hasPoint, Boolean, polling)
    const synced = (await admin.listGroups(link.link_name)).filter(
      ({ topic_name: topic, topic_type: type, state }) =>
        topic === mirror.mirror_topic_name && type === 'LOCAL_MIRROR' && state === 'SYNCED',
    )
    return [...new Set(synced.map(({ source_group_id: group }) => group))]
  }

  async #failOver(
    link: LinkData,
    { source_topic_name: topic, mirror_topic_name: original }: MirrorData,
    { groups, copyMs, signal }: { readonly groups: string[]; readonly copyMs: number; readonly signal: AbortSignal },
  ): Promise<Outcome> {
    const { admin, timeoutMs } = this.#request
    const name = this.#name
    const clone = `${name}.${topic}`
    signal.throwIfAborted()
    const startMs = performance.now()
    // No application moves to the clone, and the drill reports such a group for the original link.
    const options = { retryTimeoutMs: RETRY_MS, accept: ['GROUPS_NOT_SELECTED', 'GROUP_SKIPS_RECORDS'] }
    const [row] = await admin.alterMirrors(name, 'failover', [clone], options)
    if (!row || row.error_code) throw new Error(`The failover was refused: ${row?.error_message}`)
    const [stopped] = await admin.waitForMirrors(name, 'failover', [clone], { timeoutMs, signal, pollIntervalMs: 50 })
    if (!stopped) throw new Error('The clone was deleted during its failover.')
    const failoverMs = performance.now() - startMs
    this.times = { topic, copy_ms: Math.round(copyMs), failover_ms: Math.round(failoverMs) }
    const present = (await canaryNames(admin, 'group')).filter(group => this.owns('group', group))
    const missing = groups.filter(group => !present.includes(`${name}.${group}`))
    const isInSet = link.consistency_sets?.some(({ topics }) => topics.includes(original))
    return {
      summary: `A clone of ${topic} failed over in ${durationText(failoverMs)}, with ${counted(present.length, 'group')}`,
      findings: [
        ...rowFindings(row)
          .filter(({ code }) => !(isInSet && code === 'SPLIT_TRANSACTIONS'))
          .map(finding => ({ ...finding, topics: [] })),
        ...(missing.length > 0
          ? [found('FAILED', `These groups have no offsets in the clone: ${listed(missing)}.`)]
          : []),
      ],
      notTested: [
        'The canary had one topic, and no ACLs, schemas or group configs. More topics can take longer.',
        ...(isInSet ? ['The canary had no consistency set, so it did not end at a cut.'] : []),
      ],
    }
  }
}

function hasCaughtUp({ mirror_status: status, health, health_reasons: reasons, reason }: MirrorData): boolean {
  if (status === 'FAILED' || status === 'LINK_FAILED') throw new Error(`The clone has failed: ${reason}`)
  return (health === 'HEALTHY' || health === 'DEGRADED') && !reasons.some(({ code }) => COPYING.includes(code))
}

/** A one-way link refuses the filters with which a bidirectional link selects the groups of its peer's mirrors. */
function localFilters(text: string): string {
  const { groupFilters }: { groupFilters: { topicTypes?: string[] }[] } = JSON.parse(text)
  const local = groupFilters.filter(({ topicTypes }) => topicTypes?.some(type => /^local/i.test(type)) !== false)
  return JSON.stringify({ groupFilters: local.map(({ topicTypes: _, ...filter }) => filter) })
}
