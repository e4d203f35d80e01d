/** Refuses the requests that would lose a cut for good, and warns of those that give one up until the next is found. */
import { messageOf } from '../../core/errors.ts'
import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import { coded, type Warning } from '../../core/vocabulary/warnings.ts'
import { linkError } from '../api/errors.ts'
import { SETS_KEY, setsOf } from '../config/consistency-configs.ts'
import { cutOfMirror, mirrorsInCut } from '../state/cut-visibility.ts'
import type { DesiredState } from '../state/desired-state.ts'
import type { LinkHealth } from '../state/link-health.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import type { LinkRecord } from '../state/records/link-record.ts'
import { canBeCut, isStopping } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { FALLBACK_OPTION } from './cut-decision.ts'
import { covers, membersOf, setOfMirror } from './set-members.ts'

const validCuts = (desired: DesiredState, linkId: Uuid): CutRecord[] =>
  desired.cutsOf(linkId).filter(({ phase }) => phase === 'cut')

function leftOut(desired: DesiredState, cut: CutRecord, topics: readonly string[]): string[] {
  const named = new Set(topics)
  return mirrorsInCut(desired, cut).flatMap(({ record }) =>
    named.has(record.mirrorTopic) || isStopping(record) ? [] : record.mirrorTopic,
  )
}

/** Rejects with MIRROR_CANNOT_STOP if the failover of these topics could not end the mirror's set at its cut. */
export async function assertCanEndAtCut(
  { desired, tailExports }: Pick<EngineParts, 'desired' | 'tailExports'>,
  record: MirrorRecord,
  topics: readonly string[],
): Promise<void> {
  const cut = cutOfMirror(desired, record)
  if (cut?.phase !== 'cut' || isStopping(record)) return
  const refuse = (problem: string): never => {
    const reason = `it belongs to the consistency set "${cut.set}", ${problem}, or give up the consistent cut with ${FALLBACK_OPTION}`
    throw linkError('MIRROR_CANNOT_STOP', { topic: record.mirrorTopic, reason })
  }
  const missing = leftOut(desired, cut, topics)
  if (missing.length > 0) refuse(`which fails over as a whole. Also name ${listed(missing)}`)
  await tailExports
    ?.assertWritable?.()
    .catch(error =>
      refuse(
        `whose hidden records cannot be exported: ${messageOf(error)}. ` +
          'Make lockstep.export.directory writable on the link coordinator',
      ),
    )
}

/** The topics of each set among these. They must stop together, because the first one to stop ends the cut. */
export function unitsOfSets(desired: DesiredState, linkId: Uuid, topics: readonly string[]): string[][] {
  const bySet = Map.groupBy(topics, topic => {
    const record = desired.mirror(linkId, topic)
    return record && canBeCut(record) ? setOfMirror(desired, record) : undefined
  })
  bySet.delete(undefined)
  return [...bySet.values()]
}

/** For a promote or a reverse of these topics. */
export const splitSetWarnings = (desired: DesiredState, linkId: Uuid, topics: readonly string[]): Warning[] =>
  validCuts(desired, linkId).flatMap(cut => {
    const left = leftOut(desired, cut, topics)
    const isTouched = mirrorsInCut(desired, cut).some(({ record }) => topics.includes(record.mirrorTopic))
    return coded(
      'CUT_GIVEN_UP',
      isTouched &&
        left.length > 0 &&
        `The consistency set "${cut.set}" loses its cut, because the request leaves out ${listed(left)}.`,
    )
  })

/** For new properties of a link. Throws LINK_CONFIG_INVALID if the source could not supply another cut. */
export function checkSetChanges(
  desired: DesiredState,
  { linkId, configs }: Pick<LinkRecord, 'linkId' | 'configs'>,
  health: LinkHealth | undefined,
): Warning[] {
  const lost = validCuts(desired, linkId).filter(cut => {
    const set = setsOf(configs).find(({ name }) => name === cut.set)
    const members = set && membersOf(desired, linkId, set, configs)
    return !members || members.problem !== undefined || !covers(cut, members)
  })
  if (lost.length === 0) return []
  const names = listed(lost.map(({ set }) => `"${set}"`))
  if (health?.failure !== undefined) {
    const problem =
      `would lose the cut of ${names} with this change, and the link cannot reach its source to find another. ` +
      'Fail over first, or wait for the source'
    throw linkError('LINK_CONFIG_INVALID', { key: SETS_KEY, problem })
  }
  return coded('CUT_GIVEN_UP', `The change gives up the cut of ${names}, and shows the records beyond it.`)
}
