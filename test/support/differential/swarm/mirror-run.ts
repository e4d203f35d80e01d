/** One history of the swarm while it runs: its source topic, and what the oracle must remember of its mirror. */
import { messageOf } from '../../../../src/core/errors.ts'
import type { HistoryEntry } from '../../scenarios/mirror-link.ts'
import type { Step } from '../history.ts'
import { TopicRun } from '../topic-run.ts'
import type { Configs } from './options.ts'
import type { Evidence, Finding, Past, View } from './oracle.ts'
import type { SwarmHistory } from './plan.ts'
import type { Site } from './site.ts'

export class MirrorRun {
  readonly history: SwarmHistory
  readonly source: TopicRun<SwarmHistory>
  /** The first finding of each kind. */
  readonly findings = new Map<Finding['kind'], string>()
  sourceConfigs: Configs
  events: readonly HistoryEntry[] = []
  isPaused = false
  stop: Evidence['stop']
  /** The last views of a source topic that was deleted, by TOPIC-PARTITION. */
  lastSourceViews: Readonly<Record<string, View>> | undefined
  isDeleted = false
  forwardedCount = 0
  readonly #log: (text: string) => void
  #pasts: Past[] = []

  constructor(history: SwarmHistory, site: Site, log: (text: string) => void) {
    this.#log = log
    this.history = history
    this.sourceConfigs = history.configs
    this.source = new TopicRun(history, site.source, { side: site.mirror, topic: history.mirror })
    while (this.source.ledgers.length < history.partitions) this.source.ledgers.push(new Map())
  }

  /** The names of the mirror's partitions, if it has all of the source's. */
  get partitions(): string[] {
    return this.source.ledgers.map((_, index) => `${this.history.mirror}-${index}`)
  }

  get isMirroring(): boolean {
    return !this.stop && !this.isDeleted && !this.lastSourceViews
  }

  pastOf(partition: number): Past {
    this.#pasts[partition] ??= { firstOffset: 0, held: new Set() }
    return this.#pasts[partition]
  }

  /** Call it whenever the mirror is created, while nothing is written to the source. */
  begin(): void {
    const spec = this.history.link.configs['mirror.start.offset.spec']
    const timeMs = spec === undefined ? 0 : spec === 'latest' ? Infinity : Date.parse(spec)
    this.#pasts = this.source.ledgers.map(ledger => {
      const lastOfKey = new Map(ledger.entries().map(([offset, { key }]) => [key, offset]))
      // The source's search finds only a record that it still has.
      const isThere = (offset: number, key: string | null) =>
        this.source.policy === 'delete' || lastOfKey.get(key) === offset
      const first = ledger
        .entries()
        .find(([at, one]) => one.timestamp >= timeMs && one.value && one.producer === undefined && isThere(at, one.key))
      return { firstOffset: timeMs === 0 ? 0 : (first?.[0] ?? Math.max(-1, ...ledger.keys()) + 1), held: new Set() }
    })
    this.events = []
    this.isPaused = false
  }

  /** A forwarded write that fails may or may not reach the source, which the oracle allows for. */
  async play(steps: readonly Step[], { mayForward }: { mayForward: boolean }): Promise<void> {
    for (const step of steps) {
      if (step.op === 'configure') this.sourceConfigs = { ...this.sourceConfigs, ...step.configs }
      if (step.op !== 'write' || !step.isForwarded) await this.source.play([step])
      else if (mayForward)
        await this.source.play([step]).then(
          () => this.forwardedCount++,
          error => this.#log(`a forwarded write to ${this.history.mirror} failed: ${messageOf(error).split('\n', 1)}`),
        )
    }
  }

  report({ kind, text }: Finding): void {
    if (this.findings.has(kind)) return
    this.findings.set(kind, text)
    this.#log(`[${kind}] ${text}`)
  }

  /** Everything that is needed to understand the findings. */
  describe(): string {
    const { topic, link, configs, mirrorConfigs, rounds, ending } = this.history
    return [
      ...[...this.findings].map(([kind, text]) => `${topic} [${kind}] ${text}`),
      `${ending} after ${rounds.length} rounds: ${rounds.map(round => round.chore ?? (round.isPaused ? 'paused' : '-')).join(' ')}`,
      `link: ${JSON.stringify(link.configs)}`,
      `source: ${JSON.stringify(configs)}`,
      `mirror: ${JSON.stringify(mirrorConfigs)}`,
      ...this.events.toReversed().map(({ event, reason }) => `${event}: ${reason}`),
    ].join('\n    ')
  }
}
