/** Collects what an import could not translate, and accounts for every setting that no link uses. */
import { isClientOnly } from '../../kafka/client/properties/client-only-keys.ts'
import { type Connector, type Place, placeText, type Setting, type UnusedReason } from './flow.ts'

export interface Finding extends Place {
  /** After an error, the link cannot connect, or would not mirror what MirrorMaker copies. */
  readonly level: 'Error' | 'Warning'
  readonly text: string
}

export interface UnusedSettings {
  readonly heading: string
  /** `file:line: name` */
  readonly entries: readonly string[]
}

const HEADINGS: Readonly<Record<UnusedReason, string>> = {
  unknown: 'Not imported, because no equivalent is known. Check each one:',
  ineffective: 'Not imported, because MirrorMaker ignores them here:',
  overridden: 'Not imported, because another setting overrides them:',
  repeated: 'Not needed, because the source connector has the same values:',
  runtime: 'Not needed, because a link has no workers, tasks, producers, consumers or internal topics:',
  target: "Not needed, because they configure a cluster other than the link's source:",
  otherFlow: 'Not imported, because they belong to a flow that is disabled or has another target:',
  foreign: 'Not imported, because they are not part of MirrorMaker 2:',
}

const RUNTIME =
  /^(name|connector\.class|clusters|tasks\..*|task\..*|worker\..*|errors\..*|rest\..*|listeners|plugin\..*|dedicated\..*|connector\.client\..*|config\.action\.reload|(offset|config|status)\.(storage|flush)\..*|(checkpoints|heartbeats|offset-syncs)\.topic\..*|emit\..*|refresh\.groups\..*|offset\.lag\.max|exactly\.once\..*|transaction\.boundary.*|topic\.creation\..*|(key|value|header)\.converter.*|(consumer\.poll|admin)\.timeout\.ms|(source\.)?(producer|consumer|admin)\..*|forwarding\.admin\.class|use\.incremental\.alter\.configs|add\.source\.alias\.to\.metrics|metrics?\..*|scheduled\.rebalance\..*)$/

/** The import takes these from the connector that reads them, so they remain only in the other one. */
const OF_ONE_CONNECTOR =
  /^(replication\.factor|groups(\.exclude)?|(sync\.(topic\.\w+|group\.offsets)|refresh\.topics)\.(enabled|interval\.seconds))$/

/** `key` is the name under which a connector receives the setting. */
function reasonOf(key: string): UnusedReason {
  if (key.startsWith('target.')) return 'target'
  if (RUNTIME.test(key.replace(/^source\.cluster\./, '')) || isClientOnly(key)) return 'runtime'
  return key.startsWith('source.cluster.') || key.includes('->') || OF_ONE_CONNECTOR.test(key)
    ? 'ineffective'
    : 'unknown'
}

const idOf = (setting: Setting): string => `${placeText(setting)}: ${setting.name}`

/** A line of a broken multi-line secret is read as a name, so only names of the usual form are shown. */
const isShown = ({ name, value, unused }: Setting, reason: UnusedReason): boolean =>
  reason !== 'unknown' || unused === 'unknown' || (value !== '' && /^"?[\w>-]+(\.[\w>-]+)+"?$/.test(name))

export class Report {
  readonly #findings = new Map<string, Finding>()
  readonly #used = new Set<string>()
  readonly #reasons = new Map<string, UnusedReason>()
  #errorCount = 0

  /** Counts repeated errors too, so that a caller can tell whether a step has added one. */
  get errorCount(): number {
    return this.#errorCount
  }

  /** Returns the first of these settings that the connector has, and records that the import has handled it. */
  take(connector: Connector | undefined, ...keys: string[]): Setting | undefined {
    const [first, ...others] = keys.flatMap(key => connector?.get(key) ?? [])
    if (first) this.#used.add(idOf(first))
    for (const setting of others) this.skip(setting, 'overridden')
    return first
  }

  skip(setting: Setting, reason: UnusedReason): void {
    if (!this.#reasons.has(idOf(setting))) this.#reasons.set(idOf(setting), reason)
  }

  /** Gives a reason to each setting of the connector, in case no link takes it. */
  skipRest(connector: Connector | undefined): void {
    for (const [key, setting] of connector ?? []) this.skip(setting, reasonOf(key))
  }

  error(place: Place, text: string): void {
    this.#errorCount++
    this.#add(place, 'Error', text)
  }

  warn(place: Place, text: string): void {
    this.#add(place, 'Warning', text)
  }

  /** Errors first, and then in the order of the files. */
  findings(): Finding[] {
    return [...this.#findings.values()].sort((a, b) => a.level.localeCompare(b.level) || byPlace(a, b))
  }

  unused(settings: readonly Setting[]): UnusedSettings[] {
    const entries = new Map(Object.keys(HEADINGS).map(reason => [reason, new Set<string>()]))
    for (const setting of settings.filter(one => !this.#used.has(idOf(one))).sort(byPlace)) {
      const reason = this.#reasons.get(idOf(setting)) ?? setting.unused ?? 'overridden'
      const name = isShown(setting, reason) ? setting.name : '(not shown, in case it is part of a secret)'
      entries.get(reason)?.add(idOf({ ...setting, name }))
    }
    return Object.entries(HEADINGS)
      .map(([reason, heading]) => ({ heading, entries: [...(entries.get(reason) ?? [])] }))
      .filter(group => group.entries.length > 0)
  }

  #add({ file, line }: Place, level: Finding['level'], text: string): void {
    this.#findings.set(`${file}:${line}:${text}`, { file, line, level, text })
  }
}

const byPlace = (a: Place, b: Place): number => a.file.localeCompare(b.file) || a.line - b.line
