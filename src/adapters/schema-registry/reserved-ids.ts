/**
 * Keeps the ids that the destination assigns apart from the source's, and proves that it keeps imported ids.
 *
 * A registry assigns the id after its highest. Without a reservation, the first schema that an application registers
 * in the destination would take the id that the source assigns next. The reservation is a soft-deleted placeholder
 * schema with a much higher id, so it needs no state in Lockstep and also protects a failover from a dead source.
 */
import { randomUUID } from 'node:crypto'
import { checkRemoval } from '../../core/vocabulary/evidence.ts'
import { SchemaSyncError } from '../../link/ports/index.ts'
import type { Entry } from './catalog.ts'
import type { SchemaVersion } from './registry-client.ts'
import { RefusedRequest } from './registry-http.ts'
import type { RegistryPair } from './registry-pair.ts'
import { contextOf, isOwnSubject, nameOf, OWN_PREFIX, qualified } from './subject-names.ts'

/** The ids that are left to the source. The reservation is renewed when half of them are used. */
const RESERVED_IDS = 100_000
const ID_MAX = 2 ** 31 - 1
const RESERVATION = `${OWN_PREFIX}reserved-ids`
/** A full registry has the same status as one that cannot import, and no documented error code. */
const FULL = /\(.*(limit|quota|maximum|exceed|too many)/i
const PROBE = `${OWN_PREFIX}probe-`
/** A registry that ignores versions would assign 1. */
const PROBE_VERSION = 7
/** An older probe was left by a node that crashed. */
const PROBE_AGE_MS_MAX = 600_000

/** `context` is the destination's. The catalogs have been scanned. */
export async function reserveIds(pair: RegistryPair, context: string): Promise<void> {
  const { client, catalog } = pair.destination
  const subject = qualified(context, RESERVATION)
  const last = await lastReservation(pair, context)
  if (last && sourceEntries(pair, context).every(entry => isApart(last, entry))) {
    if (last.isDeleted) return
    await client.softDelete(last)
  } else {
    const reservation = placeholder(subject, (last?.version ?? PROBE_VERSION - 1) + 1, await freeId(pair, context))
    try {
      await importPlaceholder(pair, reservation)
    } catch (error) {
      if (!last && error instanceof SchemaSyncError && error.failure === 'ids-ignored') await remove(pair, subject)
      throw error
    }
    await client.softDelete(reservation)
  }
  await client.endImport(subject)
  await catalog.read(subject)
}

/**
 * The source's own reservation may lie above, or two links in opposite directions would raise each other's for ever.
 * If it lies nearby, both registries assign the same ids.
 */
const isApart = (reservation: Entry, { id, subject }: Entry): boolean =>
  (isOwnSubject(subject) ? Math.abs(reservation.id - id) : reservation.id - id) >= RESERVED_IDS / 2

/** Imports a placeholder under a subject of its own, and removes it. */
export async function probeImport(pair: RegistryPair, context: string, nowMs: number): Promise<void> {
  const subject = qualified(context, `${PROBE}${nowMs}-${randomUUID().slice(0, 8)}`)
  // A registry may bind an id to its schema for good, so the source must never assign this one.
  const id = (await lastReservation(pair, context))?.id ?? (await freeId(pair, context))
  try {
    await importPlaceholder(pair, placeholder(subject, PROBE_VERSION, id))
  } catch (error) {
    await remove(pair, subject).catch(() => {})
    throw error
  }
  await remove(pair, subject)
}

export async function removeAbandonedProbes(pair: RegistryPair, nowMs: number): Promise<void> {
  for (const subject of pair.destination.catalog.subjects) {
    const name = nameOf(subject)
    if (name.startsWith(PROBE) && Number.parseInt(name.slice(PROBE.length), 10) < nowMs - PROBE_AGE_MS_MAX)
      await remove(pair, subject).catch(error => {
        // The probe of another link may lie in a context that this link's user cannot change.
        if (!(error instanceof RefusedRequest)) throw error
      })
  }
}

async function lastReservation(
  { destination: { catalog } }: RegistryPair,
  context: string,
): Promise<Entry | undefined> {
  const subject = qualified(context, RESERVATION)
  if (!catalog.subjects.has(subject)) return undefined
  return [...(catalog.known(subject) ?? (await catalog.read(subject))).values()].sort((a, b) => b.id - a.id)[0]
}

const sourceEntries = (pair: RegistryPair, context: string): Entry[] =>
  [...pair.source.catalog.all()].filter(({ subject }) => contextOf(pair.destinationSubjectOf(subject)) === context)

const highestId = (entries: readonly Entry[]): number => entries.reduce((highest, { id }) => Math.max(highest, id), 0)

async function freeId(pair: RegistryPair, context: string): Promise<number> {
  const { catalog } = pair.destination
  const taken = [...catalog.all()].filter(({ subject }) => contextOf(subject) === context)
  const highest = highestId([...sourceEntries(pair, context), ...taken])
  for (let id = highest + RESERVED_IDS; id <= ID_MAX - RESERVED_IDS; id += RESERVED_IDS)
    if (!(await catalog.holderOf(id, qualified(context, RESERVATION)))) return id
  throw new SchemaSyncError('conflict', `the id ${highest} leaves no room for new ids in the destination registry`)
}

/** The text depends only on the id, so that a repeated import means the same schema. */
const placeholder = (subject: string, version: number, id: number): SchemaVersion => ({
  subject,
  version,
  id,
  schemaType: 'AVRO',
  schema: JSON.stringify({ type: 'record', name: `LockstepReservedId${id}`, fields: [] }),
  references: [],
})

async function importPlaceholder({ destination: { client } }: RegistryPair, schema: SchemaVersion): Promise<void> {
  const { subject, id, version } = schema
  if (contextOf(subject) !== '' && !(await client.hasContexts()))
    throw new SchemaSyncError(
      'rejected',
      `the destination registry has no contexts, so it cannot hold the context "${contextOf(subject)}"; ` +
        'sync only subjects of the default context, into the default context',
    )
  const explained = (error: unknown): never => {
    const isUnsupported = error instanceof RefusedRequest && [400, 404, 405, 422, 501].includes(error.status ?? 0)
    throw isUnsupported ? idsIgnored(error.message) : error
  }
  await client.startImport(subject).catch(explained)
  const assigned = await client.register(schema).catch(async error => {
    if (!(error instanceof RefusedRequest && error.status === 422 && FULL.test(error.message))) return explained(error)
    await client.endImport(subject)
    throw new SchemaSyncError(
      'rejected',
      `${error.message}; if it has reached its limit of schemas, raise the limit or delete some`,
    )
  })
  if (assigned !== id) throw idsIgnored(`it assigned the id ${assigned} to a schema that was imported with ${id}`)
  if (!(await client.versions(subject, { deleted: true })).includes(version))
    throw idsIgnored('it assigned another version to an imported schema')
}

const idsIgnored = (evidence: string): SchemaSyncError =>
  new SchemaSyncError(
    'ids-ignored',
    `the destination registry does not import schemas with their ids and versions: ${evidence}. ` +
      'Use a registry that supports IMPORT mode for a subject, and allow mode changes (mode.mutability=true)',
  )

async function remove({ destination: { client } }: RegistryPair, subject: string): Promise<void> {
  checkRemoval('subject', [nameOf(subject)], { reason: 'reserved_name', pattern: new RegExp(`^${OWN_PREFIX}`) })
  try {
    await client.purge(subject)
  } finally {
    await client.endImport(subject)
  }
}
