/** Two fake registries and a sync between them. */
import type { TestContext } from 'node:test'
import { systemClock } from '../../../core/async/clock.ts'
import type { SchemaSyncSettings, SubjectSelection } from '../../../link/ports/index.ts'
import { openSchemaSync } from '../schema-sync.ts'
import { isOwnSubject } from '../subject-names.ts'
import { type FakeRegistry, startFakeRegistry } from './fake-registry.ts'

export const { signal } = new AbortController()

export const settingsOf = (source: string, destination: string): SchemaSyncSettings => ({
  source: { prefix: 'source.', properties: { 'source.url': source } },
  destination: { prefix: 'destination.', properties: { 'destination.url': destination } },
  context: undefined,
  requestTimeoutMs: 30_000,
  requestsPerSecondMax: Number.POSITIVE_INFINITY,
})

export async function syncFixture(t: TestContext, settings: Partial<SchemaSyncSettings> = {}) {
  const [source, destination] = [await startFakeRegistry(), await startFakeRegistry()]
  t.after(source.close)
  t.after(destination.close)
  const open = () =>
    openSchemaSync(
      { ...settingsOf(source.url, destination.url), ...settings },
      { secrets: undefined, clock: systemClock },
    )
  let sync = open()
  const released = new Set<string>()
  const round = (selection: Partial<SubjectSelection> = {}) =>
    sync.sync({ isSelected: () => true, isReleased: subject => released.has(subject), ...selection }, signal)
  return {
    source,
    destination,
    round,
    /** Runs a round, and returns the failures by subject. */
    failures: async (selection?: Partial<SubjectSelection>) =>
      Object.fromEntries(
        (await round(selection)).flatMap(one => (one.error ? [[one.subject, one.error.failure]] : [])),
      ),
    preflight: () => sync.preflight(signal),
    release(...subjects: string[]) {
      for (const subject of subjects) released.add(subject)
      return sync.release(subjects, signal)
    },
    restart() {
      sync = open()
    },
  }
}

/** One sorted line for each version, without those of the sync itself. */
export const contentOf = (registry: FakeRegistry): string[] =>
  registry
    .versionsOf()
    .filter(({ subject }) => !isOwnSubject(subject))
    .map(one => `${one.subject} v${one.version} #${one.id} ${one.schema}${one.isDeleted ? ' deleted' : ''}`)
    .sort()

export const writesOf = ({ requests }: FakeRegistry): string[] =>
  requests.filter(request => /^(PUT|DELETE|POST \S+\/versions$)/.test(request))

export const referring = (schema: string, subject: string, version = 1) => ({
  schema,
  references: [{ name: 'referenced', subject, version }],
})
