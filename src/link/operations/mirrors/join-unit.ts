/**
 * Records which topics a promote or reverse with `together` stops as one unit, in constant space per topic. Each member
 * stores the id of the unit.
 */
import { createHash } from 'node:crypto'
import type { Uuid } from '../../../core/uuid.ts'
import { hasStopped } from '../../state/records/mirror-phase.ts'
import { type MirrorRecord, UNIT_ID_PREFIX } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../../tasks/engine-parts.ts'

/** Called when the request accepts a topic. Resolves to a function that gives the `together` field for its record. */
export type JoinUnit = () => Promise<(record: MirrorRecord) => readonly string[]>

/** Repeating a request gives the same id. */
export const unitIdOf = (topics: readonly string[]): string =>
  UNIT_ID_PREFIX + createHash('sha256').update(topics.toSorted().join()).digest('base64url').slice(0, 22)

/**
 * The first call marks all members in one write, so that a member whose request is rejected blocks the others. `topics`
 * is empty for a request without `together`. A topic stays in its earlier units while they have a pending member.
 */
export function unitJoiner(
  { desired, changes }: Pick<EngineParts, 'desired' | 'changes'>,
  linkId: Uuid,
  topics: readonly string[],
): JoinUnit {
  const join: JoinUnit = async () => {
    const pending = new Set(desired.mirrorsOf(linkId).flatMap(record => (isPending(record) ? record.together : [])))
    const kept = (record: MirrorRecord): readonly string[] =>
      record.together.filter(entry => isPending(record) || pending.has(entry))
    if (topics.length < 2) return kept
    const unitId = unitIdOf(topics)
    const marked = (record: MirrorRecord): readonly string[] => [...new Set([...kept(record), unitId])]
    await changes.updateTogether(
      topics.map(mirrorTopic => ({ linkId, mirrorTopic })),
      record => (hasStopped(record) ? record : { ...record, together: marked(record) }),
    )
    return marked
  }
  let joined: ReturnType<JoinUnit> | undefined
  return () => {
    joined ??= join()
    return joined
  }
}

const isPending = ({ state }: MirrorRecord): boolean => state === 'PENDING_STOPPED' || state === 'PENDING_SYNCHRONIZE'
