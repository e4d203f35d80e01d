/** `lockstep export`: prints links and their mirrors as a file for `lockstep apply`. */
import { forEachBounded } from '../../../core/async/bounded-work.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { printData } from '../../output.ts'
import { formatYaml } from '../../yaml-output.ts'
import { CONCURRENT_REQUESTS, describeDefinition, otherClusterOf, topicOverrides } from './plan.ts'

export const exportLinks: CommandAction<{ link?: string }> = async (context, _args, { link }) => {
  const selected = link === undefined ? await context.admin.listLinks() : [await context.admin.describeLink(link)]
  const links: object[] = []
  for (const one of selected) links.push(await exportLink(context, one))
  if (context.format === 'json') printData(context, { links })
  else context.terminal.out(formatYaml({ links }, { lineWidth: 0 }))
}

async function exportLink({ admin, terminal }: CommandContext, link: LinkData): Promise<object> {
  const name = link.link_name
  const definition = await describeDefinition(admin, name)
  const all = await admin.listMirrors(name)
  for (const { mirror_topic_name: topic, mirror_status: status } of all)
    if (status.startsWith('PENDING')) terminal.err(`Warning: Mirror "${topic}" is ${status} and was not exported.\n`)
  const running = all.filter(mirror => !/^(PENDING|STOPPED)/.test(mirror.mirror_status))
  const mirrors: (string | object)[] = []
  await forEachBounded([...running.entries()], CONCURRENT_REQUESTS, async ([index, mirror]) => {
    const overrides = Object.entries(await topicOverrides(admin, mirror))
    const own = overrides.filter(([key]) => !definition.synced_topic_configs.includes(key))
    const configs = own.length > 0 ? Object.fromEntries(own) : undefined
    const state = mirror.mirror_status === 'PAUSED' ? 'paused' : undefined
    mirrors[index] = state || configs ? { topic: mirror.source_topic_name, state, configs } : mirror.source_topic_name
  })
  const configs = Object.entries(definition.configs).map(([key, text]) => [
    key,
    /\.(filters|sets)$/.test(key) && text.startsWith('{') ? JSON.parse(text) : text,
  ])
  return { name, clusterId: otherClusterOf(link), configs: Object.fromEntries(configs), mirrors }
}
