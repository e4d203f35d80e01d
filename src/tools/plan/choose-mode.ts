/** Chooses the mode that fits the purpose and touches the destination least. */
import { durationText } from '../../core/duration-text.ts'
import type { Fill } from './estimates.ts'
import type { Mode, PlanRequest } from './plan-request.ts'
import { type ClusterScan, hasHadNodes } from './scan/cluster-scan.ts'
import { mayHaveGaps, type SourceScan } from './scan/source-scan.ts'

export interface ModeChoice {
  readonly mode: Mode
  readonly reason: string
}

/** The level of Kafka 3.9. */
const METADATA_VERSION_MIN = 21
/** Longer fills keep the destination's brokers busy for no record. */
const FILL_MS_MAX = 600_000
/** About 8 MB for each replica. Fewer markers are no reason to add a broker. */
const MARKERS_MAX = 100_000

/** Completes "No node can join the destination, because …". Undefined if the plan can draft a node's file. */
export function joiningBlocker({ manager, brokerConfig, metadataVersion }: ClusterScan): string | undefined {
  if (manager !== undefined) return `${manager} manages its brokers`
  if (metadataVersion === undefined) return 'it does not report the metadata.version of a KRaft cluster'
  if (metadataVersion < METADATA_VERSION_MIN)
    return `its metadata.version has the level ${metadataVersion}, and that of Kafka 3.9 is ${METADATA_VERSION_MIN}`
  if (!brokerConfig)
    return (
      "its brokers' settings could not be read, which needs DESCRIBE_CONFIGS on the cluster. " +
      'For joined mode, grant that to the user in --destination-command-config'
    )
  const [plugin] =
    [...brokerConfig].find(
      ([name, config]) =>
        /(authorizer\.class\.name|principal\.builder\.class|server\.callback\.handler\.class|ssl\.engine\.factory\.class)$/.test(
          name,
        ) &&
        config.isSet &&
        config.value !== '' &&
        !config.value?.startsWith('org.apache.kafka.'),
    ) ?? []
  return plugin === undefined ? undefined : `a node cannot load the class in ${plugin}`
}

interface ModeFacts {
  readonly source: Pick<SourceScan, 'selected'>
  readonly destination: ClusterScan | undefined
  /** What client mode would add to the topics that the source shows. */
  readonly fill: Pick<Fill, 'startMs' | 'gapOffsets'>
}

/** The mode of the earlier plan's nodes. A node of the other mode would not find their links and mirrors. */
export function modeInUse(
  { mode, replacesPlan, granted }: Pick<PlanRequest, 'mode' | 'replacesPlan' | 'granted'>,
  destination: ClusterScan | undefined,
): Mode | undefined {
  if (mode !== undefined || granted || !replacesPlan || !destination) return undefined
  const used = (['joined', 'client'] as const).filter(each => hasHadNodes(destination, each))
  if (used.length > 1)
    throw new Error('the destination has had nodes in joined mode and in client mode. Choose one with --mode')
  return used[0]
}

/** The preferred mode, before its files are checked. */
export function chooseMode(
  { purpose, mode, granted }: Pick<PlanRequest, 'purpose' | 'mode'> & Partial<Pick<PlanRequest, 'granted'>>,
  { source, destination, fill }: ModeFacts,
): ModeChoice {
  if (!destination)
    return { mode: 'standalone', reason: 'No destination was given, so a node is the destination, with one replica.' }
  const blocker = joiningBlocker(destination)
  // A lost permission must not replace the files of joined nodes with those of another mode.
  const mustJoin = mode === 'joined' || (granted?.mode === 'joined' && !destination.brokerConfig)
  if (mustJoin && blocker !== undefined)
    throw new Error(`no node can join the destination, because ${blocker}. Otherwise use --mode client`)
  if (mode !== undefined) return { mode, reason: 'You chose it with --mode.' }
  if (blocker !== undefined) return { mode: 'client', reason: `No node can join the destination, because ${blocker}.` }
  const joined = (reason: string): ModeChoice => ({
    mode: 'joined',
    reason: `${reason} If you cannot add a broker to the destination, use --mode client.`,
  })
  if (purpose === 'disaster-recovery')
    return joined('It keeps every batch, and an open transaction at the source does not hold a mirror back.')
  // The readers of a transactional topic meet markers at the source too, so joined mode would not spare them.
  const unmarked = source.selected.filter(topic => mayHaveGaps(topic) && topic.isTransactional !== true).length
  if (unmarked > 0)
    return joined(
      `Client mode would add markers to the topics that have offset gaps but no transactions (${unmarked}), ` +
        'and some consumers deliver markers as messages.',
    )
  const withGaps = source.selected.filter(mayHaveGaps).length
  if (withGaps > 0 && (fill.gapOffsets ?? Infinity) > MARKERS_MAX)
    return joined(
      `Client mode would add ${fill.gapOffsets === undefined ? 'an unknown number of' : `about ${fill.gapOffsets}`} ` +
        `markers to the transactional topics (${withGaps}).`,
    )
  if (fill.startMs > FILL_MS_MAX)
    return joined(`Client mode would take ${durationText(fill.startMs)} to reach the start offsets.`)
  return {
    mode: 'client',
    reason: 'No topic is known to need many fillers, so the destination needs no further broker.',
  }
}

interface Attempt {
  readonly choice: ModeChoice
  readonly check: { readonly problems: readonly string[] }
}

/**
 * Falls back to the other mode if the files of the preferred one fail their checks. If neither works, the result has
 * the problems of both. A mode for which `grants.sh` has run stays as long as it works.
 */
export async function workingMode<Tried extends Attempt>(
  { mode, granted }: Pick<PlanRequest, 'mode' | 'granted'>,
  { preferred, destination }: { readonly preferred: ModeChoice; readonly destination: ClusterScan | undefined },
  attempt: (choice: ModeChoice) => Promise<Tried>,
): Promise<Tried> {
  const first = await attempt(preferred)
  const other = preferred.mode === 'client' ? 'joined' : 'client'
  if (mode !== undefined || !destination || (other === 'joined' && joiningBlocker(destination) !== undefined))
    return first
  const { problems } = first.check
  if (problems.length === 0 && granted?.mode !== other) return first
  const reason =
    problems.length > 0
      ? problems.join(' ')
      : `The first plan chose it, and its grants are for it. With what the source shows now, --mode ${preferred.mode} would fit better.`
  const second = await attempt({ mode: other, reason })
  if (second.check.problems.length === 0) return second
  if (problems.length === 0) return first
  return { ...first, check: { ...first.check, problems: [...problems, ...second.check.problems] } }
}
