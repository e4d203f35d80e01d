/** Two schema registries behind the port of schema sync. A subject is its number of versions. */
import { abortable } from '../../core/async/abort.ts'
import {
  type OpenSchemaSync,
  SchemaSyncError,
  type SchemaSyncSettings,
  type SubjectResult,
  type SubjectSelection,
} from '../ports/index.ts'
import type { CrashingProcess } from './crashing-process.ts'

type Side = 'source' | 'destination'

/** Link properties that enable schema sync. */
export const syncingSchemas = {
  'schema.sync.enable': 'true',
  'schema.sync.source.url': 'http://source:8081',
  'schema.sync.destination.url': 'http://destination:8081',
}

export class FakeRegistries {
  readonly source = new Map<string, number>()
  readonly destination = new Map<string, number>()
  /** By their names at the destination. */
  readonly locked = new Set<string>()
  readonly conflicts = new Set<string>()
  /** Subjects whose versions the source does not return. */
  readonly unreadable = new Set<string>()
  /** Subjects whose mode the destination does not let the link change back. */
  readonly unreleasable = new Set<string>()
  readonly outages = new Map<Side, 'refuses' | 'hangs'>()
  /** Called when a round has read the source. */
  afterRead: (() => Promise<void>) | undefined

  opener(process: CrashingProcess): OpenSchemaSync {
    return settings => ({
      preflight: signal => this.#reach(['source', 'destination'], signal),
      sync: (selection, signal) => this.#sync({ process, settings, selection }, signal),
      release: async (subjects, signal) => {
        await this.#reach(['destination'], signal)
        const errors = new Map<string, SchemaSyncError>()
        for (const subject of subjects)
          if (this.unreleasable.has(subject)) errors.set(subject, new SchemaSyncError('authorization', 'HTTP 403'))
          else await process.effect('release subject', () => this.locked.delete(settings.rename?.(subject) ?? subject))
        return errors
      },
      close: () => {},
    })
  }

  async #reach(sides: readonly Side[], signal: AbortSignal): Promise<void> {
    for (const side of sides) {
      if (this.outages.get(side) === 'hangs') await abortable(new Promise(() => {}), signal)
      if (this.outages.has(side)) throw new SchemaSyncError('unavailable', `the ${side} registry is down`)
    }
  }

  async #sync(
    round: { process: CrashingProcess; settings: SchemaSyncSettings; selection: SubjectSelection },
    signal: AbortSignal,
  ): Promise<SubjectResult[]> {
    const { process, settings, selection } = round
    await this.#reach(['source', 'destination'], signal)
    const wanted = [...this.source].filter(([name]) => selection.isSelected(name) && !selection.isReleased(name))
    await this.afterRead?.()
    await selection.beforeLock?.(wanted.map(([name]) => name))
    const results: SubjectResult[] = []
    for (const [subject, versions] of wanted) {
      const name = settings.rename?.(subject) ?? subject
      const error = this.#errorOf(subject)
      if (!this.locked.has(name)) await process.effect('lock subject', () => this.locked.add(name))
      if (!error && this.destination.get(name) !== versions)
        await process.effect('import schemas', () => this.destination.set(name, versions))
      const syncedVersions = this.destination.get(name) ?? 0
      results.push({
        subject,
        destinationSubject: name,
        isSelected: true,
        references: [],
        versions: this.unreadable.has(subject) ? undefined : versions,
        syncedVersions,
        error,
      })
    }
    return results
  }

  #errorOf(subject: string): SchemaSyncError | undefined {
    if (this.unreadable.has(subject)) return new SchemaSyncError('authorization', 'HTTP 403')
    return this.conflicts.has(subject) ? new SchemaSyncError('conflict', 'id 7 is taken') : undefined
  }
}
