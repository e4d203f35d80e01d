/** Compares declared links with the cluster, and has the node validate every change. Changes nothing. */
import {
  type AdminClient,
  type Configs,
  type ConfigUpdates,
  type CreateLinkOptions,
  linkBody,
  mirrorBody,
} from '../../../admin/admin-client.ts'
import { linkPath, topicPath } from '../../../admin/resource-paths.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { forEachBounded } from '../../../core/async/bounded-work.ts'
import { byteText } from '../../../core/byte-text.ts'
import { listed } from '../../../core/listed.ts'
import { withOrigins } from '../../../core/property-origins.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { RETENTION_KEYS } from '../../../core/vocabulary/retention-limits.ts'
import type { TopicConfigDataList } from '../../../rest/schemas/configs.ts'
import type { CheckedDefinitionData, LinkDefinitionData } from '../../../rest/schemas/link-definition.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { AlterRow, MirrorData } from '../../../rest/schemas/mirrors.ts'
import { outcomeText, setOutcomes, withoutSetWarnings } from '../../../rest/text/consistency-text.ts'
import { isRefused } from '../mirror/alter-rows.ts'
import { type Declaration, type DeclaredLink, type DeclaredMirror, duplicates } from './links-file.ts'

/** In the order in which they run. A promote may take long, so it must not delay a failover. */
export const STATE_ACTIONS = ['failover', 'pause', 'resume', 'promote'] as const
export type StateAction = (typeof STATE_ACTIONS)[number]

/** Enough for the node to batch its work, and below the usual limits on open files. */
export const CONCURRENT_REQUESTS = 200

/** Null means that the config is not set. */
export interface ConfigChange {
  readonly name: string
  readonly from: string | null
  readonly to: string | null
}

export interface LinkChange {
  readonly action: 'create' | 'update' | 'delete'
  readonly configs: readonly ConfigChange[]
}

export interface MirrorChange {
  readonly action: LinkChange['action'] | StateAction
  /** The name in this cluster. */
  readonly topic: string
  readonly declared: DeclaredMirror
  readonly configs: readonly ConfigChange[]
}

export interface LinkPlan {
  readonly declared: DeclaredLink
  /** The losses that the command accepts for a promote, a failover and the deletion of the link. */
  readonly acceptance: Acceptance
  /** The declared properties in the node's canonical form. */
  configs: Configs
  /** The properties before the apply; empty for a new link. */
  readonly current: Configs
  link?: LinkChange
  /** The link that has this link's prefix, and that must be deleted first. */
  predecessor?: string
  readonly mirrors: MirrorChange[]
  /** Each one prevents the whole apply. */
  readonly problems: string[]
  /** Failed mirrors and links, and mirrors that cannot be auto-created. They need an operator, but do not prevent other changes. */
  readonly failures: string[]
  readonly warnings: string[]
  /** How the failover would end its consistency sets, or after the apply how it has ended them. */
  setOutcomes?: readonly string[]
  /** The node's previews of the new mirrors. */
  previews?: Pick<CheckedDefinitionData, 'mirror_previews' | 'mirror_preview_codes'>
  /** The codes of the warnings about the link's properties and its new mirrors, by their text in `warnings`. */
  readonly codes: Map<string, string>
}

/** A declared link as it is before the apply. */
interface Existing {
  readonly link: LinkData
  readonly definition: LinkDefinitionData
  /** By source topic. */
  readonly mirrors: ReadonlyMap<string, MirrorData>
}

/** The node validates each change against the present state. This is what other entries will have changed by then. */
interface Planning {
  readonly admin: AdminClient
  readonly declaredLinks: ReadonlySet<string>
  /** Names in this cluster. */
  readonly deletedTopics: ReadonlySet<string>
  /** The names of links that are deleted, by their prefix. */
  readonly freedPrefixes: ReadonlyMap<string, string>
}

export const AUTO_CREATE = 'auto.create.mirror.topics.enable'
export const PAUSED = 'cluster.link.paused'
const PREFIX = 'cluster.link.prefix'

type Step = MirrorChange['action'] | 'none'

/** The step from a mirror's status to its declared state. Pairs that are missing are refused. */
const STEPS: Readonly<Record<string, Partial<Record<DeclaredMirror['state'], Step>>>> = {
  MISSING: { active: 'create', paused: 'create', deleted: 'none' },
  ACTIVE: { active: 'none', paused: 'pause', promoted: 'promote', 'failed-over': 'failover', deleted: 'delete' },
  PAUSED: { active: 'resume', paused: 'none', promoted: 'promote', 'failed-over': 'failover', deleted: 'delete' },
  FAILED: { active: 'none', paused: 'none', 'failed-over': 'failover', deleted: 'delete' },
  PENDING_STOPPED: { promoted: 'promote', 'failed-over': 'failover' },
  STOPPED: { promoted: 'none', 'failed-over': 'none' },
}

/** An active mirror shows its link's problem as its status. */
const stateOf = (mirror: MirrorData | undefined): string =>
  mirror?.mirror_status.replace(/^(LINK_.*|SOURCE_UNAVAILABLE)$/, 'ACTIVE') ?? 'MISSING'

export const isDeletable = (mirror: MirrorData): boolean => STEPS[stateOf(mirror)]?.deleted === 'delete'

const keepsMirroring = ({ state }: DeclaredMirror): boolean => state === 'active' || state === 'paused'

export async function planLinks(
  admin: AdminClient,
  links: readonly DeclaredLink[],
  { accept }: Acceptance,
): Promise<{ plans: LinkPlan[]; problems: string[] }> {
  const existing = await readExisting(admin, links)
  const planning = planningOf(admin, links, existing)
  const plans: LinkPlan[] = []
  for (const declared of links) {
    const present = existing.get(declared.name)
    const current = present?.definition.configs ?? {}
    const plan: LinkPlan = {
      declared,
      acceptance: { accept },
      configs: {},
      current,
      mirrors: [],
      problems: [],
      failures: [],
      warnings: [],
      codes: new Map(),
    }
    await collecting(plan.problems, declared, () => planLink(planning, plan, present))
    plans.push(plan)
  }
  const claims = plans.flatMap(plan => [
    ...(prefixOf(plan) ? [{ origin: plan.declared.origin, what: `prefix "${prefixOf(plan)}"` }] : []),
    ...changesOf(plan, 'create').map(({ declared, topic }) => ({ origin: declared.origin, what: `topic "${topic}"` })),
  ])
  return { plans, problems: [...plans.flatMap(plan => plan.problems), ...duplicates(claims, ({ what }) => what)] }
}

async function readExisting(admin: AdminClient, links: readonly DeclaredLink[]): Promise<Map<string, Existing>> {
  const existing = new Map<string, Existing>()
  for (const link of await admin.listLinks()) {
    const name = link.link_name
    if (!links.some(declared => declared.name === name)) continue
    const [definition, mirrors] = await Promise.all([describeDefinition(admin, name), admin.listMirrors(name)])
    existing.set(name, { link, definition, mirrors: new Map(mirrors.map(one => [one.source_topic_name, one])) })
  }
  return existing
}

function planningOf(
  admin: AdminClient,
  links: readonly DeclaredLink[],
  existing: ReadonlyMap<string, Existing>,
): Planning {
  const deletedTopics = new Set<string>()
  const freedPrefixes = new Map<string, string>()
  for (const { name, state, mirrors } of links) {
    const present = existing.get(name)
    const prefix = present?.definition.configs[PREFIX]
    if (state === 'deleted' && prefix) freedPrefixes.set(prefix, name)
    for (const declared of mirrors) {
      const mirror = present?.mirrors.get(declared.topic)
      if (mirror && declared.state === 'deleted') deletedTopics.add(mirror.mirror_topic_name)
    }
  }
  return { admin, declaredLinks: new Set(links.map(({ name }) => name)), deletedTopics, freedPrefixes }
}

async function planLink(planning: Planning, plan: LinkPlan, existing: Existing | undefined): Promise<void> {
  const { name, state, origin, clusterId, mirrors: declared } = plan.declared
  if (state === 'deleted' && !existing) return
  const actualId = existing && otherClusterOf(existing.link)
  if (clusterId !== undefined && actualId !== undefined && clusterId !== actualId)
    plan.problems.push(`${origin}: link "${name}" connects to cluster ${actualId}, and its clusterId cannot change`)
  const mirrors = existing?.mirrors ?? new Map<string, MirrorData>()
  const named = new Set(declared.map(({ topic }) => topic))
  const unlisted = [...mirrors.keys()].filter(topic => !named.has(topic) && stateOf(mirrors.get(topic)) !== 'STOPPED')
  if (state === 'deleted') {
    plan.link = { action: 'delete', configs: [] }
    for (const topic of [...unlisted, ...declared.filter(keepsMirroring).map(mirror => mirror.topic)])
      plan.problems.push(`${origin}: to delete the link, declare "${topic}" as promoted, failed-over or deleted`)
  } else {
    await checkDefinition(planning, plan, mirrors)
    await planLinkConfigs(planning, plan, existing?.link)
    if (unlisted.length > 0 && plan.configs[AUTO_CREATE] !== 'true')
      plan.warnings.push(`Mirrors of link "${name}" that are not declared stay unchanged: ${unlisted.join(', ')}`)
  }
  await forEachBounded(declared, CONCURRENT_REQUESTS, mirror =>
    collecting(plan.problems, mirror, () => planMirror(planning, plan, mirror, existing)),
  )
  plan.mirrors.sort((a, b) => a.topic.localeCompare(b.topic, 'en'))
  for (const action of STATE_ACTIONS) {
    const changes = changesOf(plan, action).filter(change => mirrors.has(change.declared.topic))
    await validateAction(planning.admin, plan, { action, link: existing?.link }, changes)
  }
}

async function checkDefinition(
  { admin, deletedTopics }: Planning,
  plan: LinkPlan,
  mirrors: ReadonlyMap<string, MirrorData>,
): Promise<void> {
  const { name, configs, mirrors: declared } = plan.declared
  const added = declared.filter(mirror => keepsMirroring(mirror) && !mirrors.has(mirror.topic))
  const retained = declared.filter(keepsMirroring).flatMap(({ topic, configs: own }) => {
    const mirror = mirrors.get(topic)
    return mirror?.retention && RETENTION_KEYS.some(key => key in own)
      ? { mirror_topic_name: mirror.mirror_topic_name, configs: own }
      : []
  })
  const body = {
    mirror_configs: retained,
    ...linkBody({ configs }),
    new_mirrors: added.map(mirror => mirrorBody(mirror.topic, mirror)),
    deleted_topics: [...deletedTopics],
  }
  const checked = await admin.rest.post<CheckedDefinitionData>(`${linkPath(name)}/definition:check`, { body })
  plan.configs = checked.configs
  plan.problems.push(...added.flatMap((mirror, index) => located(mirror, checked.mirror_errors[index] ?? '')))
  plan.previews = checked
  const { conflicting_topics: conflicts } = checked
  if (conflicts === null)
    plan.warnings.push(`The source of link "${name}" could not be listed, so some topics may lack a mirror.`)
  else if (conflicts.length > 0)
    plan.failures.push(
      `Link "${name}" cannot mirror ${listed(conflicts)}, because this cluster has topics of these names. ` +
        'Delete them here, exclude them in auto.create.mirror.topics.filters, or give the link a prefix.',
    )
  const recreated = new Set(checked.recreated_topics)
  for (const mirror of declared.filter(one => one.state === 'deleted' && recreated.has(prefixOf(plan) + one.topic)))
    plan.problems.push(recreation(mirror, name, prefixOf(plan) + mirror.topic))
  for (const mirror of declared.filter(one => keepsMirroring(one) && mirrors.has(one.topic)))
    for (const key of checked.synced_topic_configs.filter(synced => synced in mirror.configs))
      plan.problems.push(...located(mirror, `the link syncs "${key}" from the source, so it cannot be set here`))
}

async function planLinkConfigs(
  { admin, freedPrefixes }: Planning,
  plan: LinkPlan,
  existing: LinkData | undefined,
): Promise<void> {
  const { name } = plan.declared
  const configs = difference(plan.current, plan.configs)
  if (existing && configs.length === 0) {
    const list = existing.link_state === 'FAILED' ? plan.failures : plan.warnings
    if (existing.link_error_message)
      list.push(`Link "${name}" is ${existing.link_state}: ${existing.link_error_message}`)
    return
  }
  plan.link = { action: existing ? 'update' : 'create', configs }
  const predecessor = freedPrefixes.get(prefixOf(plan))
  if (!existing && predecessor !== undefined) plan.predecessor = predecessor
  const { warnings, warning_codes: codes } = existing
    ? await admin.alterLinkConfigs(name, updatesOf(configs), { validateOnly: true })
    : await admin.createLink(name, { ...creationOf(plan), configs: withFreePrefix(plan), validateOnly: true })
  for (const [index, warning] of warnings.entries())
    for (const text of located(plan.declared, warning)) noteWarning(plan, text, codes[index])
}

export function noteWarning(plan: LinkPlan, text: string, code = ''): void {
  plan.warnings.push(text)
  plan.codes.set(text, code)
}

/** The node would refuse the prefix while the predecessor has it. */
function withFreePrefix(plan: LinkPlan): Configs {
  if (plan.predecessor === undefined) return plan.declared.configs
  return { ...plan.configs, [PREFIX]: `${prefixOf(plan).slice(0, 80)}-replacement` }
}

async function planMirror(
  planning: Planning,
  plan: LinkPlan,
  declared: DeclaredMirror,
  existing: Existing | undefined,
): Promise<void> {
  const mirror = existing?.mirrors.get(declared.topic)
  const topic = mirror?.mirror_topic_name ?? prefixOf(plan) + declared.topic
  const add = (action: Step, configs: ConfigChange[] = []): void => {
    if (action !== 'none') plan.mirrors.push({ action, topic, declared, configs })
  }
  const step = STEPS[stateOf(mirror)]?.[declared.state]
  if (step === undefined) {
    const fact = mirror ? `is ${mirror.mirror_status}` : 'does not exist'
    plan.problems.push(
      `${declared.origin}: mirror "${topic}" ${fact} and cannot become ${declared.state}; change or remove the entry`,
    )
    return
  }
  if (step === 'create') {
    add('create', difference({}, declared.configs))
    return add(declared.state === 'paused' ? 'pause' : 'none')
  }
  if (step === 'delete') await validateDeletion(planning, plan, declared, topic)
  if (keepsMirroring(declared)) {
    if (mirror?.mirror_status === 'FAILED') plan.failures.push(`Mirror "${topic}" is FAILED: ${mirror.reason}`)
    if (mirror?.mirror_status === 'ACTIVE' && mirror.reason) plan.warnings.push(`Mirror "${topic}": ${mirror.reason}`)
    const configs = await topicConfigChanges(planning.admin, { mirror_topic_name: topic, ...mirror }, declared.configs)
    // The node refuses a synced config until the link's update has ended its sync.
    const settable = configs.filter(({ name }) => !existing?.definition.synced_topic_configs.includes(name))
    if (settable.length > 0) await planning.admin.alterTopicConfigs(topic, updatesOf(settable), { validateOnly: true })
    add(configs.length > 0 ? 'update' : 'none', configs)
  }
  add(step)
}

async function topicConfigChanges(
  admin: AdminClient,
  mirror: ConfiguredMirror,
  wanted: Configs,
): Promise<ConfigChange[]> {
  if (Object.keys(wanted).length === 0) return []
  // The node may describe 0.50 as 0.5, and TRUE as true.
  const canonical = (text: string | null): string | undefined =>
    text
      ?.toLowerCase()
      .replace(/\s*,\s*/g, ',')
      .replace(/^\d*\.\d*$/, decimal => String(Number(decimal)))
  return difference(await topicOverrides(admin, mirror), wanted).filter(
    ({ from, to }) => to !== null && canonical(from) !== canonical(to),
  )
}

/** `--allow-delete` deletes a mirror with its records, whether or not the source still has them. */
export const WITH_ITS_RECORDS = { accept: ['LAST_COPY'] } as const

async function validateDeletion(
  { admin, declaredLinks }: Planning,
  plan: LinkPlan,
  declared: DeclaredMirror,
  topic: string,
): Promise<void> {
  const { comes_back: recreated } = await admin.deleteTopic(topic, { validateOnly: true, ...WITH_ITS_RECORDS })
  // A link of the file is judged by its declared filters instead, with which it may also take the topic over.
  for (const { link_name: link } of recreated)
    if (!declaredLinks.has(link)) plan.problems.push(recreation(declared, link, topic))
}

const recreation = ({ origin }: DeclaredMirror, link: string, topic: string): string =>
  `${origin}: link "${link}" would create "${topic}" again; exclude it in auto.create.mirror.topics.filters`

async function validateAction(
  admin: AdminClient,
  plan: LinkPlan,
  { action, link }: { action: StateAction; link: LinkData | undefined },
  changes: readonly MirrorChange[],
): Promise<void> {
  if (changes.length === 0) return
  if (action === 'promote' && regainsSource(plan, link)) {
    plan.warnings.push(`The promotes of link "${plan.declared.name}" can be checked only after its update.`)
    return
  }
  const origins = new Map(changes.map(({ topic, declared }) => [topic, declared.origin]))
  const rows = await admin.alterMirrors(plan.declared.name, action, [...origins.keys()], {
    validateOnly: true,
    ...plan.acceptance,
  })
  for (const row of rows.filter(isRefused))
    plan.problems.push(`${origins.get(row.mirror_topic_name)}: ${row.error_message}`)
  noteRows(plan, action, rows)
}

export function noteRows(plan: LinkPlan, action: StateAction, rows: readonly AlterRow[]): void {
  plan.warnings.push(...rows.flatMap(row => withoutSetWarnings(row).warnings))
  for (const { mirror_topic_name: topic, retention_bytes_at_risk: bytes } of rows)
    if (bytes) plan.warnings.push(`Once "${topic}" has stopped, its retention deletes ${byteText(bytes)} of old data.`)
  if (action === 'failover') plan.setOutcomes = setOutcomes(rows, Date.now()).map(outcomeText)
}

/** True if the update resumes a paused link, or replaces a broken connection with one that the node has checked. */
function regainsSource(plan: LinkPlan, link: LinkData | undefined): boolean {
  if (plan.link?.action !== 'update' || link?.link_state === 'ACTIVE' || plan.configs[PAUSED] === 'true') return false
  return (
    plan.current[PAUSED] === 'true' ||
    plan.link.configs.some(({ name }) => /^(bootstrap|security|sasl|ssl)\./.test(name))
  )
}

/** Adds the node's refusal to `problems`. */
async function collecting(problems: string[], subject: Declaration, check: () => Promise<void>): Promise<void> {
  try {
    await check()
  } catch (error) {
    if (!(error instanceof RestFailure)) throw error
    problems.push(...located(subject, error.message))
  }
}

/** Prefixes each line with the origin of the config that it names, or else with that of the entry. */
function located({ origin, configOrigins }: Declaration, message: string): string[] {
  return message
    .split(/\n(?: {2}- )?/)
    .filter(line => line !== '')
    .map(line => (withOrigins(line, configOrigins) === line ? `${origin}: ${line}` : withOrigins(line, configOrigins)))
}

function difference(current: Configs, wanted: Configs): ConfigChange[] {
  return Object.keys({ ...current, ...wanted })
    .sort()
    .map(name => ({ name, from: current[name] ?? null, to: wanted[name] ?? null }))
    .filter(({ from, to }) => from !== to)
}

const prefixOf = (plan: LinkPlan): string => plan.configs[PREFIX] ?? ''

export const changesOf = (plan: LinkPlan, action: MirrorChange['action']): MirrorChange[] =>
  plan.mirrors.filter(change => change.action === action)

export const updatesOf = (changes: readonly ConfigChange[]): ConfigUpdates =>
  Object.fromEntries(changes.map(({ name, to }) => [name, to]))

export function creationOf({ configs, declared }: LinkPlan): CreateLinkOptions {
  const mode = configs['link.mode']
  const field =
    mode === 'BIDIRECTIONAL' ? 'remoteClusterId' : mode === 'SOURCE' ? 'destinationClusterId' : 'sourceClusterId'
  return { configs: declared.configs, [field]: declared.clusterId }
}

export const otherClusterOf = (link: LinkData): string | undefined =>
  link.remote_cluster_id ?? link.source_cluster_id ?? link.destination_cluster_id ?? undefined

export const describeDefinition = (admin: AdminClient, link: string): Promise<LinkDefinitionData> =>
  admin.rest.get(`${linkPath(link)}/definition`)

type ConfiguredMirror = Pick<MirrorData, 'mirror_topic_name' | 'retention'>

/** It omits a retention that the operator did not set, because declaring it changes what the mirror deletes. */
export async function topicOverrides(
  admin: AdminClient,
  { mirror_topic_name: topic, retention }: ConfiguredMirror,
): Promise<Configs> {
  const { data } = await admin.rest.get<TopicConfigDataList>(`${topicPath(topic)}/configs`)
  const copied: string[] = RETENTION_KEYS.filter(key => retention && !retention.own_configs.includes(key))
  const overrides = data.filter(({ name, source }) => source === 'DYNAMIC_TOPIC_CONFIG' && !copied.includes(name))
  return Object.fromEntries(overrides.map(({ name, value }) => [name, value ?? '']))
}
