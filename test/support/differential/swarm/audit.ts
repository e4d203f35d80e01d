/** Reads the mirrors, their replicas and their sources for the swarm's oracle. */
import { mapBounded } from '../../../../src/core/async/bounded-work.ts'
import { eventually } from '../../eventually.ts'
import { MirrorLink } from '../../scenarios/mirror-link.ts'
import type { TopicSide } from '../../scenarios/topic-side.ts'
import { searchTimes } from '../topic-run.ts'
import type { MirrorRun } from './mirror-run.ts'
import {
  differences,
  type Evidence,
  type Finding,
  type Replica,
  rememberAudit,
  rememberHeld,
  type View,
  violations,
} from './oracle.ts'
import { FIRST_NODE_ID, replicaFolders, type Site } from './site.ts'

type Views = Readonly<Record<string, View>>

export const viewsOf = (side: TopicSide, topics: readonly string[], more: object = {}): Promise<Views> =>
  side.call('swarm-view', { topics, ...more })

/** By TOPIC-PARTITION and broker id. */
export async function readReplicas(site: Site, views: Views): Promise<Map<string, Map<number, Replica>>> {
  const places = Object.entries(views).flatMap(([name, { replicas }]) =>
    replicas.filter(id => id < FIRST_NODE_ID).map(id => ({ name, id })),
  )
  const folders = await Promise.all(places.map(({ name, id }) => replicaFolders(site, name, id)))
  const read = await site.mirror.call<Replica[]>('replica-records', { replicas: folders })
  const byPartition = new Map(Object.keys(views).map(name => [name, new Map<number, Replica>()]))
  for (const [index, { name, id }] of places.entries())
    byPartition.get(name)?.set(id, read[index] ?? { base: 0, end: 0, rows: [] })
  return byPartition
}

export async function readEvents({ nodes: [node] }: Site, run: MirrorRun): Promise<void> {
  if (node) run.events = await eventually(() => MirrorLink.of(node, run.history.link.name).history(run.history.mirror))
  // The second check has saved the records, but the first decision was wrong, or the incident is a false alarm.
  const refusal = run.events.find(({ event }) => event === 'retention_refused')
  if (refusal) run.report({ kind: 'refused', text: `${run.history.mirror}: ${refusal.reason}` })
}

/** Reports the violations to the runs, and returns what has yet to settle in each. */
export async function audit(site: Site, runs: readonly MirrorRun[]): Promise<Map<MirrorRun, Finding[]>> {
  const evidenceOf = await gather(site, runs)
  const judge = (run: MirrorRun, rule: (seen: Evidence) => Iterable<Finding>) =>
    run.partitions.flatMap((name, partition) => {
      const seen = evidenceOf(run, partition)
      const isOwed = run.pastOf(partition).finalEnd !== 0
      const unread: Finding[] = rule === differences && isOwed ? [{ kind: 'stuck', text: 'cannot be read' }] : []
      return (seen ? [...rule(seen)] : unread).map(({ kind, text }) => ({ kind, text: `${name}: ${text}` }))
    })
  const unsettled = await mapBounded(runs, 8, async run => {
    if (judge(run, violations).length + judge(run, differences).length > 0) await readEvents(site, run)
    for (const finding of judge(run, violations)) run.report(finding)
    const left = judge(run, differences)
    for (const partition of run.partitions.keys()) {
      const seen = evidenceOf(run, partition)
      if (!seen) continue
      rememberHeld(seen)
      rememberAudit(seen)
    }
    return [run, left] as const
  })
  return new Map(unsettled.filter(([, left]) => left.length > 0))
}

const groupOf = ({ history: { link, mirror, topic } }: MirrorRun): string =>
  'consumer.group.prefix.enable' in link.configs ? mirror : topic

async function gather(
  site: Site,
  runs: readonly MirrorRun[],
): Promise<(run: MirrorRun, partition: number) => Evidence | undefined> {
  const times = Object.fromEntries(
    runs.flatMap(({ source, history }) =>
      source.ledgers.map((one, at) => [`${history.mirror}-${at}`, searchTimes(one, 5)]),
    ),
  )
  const groups = Object.fromEntries(runs.filter(({ stop }) => stop).map(run => [run.history.mirror, groupOf(run)]))
  const mirrors = await viewsOf(
    site.mirror,
    runs.map(({ history }) => history.mirror),
    { times, groups, reads: true },
  )
  const replicas = await readReplicas(site, mirrors)
  const sources = await viewsOf(
    site.source,
    runs.filter(run => !run.lastSourceViews).map(run => run.history.topic),
  )
  const nowMs = Date.now()
  return (run, partition) => {
    const { history, sourceConfigs, events, stop } = run
    const name = `${history.mirror}-${partition}`
    const [mirror, ledger] = [mirrors[name], run.source.ledgers[partition]]
    const { start, end } = (run.lastSourceViews ?? sources)[`${history.topic}-${partition}`] ?? {}
    if (!ledger || start === undefined || end === undefined || mirror?.start === undefined || mirror.end === undefined)
      return
    const commits = partition === 0 ? run.source.commits : []
    return {
      mode: site.plan.mode,
      history,
      ledger,
      past: run.pastOf(partition),
      sourceConfigs,
      source: { start, end, group: commits.at(-1) },
      commits,
      mirror: { ...mirror, start: mirror.start, end: mirror.end },
      isLedByKafka: site.brokers.some(({ id }) => id === mirror.leader),
      times: times[name] ?? [],
      replicas: replicas.get(name) ?? new Map(),
      events,
      stop,
      nowMs,
    }
  }
}
