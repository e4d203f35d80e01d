// What the matrix of joined destinations runs: which suites, against which clusters, in which order. Used by
// scripts/test-matrix.ts.

import { isAtLeast, type KafkaVersion } from '../kafka/jars.ts'
import type { DestinationSecurity, DestinationShape } from '../scenarios/destination.ts'

/** A Kafka cluster that is joined, and the source of its mirrors. */
export interface Combination {
  readonly destination: KafkaVersion
  readonly shape: DestinationShape
  readonly security: DestinationSecurity
  readonly source: KafkaVersion
}

/** A suite that takes its clusters from the environment. */
export interface MatrixSuite {
  /** Of `test/suites/SUBJECT/NAME.suite.ts`. */
  readonly name: string
  /**
   * It runs with every combination, and takes all its sources in one run, each in tests of its own:
   * `from Kafka VERSION`.
   */
  readonly isExhaustive?: true
  /** It runs once with each version, shape and security of the destination. The source rotates. */
  readonly isPerCluster?: true
  /** Replaces the node's usual disk limit. */
  readonly localBytes?: number
  /** Why it has nothing to say about such clusters; undefined = it has. */
  readonly unfit?: (combination: Combination) => string | undefined
}

/** A suite with combinations that differ in the source: one, or several where it takes several. */
export interface PlannedRun {
  readonly suite: MatrixSuite
  readonly combinations: readonly Combination[]
}

/** The newest patch release of every supported Kafka version. */
const supportedVersions: readonly KafkaVersion[] = ['4.4.0', '4.3.2', '4.2.2', '4.1.2', '4.0.2', '3.9.2']
const shapes: readonly DestinationShape[] = ['1+3', 'combined']
const securities: readonly DestinationSecurity[] = ['PLAINTEXT', 'SASL_SSL', 'SSL']

const combinationsOf = (versions: readonly KafkaVersion[]): Combination[] =>
  versions.flatMap(destination =>
    shapes.flatMap(shape =>
      securities.flatMap(security => versions.map(source => ({ destination, shape, security, source }))),
    ),
  )

/** Every version as destination and as source, in either shape, with each kind of security. */
export const allCombinations: readonly Combination[] = combinationsOf(supportedVersions)

/** The Java driver has its share group commands from 4.3 on. */
const withoutShareGroups = ({ destination, source }: Combination) =>
  isAtLeast(destination, '4.3.0') && isAtLeast(source, '4.3.0') ? undefined : 'no share groups'

/** Those that tell most first. */
export const matrixSuites: readonly MatrixSuite[] = [
  { name: 'mirror-joined', isExhaustive: true },
  { name: 'promote' },
  { name: 'kill-loop' },
  { name: 'clients' },
  { name: 'source-brokers' },
  // It alters a small mirror on the node's disk, so only the large ones may be dropped.
  { name: 'verify', localBytes: 1024 * 1024 },
  { name: 'incidents' },
  { name: 'group-sync' },
  { name: 'shapes' },
  { name: 'acl-sync' },
  { name: 'auto-create' },
  // With the usual limit, the copy can be slower than the throttle that it tests.
  { name: 'link-settings', localBytes: 1024 * 1024 },
  { name: 'share-group-sync', unfit: withoutShareGroups },
  { name: 'plan-shapes', isPerCluster: true },
]

/** Picks one combination per destination. The choice rotates with `turn`, so that any two values meet in some suite. */
function sample(combinations: readonly Combination[], turn: number): Combination[] {
  const versions = [...new Set(combinations.map(({ destination }) => destination))]
  return combinations.filter(({ destination, source, shape, security }) => {
    const index = versions.indexOf(destination)
    return (
      source === versions[(index + turn) % versions.length] &&
      shape === shapes[(index + Math.floor(turn / 2)) % shapes.length] &&
      security === securities[(index + 2 * turn) % securities.length]
    )
  })
}

export const clusterOf = ({ destination, shape, security }: Combination): string =>
  `${destination} ${shape} ${security}`

/** Every suite runs once before any runs again, so that an interrupted plan still covers most. */
export function plannedRuns({
  isFull,
  versions = supportedVersions,
}: {
  readonly isFull: boolean
  readonly versions?: readonly KafkaVersion[]
}): readonly PlannedRun[] {
  const all = combinationsOf(versions)
  const runsBySuite = matrixSuites.map((suite, turn): PlannedRun[] => {
    const fit = all.filter(combination => suite.unfit?.(combination) === undefined)
    const byCluster = [...Map.groupBy(fit, clusterOf).values()]
    if (suite.isExhaustive) return byCluster.map(combinations => ({ suite, combinations }))
    const chosen = suite.isPerCluster
      ? byCluster.flatMap((ofCluster, index) => ofCluster[index % ofCluster.length] ?? [])
      : sample(fit, turn)
    return (isFull ? fit : chosen).map(each => ({ suite, combinations: [each] }))
  })
  return all.flatMap((_, round) => runsBySuite.flatMap(runs => runs[round] ?? []))
}

/** The plan for one release, supported or not. It adds the suites with several nodes, whose clusters have one shape. */
export function trialRuns(version: KafkaVersion, isFull: boolean): readonly PlannedRun[] {
  const combination: Combination = { destination: version, source: '4.3.1', shape: '1+2', security: 'PLAINTEXT' }
  const names = [...(isAtLeast(version, '4.3.2') ? ['joined-cordon'] : []), 'joined-peers']
  return [
    ...names.map(name => ({ suite: { name }, combinations: [combination] })),
    ...plannedRuns({ isFull, versions: [version] }),
  ]
}

/** How reports name it. */
export const nameOf = ({ destination, shape, security, source }: Combination): string =>
  `${source} → ${destination} ${shape}${security === 'PLAINTEXT' ? '' : ` ${security}`}`
