/** One round of the sync: compares the subjects, imports versions after their references, then repeats deletes. */
import { mapBounded } from '../../core/async/bounded-work.ts'
import {
  type SchemaFailure,
  SchemaSyncError,
  type SubjectResult,
  type SubjectSelection,
} from '../../link/ports/index.ts'
import type { VersionName } from './registry-client.ts'
import type { RegistryPair } from './registry-pair.ts'
import { reserveIds } from './reserved-ids.ts'
import type { SubjectChecks } from './subject-checks.ts'
import { SubjectCopy } from './subject-copy.ts'
import { contextOf, isOwnSubject } from './subject-names.ts'

export const SUBJECTS_IN_FLIGHT = 8

/** These would fail for every subject, so they end the call. */
const REGISTRY_FAILURES: readonly SchemaFailure[] = ['unavailable', 'authentication', 'configuration']

/** Returns an error that concerns one subject, and throws any other. */
export function subjectErrorOf(error: unknown): SchemaSyncError {
  if (error instanceof SchemaSyncError && !REGISTRY_FAILURES.includes(error.failure)) return error
  throw error
}

/** The catalogs have been scanned. */
export async function runRound(
  pair: RegistryPair,
  selection: SubjectSelection,
  checks: SubjectChecks,
): Promise<SubjectResult[]> {
  const compared = await compareWithReferences(pair, selection, checks)
  // A released subject is compared only to learn which of its versions others may refer to.
  const unreleased = [...compared.values()].filter(({ subject }) => !selection.isReleased(subject))
  const copies = await reserveContexts(pair, withoutSharedNames(unreleased))
  // A subject in conflict may be locked by another link, so this one must not release it.
  await selection.beforeLock?.(copies.flatMap(({ subject, error }) => (error ? [] : subject)))

  await importVersions(copies, ({ subject, version }) => compared.get(subject)?.has(version) ?? false, selection)
  await forEach(copies, copy => copy.verify())
  await repeatDeletes(copies)
  const due = checks.dueForFirstCheck(copies.map(({ subject }) => subject))
  await forEach(copies, copy => copy.configure(due.has(copy.subject)))
  checks.record(unreleased)
  for (const copy of copies) copy.checkStored()

  return unreleased.map(({ subject, destinationSubject, references, versions, syncedVersions, error }) => ({
    subject,
    destinationSubject,
    isSelected: selection.isSelected(subject),
    references,
    versions,
    syncedVersions,
    error,
  }))
}

async function compareWithReferences(
  pair: RegistryPair,
  { isSelected, isReleased, isUrgent }: SubjectSelection,
  checks: SubjectChecks,
): Promise<Map<string, SubjectCopy>> {
  const compared = new Map<string, SubjectCopy>()
  const due = checks.dueForComparison()
  let subjects = [...pair.source.catalog.subjects].filter(
    one => isSelected(one) && !isReleased(one) && !isOwnSubject(one),
  )
  while (subjects.length > 0) {
    const copies = subjects.map(subject => new SubjectCopy(pair, subject))
    for (const copy of copies) compared.set(copy.subject, copy)
    await forEach(copies, copy => copy.compare(isUrgent?.(copy.subject) || due.has(copy.subject)))
    const references = copies.flatMap(copy => (isReleased(copy.subject) ? [] : copy.references))
    subjects = [...new Set(references)].filter(subject => !compared.has(subject))
  }
  return compared
}

/** Renaming and contexts can give two subjects one name, and their versions would then be mixed. */
function withoutSharedNames(copies: readonly SubjectCopy[]): SubjectCopy[] {
  const byName = Map.groupBy(copies, copy => copy.destinationSubject)
  return copies.filter(copy => {
    const other = byName.get(copy.destinationSubject)?.find(one => one !== copy)
    if (other)
      copy.error = new SchemaSyncError(
        'conflict',
        `"${other.subject}" would also be named "${copy.destinationSubject}" in the destination; exclude one of them`,
      )
    return !other
  })
}

/** Returns the subjects that may be written. A context that fails does not stop the others. */
async function reserveContexts(pair: RegistryPair, copies: readonly SubjectCopy[]): Promise<SubjectCopy[]> {
  const byContext = Map.groupBy(copies, copy => contextOf(copy.destinationSubject))
  const reserved: SubjectCopy[][] = []
  for (const [context, members] of byContext) {
    try {
      await reserveIds(pair, context)
      reserved.push(members)
    } catch (error) {
      if (byContext.size === 1) throw error
      for (const copy of members) copy.error = subjectErrorOf(error)
    }
  }
  return reserved.flat()
}

async function importVersions(
  copies: readonly SubjectCopy[],
  isCopied: (reference: VersionName) => boolean,
  { isReleased }: SubjectSelection,
): Promise<void> {
  for (let hasAdvanced = true; hasAdvanced;) {
    hasAdvanced = false
    await forEach(copies, async copy => {
      // A version that fails does not hold back later ones, which records may need.
      while (await copy.importNext(isCopied).catch(error => noteError(copy, error))) hasAdvanced = true
    })
    if (hasAdvanced) continue
    const skipped = copies.filter(copy => copy.skipBlocked(isCopied, isReleased))
    hasAdvanced = skipped.length > 0
  }
}

/** A registry refuses to delete a version that a live one refers to, so referring versions go first. */
async function repeatDeletes(copies: readonly SubjectCopy[]): Promise<void> {
  const keyOf = ({ subject, version }: VersionName) => `${version} ${subject}`
  const pending = new Set(copies.flatMap(copy => copy.deletions))
  while (pending.size > 0) {
    const referenced = new Set([...pending].flatMap(({ references }) => references.map(keyOf)))
    const unreferenced = [...pending].filter(entry => !referenced.has(keyOf(entry)))
    const next = unreferenced.length > 0 ? unreferenced : [...pending]
    const bySubject = Map.groupBy(next, ({ subject }) => subject)
    await forEach(copies, async copy => {
      for (const { version } of bySubject.get(copy.subject) ?? []) await copy.softDelete(version)
    })
    for (const entry of next) pending.delete(entry)
  }
}

async function forEach(copies: readonly SubjectCopy[], step: (copy: SubjectCopy) => Promise<void>): Promise<void> {
  await mapBounded(copies, SUBJECTS_IN_FLIGHT, copy => step(copy).catch(error => noteError(copy, error)))
}

function noteError(copy: SubjectCopy, error: unknown): true {
  const subjectError = subjectErrorOf(error)
  copy.error ??= subjectError
  return true
}
