/** Carries out the plan of one link. After an interruption, the next apply plans what is left. */
import { setTimeout as delay } from 'node:timers/promises'
import type { AdminClient } from '../../../admin/admin-client.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import { MirrorWaitFailed } from '../../../admin/wait-for-mirrors.ts'
import { forEachBounded } from '../../../core/bounded-work.ts'
import { isRefused } from '../mirror/alter-rows.ts'
import {
  CONCURRENT_REQUESTS,
  changesOf,
  creationOf,
  type LinkPlan,
  type MirrorChange,
  STATE_ACTIONS,
  type StateAction,
  updatesOf,
} from './plan.ts'

/** Adds to the plan's failures and warnings. A failed topic does not stop the others. Throws NodeUnreachable. */
export async function execute(admin: AdminClient, plan: LinkPlan, timeoutMs: number): Promise<void> {
  const { name } = plan.declared
  const attempt = async (what: string, step: () => Promise<unknown>): Promise<void> => {
    try {
      await step()
    } catch (error) {
      if (!(error instanceof RestFailure || error instanceof MirrorWaitFailed)) throw error
      plan.failures.push(`Cannot ${what}: ${error.message}`)
    }
  }
  const forEach = (
    action: MirrorChange['action'],
    step: (change: MirrorChange) => Promise<unknown>,
  ): Promise<unknown> =>
    forEachBounded(changesOf(plan, action), CONCURRENT_REQUESTS, change =>
      attempt(`${action} mirror "${change.topic}"`, () => step(change)),
    )

  await attempt(`change link "${name}"`, async () => {
    if (plan.link?.action === 'create') await admin.createLink(name, creationOf(plan))
    if (plan.link?.action === 'update') await updateLink(admin, plan)
    // Before the slow steps, during which an operator could fail one of these topics over.
    const deleted: string[] = []
    await forEach('delete', ({ topic }) => admin.deleteTopic(topic).then(() => deleted.push(topic)))
    await forEach('create', change => createMirror(admin, plan, change))
    await forEach('update', ({ topic, configs }) => admin.alterTopicConfigs(topic, updatesOf(configs)))
    for (const action of STATE_ACTIONS)
      await attempt(`complete the ${action} on link "${name}"`, () => runAction(admin, plan, action, timeoutMs))
    await untilUnlisted(admin, name, deleted, timeoutMs)
    if (plan.link?.action === 'delete') plan.warnings.push(...(await admin.deleteLink(name)).warnings)
  })
}

async function updateLink(admin: AdminClient, { declared, link, configs }: LinkPlan): Promise<void> {
  const { cleared_configs: cleared = [] } = await admin.alterLinkConfigs(declared.name, updatesOf(link?.configs ?? []))
  // Disabling a sync clears its filters, which the file may still declare.
  const restored = Object.entries(configs).filter(([key]) => cleared.includes(key))
  if (restored.length > 0) await admin.alterLinkConfigs(declared.name, Object.fromEntries(restored))
}

async function createMirror(
  admin: AdminClient,
  plan: LinkPlan,
  { topic, declared, configs }: MirrorChange,
): Promise<void> {
  const link = plan.declared.name
  try {
    plan.warnings.push(...(await admin.createMirror(link, declared.topic, declared)).warnings)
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
  for (const row of await admin.alterMirrors(plan.declared.name, action, topics, { retryTimeoutMs: timeoutMs })) {
    if (isRefused(row))
      plan.failures.push(`The ${action} of "${row.mirror_topic_name}" was refused: ${row.error_message}`)
    else accepted.push(row.mirror_topic_name)
    plan.warnings.push(...row.warnings)
  }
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
