/** The link's port for schema sync, over two registries with the REST API of Confluent Schema Registry. */
import { abortable } from '../../core/async/abort.ts'
import { mapAll, mapBounded } from '../../core/async/bounded-work.ts'
import { SerialQueue } from '../../core/async/serial-queue.ts'
import type { SchemaSync, SchemaSyncError, SchemaSyncSettings } from '../../link/ports/index.ts'
import type { RegistryEnvironment } from './registry-access.ts'
import { RegistryHttp } from './registry-http.ts'
import { RegistryPair } from './registry-pair.ts'
import { probeImport, removeAbandonedProbes } from './reserved-ids.ts'
import { SubjectChecks } from './subject-checks.ts'
import { runRound, SUBJECTS_IN_FLIGHT, subjectErrorOf } from './sync-round.ts'

export function openSchemaSync(settings: SchemaSyncSettings, environment: RegistryEnvironment): SchemaSync {
  const { clock } = environment
  const source = new RegistryHttp('source', settings, environment)
  const destination = new RegistryHttp('destination', settings, environment)
  const pair = new RegistryPair(settings, { source, destination })
  const checks = new SubjectChecks()
  const queue = new SerialQueue()

  const connected = <T>(registries: readonly RegistryHttp[], signal: AbortSignal, work: () => Promise<T>): Promise<T> =>
    abortable(
      queue.run(async () => {
        signal.throwIfAborted()
        try {
          for (const registry of registries) await registry.open(signal)
          return await work()
        } finally {
          for (const registry of registries) registry.close()
        }
      }),
      signal,
    )

  const scan = async (): Promise<void> => {
    await mapAll([pair.source, pair.destination], ({ catalog }) => catalog.scan())
    pair.globalConfig = await pair.destination.client.config()
    checks.noteGlobalSettings(JSON.stringify([await pair.source.client.compatibility(), pair.globalConfig]))
    await removeAbandonedProbes(pair, clock.nowMs())
  }

  return {
    preflight: signal =>
      connected([source, destination], signal, async () => {
        await scan()
        await probeImport(pair, settings.context ?? '', clock.nowMs())
      }),
    sync: (selection, signal) =>
      connected([source, destination], signal, async () => {
        await scan()
        return runRound(pair, selection, checks)
      }),
    release: (subjects, signal) =>
      connected([destination], signal, async () => {
        const errors = new Map<string, SchemaSyncError>()
        await mapBounded(subjects, SUBJECTS_IN_FLIGHT, subject =>
          pair.destination.client.endImport(pair.destinationSubjectOf(subject)).catch(error => {
            errors.set(subject, subjectErrorOf(error))
          }),
        )
        return errors
      }),
    close() {
      source.close()
      destination.close()
    },
  }
}
