/** The readiness check of a link that forwards produce requests: which producers have not moved yet. */
import type { Finding } from '../../api/cutover-api.ts'
import type { MirrorView } from '../../api/engine-api.ts'
import { finding } from './cutover-link.ts'

const UNKNOWN =
  'It is not known whether producers still write to the source directly. ' +
  'The mirror must be caught up, and observed for 10 s.'

type Mirrors = ReadonlyMap<string, Pick<MirrorView, 'traffic'> | undefined>

/** `risks` are the destination's reasons why forwarded producers could get errors that they do not retry. */
export const checkForwarding = (mirrors: Mirrors, risks: readonly string[] = []): Finding[] => [
  ...risks.map(risk => finding('WARNING', 'destination', risk)),
  ...checkTraffic(mirrors),
]

function checkTraffic(mirrors: Mirrors): Finding[] {
  return [...mirrors].flatMap(([topic, view]) => {
    if (!view?.traffic) return []
    const { directRecordsPerSecond: direct, forwardedRecordsPerSecond: forwarded, directQuietMs } = view.traffic
    if (direct === null || forwarded === null || directQuietMs === null) return finding('WARNING', topic, UNKNOWN)
    const quiet = `No direct write for at least ${Math.floor(directQuietMs / 1000)} s.`
    if (direct === 0) return finding('INFO', topic, `${forwarded} records/s are forwarded. ${quiet}`)
    return finding(
      'WARNING',
      topic,
      `In the last minute, ${direct} records/s reached the source directly and ${forwarded} were forwarded. ` +
        (directQuietMs >= 10_000 ? quiet : 'Move the remaining producers to this cluster.'),
    )
  })
}
