/** Carries out the plans of all links. After an interruption, the next apply plans what is left. */
import { setTimeout as delay } from 'node:timers/promises'
import type { AdminClient } from '../../../admin/admin-client.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import { MirrorWaitFailed } from '../../../admin/wait-for-mirrors.ts'
import { forEachBounded } from '../../../core/async/bounded-work.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { isRefused } from '../mirror/alter-rows.ts'
import {
  AUTO_CREATE,
  CONCURRENT_REQUESTS,
  type ConfigChange,
  changesOf,
  creationOf,
  isDeletable,
  type LinkPlan,
  type MirrorChange,
  noteRows,
  noteWarning,
  PAUSED,
  STATE_ACTIONS,
  type StateAction,
  updatesOf,
  WITH_ITS_RECORDS,
} from './plan.ts'

/**
 * Adds to the plans' failures and warnings. A failed topic or link does not stop the others. Throws NodeUnreachable.
 *
 * All links get their properties before any topic is deleted, or an outdated filter would create it again. All topics
 * are deleted before any mirror is created, because one link may take over a name from another.
 */
export async function execute(admin: AdminClient, plans: readonly LinkPlan[], timeoutMs: number): Promise<void> {
  const created = new Set(plans.flatMap(plan => changesOf(plan, 'create').map(({ topic }) => topic)))
  // The preview of a failover must not pass for its result.
  for (const plan of plans) plan.setOutcomes = []
  const runs = plans.map(plan => new LinkRun(admin, plan, timeoutMs))
  const independent = runs.filter(({ plan }) => plan.predecessor === undefined)
  await Promise.all(independent.map(run => run.configure()))
  await Promise.all(independent.map(run => run.deleteTopics(created)))
  await Promise.all(
    independent.map(async run => {
      await run.finish()
      const successor = runs.find(({ plan }) => plan.predecessor === run.plan.declared.name)
      await successor?.configure()
      await successor?.finish()
    }),
  )
}

/** The steps of one link. If the link itself cannot be changed, the later steps do nothing. */
class LinkRun {
  readonly plan: LinkPlan
  readonly #admin: AdminClient
  readonly #name: string
  readonly #timeoutMs: number
  /** A paused link cannot promote, so its pause follows the promotes. */
  readonly #latePause: ConfigChange | undefined
  /** `apply` has refused a plan with such a warning, unless it has `--allow-delete`. */
  readonly #accepted: Acceptance
  readonly #deleted: string[] = []
  #hasFailed = false

  constructor(admin: AdminClient, plan: LinkPlan, timeoutMs: number) {
    this.plan = plan
    this.#admin = admin
    this.#name = plan.declared.name
    this.#timeoutMs = timeoutMs
    const codes = [...plan.codes.values(), ...(plan.previews?.mirror_preview_codes ?? [])]
    this.#accepted = codes.includes('RECORDS_DELETED') ? { accept: ['RECORDS_DELETED'] } : {}
    const pause = plan.link?.configs.find(({ name, to }) => name === PAUSED && to === 'true')
    this.#latePause = changesOf(plan, 'promote').length > 0 ? pause : undefined
  }

  configure(): Promise<void> {
    const { link, current } = this.plan
    return this.#step(async () => {
      if (link?.action === 'create') await this.#admin.createLink(this.#name, creationOf(this.plan))
      if (link?.action === 'update') await this.#update(link.configs.filter(change => change !== this.#latePause))
      if (link?.action === 'delete' && current[AUTO_CREATE] === 'true')
        await this.#admin.alterLinkConfigs(this.#name, { [AUTO_CREATE]: 'false' })
    })
  }

  /** Runs before the slow steps, during which an operator could fail one of these topics over. */
  deleteTopics(reused: ReadonlySet<string>): Promise<void> {
    return this.#step(async () => {
      await this.#forEach('delete', change => this.#deleteMirror(change))
      const awaited = this.#deleted.filter(topic => reused.has(topic))
      await untilUnlisted(this.#admin, this.#name, awaited, this.#timeoutMs)
    })
  }

  /** The file declares a mirror as deleted. A topic that has been stopped since the plan has records of its own. */
  async #deleteMirror({ topic }: MirrorChange): Promise<void> {
    const mirror = await this.#admin.describeMirror(this.#name, topic)
    if (!isDeletable(mirror))
      return void this.plan.failures.push(`Cannot delete mirror "${topic}": it has become ${mirror.mirror_status}`)
    await this.#admin.deleteTopic(topic, WITH_ITS_RECORDS)
    this.#deleted.push(topic)
  }

  finish(): Promise<void> {
    const { plan } = this
    return this.#step(async () => {
      await this.#forEach('create', change => createMirror(this.#admin, plan, change))
      await this.#forEach('update', ({ topic, configs }) =>
        this.#admin.alterTopicConfigs(topic, updatesOf(configs), this.#accepted),
      )
      const failuresBefore = plan.failures.length
      for (const action of STATE_ACTIONS)
        await this.#attempt(`complete the ${action} on link "${this.#name}"`, () =>
          runAction(this.#admin, plan, action, this.#timeoutMs),
        )
      if (this.#latePause && plan.failures.length > failuresBefore)
        plan.failures.push(`Link "${this.#name}" was not paused, so that the next apply can complete its promotes.`)
      else if (this.#latePause) await this.#update([this.#latePause])
      await untilUnlisted(this.#admin, this.#name, this.#deleted, this.#timeoutMs)
      if (plan.link?.action === 'delete')
        plan.warnings.push(...(await this.#admin.deleteLink(this.#name, plan.acceptance)).warnings)
    })
  }

  async #update(changes: readonly ConfigChange[]): Promise<void> {
    if (changes.length === 0) return
    const { cleared_configs: cleared = [] } = await this.#admin.alterLinkConfigs(
      this.#name,
      updatesOf(changes),
      this.#accepted,
    )
    // Disabling a sync clears its filters, which the file may still declare.
    const restored = Object.entries(this.plan.configs).filter(([key]) => cleared.includes(key))
    if (restored.length > 0) await this.#admin.alterLinkConfigs(this.#name, Object.fromEntries(restored))
  }

  async #step(step: () => Promise<void>): Promise<void> {
    if (!this.#hasFailed) this.#hasFailed = !(await this.#attempt(`change link "${this.#name}"`, step))
  }

  #forEach(action: MirrorChange['action'], step: (change: MirrorChange) => Promise<unknown>): Promise<unknown> {
    return forEachBounded(changesOf(this.plan, action), CONCURRENT_REQUESTS, async change => {
      await this.#attempt(`${action} mirror "${change.topic}"`, () => step(change))
    })
  }

  async #attempt(what: string, step: () => Promise<unknown>): Promise<boolean> {
    try {
      await step()
      return true
    } catch (error) {
      if (!(error instanceof RestFailure || error instanceof MirrorWaitFailed)) throw error
      this.plan.failures.push(`Cannot ${what}: ${error.message}`)
      return false
    }
  }
}

async function createMirror(
  admin: AdminClient,
  plan: LinkPlan,
  { topic, declared, configs }: MirrorChange,
): Promise<void> {
  const link = plan.declared.name
  try {
    const { warnings, warning_codes: codes } = await admin.createMirror(link, declared.topic, declared)
    for (const [index, text] of warnings.entries()) noteWarning(plan, text, codes[index])
  } catch (error) {
    // Auto-creation or a concurrent apply may have been faster.
    await admin.describeMirror(link, topic).catch(() => Promise.reject(error))
    if (configs.length > 0) await admin.alterTopicConfigs(topic, declared.configs)
    if (declared.replicationFactor !== undefined)
      plan.warnings.push(`Mirror "${topic}" was created in the meantime, so its replicationFactor was not applied.`)
  }
}

async function runAction(admin: AdminClient, plan: LinkPlan, action: StateAction, timeoutMs: number): Promise<void> {
  const topics = changesOf(plan, action).map(({ topic }) => topic)
  if (topics.length === 0) return
  const accepted: string[] = []
  const startMs = performance.now()
  const rows = await admin.alterMirrors(plan.declared.name, action, topics, {
    retryTimeoutMs: timeoutMs,
    ...plan.acceptance,
  })
  for (const row of rows) {
    if (isRefused(row))
      plan.failures.push(`The ${action} of "${row.mirror_topic_name}" was refused: ${row.error_message}`)
    else accepted.push(row.mirror_topic_name)
  }
  noteRows(plan, action, rows)
  await admin.waitForMirrors(plan.declared.name, action, accepted, { timeoutMs, startMs })
}

/** A mirror ends shortly after the deletion of its topic. */
async function untilUnlisted(admin: AdminClient, link: string, topics: string[], timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs
  for (let left = topics; left.length > 0; await delay(100)) {
    if (performance.now() > deadline)
      throw new MirrorWaitFailed(`deleted mirrors are still listed: ${left.join(', ')}`, left, [])
    const mirrors = await retryWhileAway(() => admin.listMirrors(link), { deadlineMs: deadline })
    const listed = new Set(mirrors.map(mirror => mirror.mirror_topic_name))
    left = left.filter(topic => listed.has(topic))
  }
}
