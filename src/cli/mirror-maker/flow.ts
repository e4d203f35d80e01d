/** What the readers of MirrorMaker's files produce: settings with their places, and the flows that they configure. */

export interface Place {
  readonly file: string
  readonly line: number
}

export interface Setting extends Place {
  /** As the file spells it. */
  readonly name: string
  readonly value: string
  /** The name without the prefix of a cluster or a flow. */
  readonly key: string
  /** The reason to report if no imported connector has the setting. Default: overridden. */
  readonly unused?: UnusedReason
}

export type UnusedReason =
  'runtime' | 'target' | 'otherFlow' | 'overridden' | 'repeated' | 'ineffective' | 'foreign' | 'unknown'

/** The config that MirrorMaker passes to one connector. */
export type Connector = ReadonlyMap<string, Setting>

/** The replication from one cluster to another. It has at least one connector. */
export interface Flow extends Place {
  /** The alias that `--target` selects. */
  readonly target: string
  /** The cluster's name in the file, which `source.cluster.alias` may override. */
  readonly source: string
  readonly sourceConnector: Connector | undefined
  readonly checkpointConnector: Connector | undefined
  /** MirrorMaker's Kafka version, if the file states it. */
  readonly version?: Setting | undefined
}

export interface Deployment {
  readonly flows: readonly Flow[]
  /** Every setting of the files, so that the report can list those that no link uses. */
  readonly settings: readonly Setting[]
}

/** The files cannot be imported at all. */
export class ImportError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'ImportError'
  }
}

export const placeText = ({ file, line }: Place): string => `${file}:${line}`

/** The client properties that a cluster passes on to its consumers. MirrorMaker ignores all others at that level. */
export const isClusterProperty = (key: string): boolean =>
  /^(bootstrap\.servers$|security\.protocol$|ssl\.|sasl\.)/.test(key)

/** The entries whose keys start with the prefix, without it. */
export const withoutPrefix = (settings: Connector, prefix: string): [string, Setting][] =>
  [...settings].flatMap(([key, setting]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), setting]] : []))

/** A variable of a template, or a reference to a config provider. */
export const hasPlaceholder = (text: string): boolean => /\$\{|\{\{|\$\(|\$[A-Z_]{2}|%\w+%/.test(text)
