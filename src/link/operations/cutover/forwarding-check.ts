/** The readiness check of a link that forwards produce requests: whether producers can move, and which have not. */

import { listed } from '../../../core/listed.ts'
import { unwritableOf } from '../../../core/vocabulary/cluster-metadata.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { MirrorView } from '../../api/engine-api.ts'
import { RETRY_WINDOW_KEY } from '../../config/forwarding-configs.ts'
import { isSelected, parseNameFilters } from '../../config/name-filters.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import { denialHints } from '../../remote/topics/grant-hint.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'

const UNKNOWN =
  'It is not known whether producers still write to the source directly. ' +
  'The mirror must be caught up, and observed for 10 s.'
const ONLY_HERE = 'The topic exists only at the destination. An application that moves back would lack its records.'

type Mirrors = ReadonlyMap<string, Pick<MirrorView, 'traffic'> | undefined>

export async function checkForwarding(link: CutoverLink, mirrors: Mirrors): Promise<Finding[]> {
  const risks = link.destination.fence?.forwarding?.risks(link.mirrors.map(({ topicId }) => topicId)) ?? []
  const unwritable = unwritableOf(await link.source.describeTopics(sourceTopicsOf(link), link.signal)) ?? []
  const hintFor = unwritable.length > 0 ? await denialHints(link.source, 'WRITE', link.signal) : undefined
  return [
    ...risks.map(risk => finding('WARNING', 'destination', risk)),
    ...warningAbout(unwritable, `The source rejects forwarded records. ${hintFor?.(unwritable)}`),
    // A report may show only its first findings, and the traffic has one for each mirror.
    ...(await checkOwnTopics(link)),
    ...checkTraffic(mirrors),
    ...checkRetryWindow(link),
  ]
}

/** An application that has moved creates its new topics here, as Debezium does for a new table. */
async function checkOwnTopics({ destination, source, configs, signal }: CutoverLink): Promise<Finding[]> {
  const prefix = configs.must('cluster.link.prefix')
  const filters = parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')
  const atSource = new Set((await source.describeTopics('all', signal)).map(({ name }) => prefix + name))
  const own = destination
    .topicNames()
    .filter(name => name.startsWith(prefix) && !atSource.has(name) && !isNeverMirrored(name))
    .sort()
  const { WARNING: selected = [], INFO: others = [] } = Object.groupBy(own, name =>
    isSelected(filters, name.slice(prefix.length)) ? 'WARNING' : 'INFO',
  )
  return [
    ...warningAbout(selected, ONLY_HERE),
    ...(others.length > 0 ? [finding('INFO', listed(others), ONLY_HERE)] : []),
  ]
}

function checkRetryWindow({ destination, configs }: CutoverLink): Finding[] {
  const seconds = Math.ceil(configs.must(RETRY_WINDOW_KEY) / 1000)
  if (!destination.fence?.forwarding || seconds === 0) return []
  const text = `Keep the link and a node for up to ${seconds} s after the cutover. Only nodes recognize the retries of forwarded producers.`
  return [finding('INFO', 'destination', text)]
}

/** The latest direct write comes first, because a report may show only its first findings. */
export function checkTraffic(mirrors: Mirrors): Finding[] {
  const unknown: string[] = []
  const known = [...mirrors].flatMap(([topic, view]) => {
    if (!view?.traffic) return []
    const { directRecordsPerSecond: direct, forwardedRecordsPerSecond: forwarded, directQuietMs } = view.traffic
    if (direct !== null && forwarded !== null && directQuietMs !== null)
      return { topic, direct, forwarded, directQuietMs }
    unknown.push(topic)
    return []
  })
  const findings = known
    .sort((a, b) => a.directQuietMs - b.directQuietMs)
    .map(({ topic, direct, forwarded, directQuietMs }) => {
      const quiet = `No direct write for at least ${Math.floor(directQuietMs / 1000)} s.`
      if (direct === 0) return finding('INFO', topic, `${forwarded} records/s are forwarded. ${quiet}`)
      return finding(
        'WARNING',
        topic,
        `Recently, ${direct} records/s reached the source directly and ${forwarded} were forwarded. ` +
          (directQuietMs >= 10_000 ? quiet : 'Move the remaining producers to this cluster.'),
      )
    })
  return [...warningAbout(unknown, UNKNOWN), ...findings]
}

const warningAbout = (topics: readonly string[], message: string): Finding[] =>
  topics.length > 0 ? [finding('WARNING', listed(topics), message)] : []
