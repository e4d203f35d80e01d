/** What a failover must know of the topics outside its consistency sets, before it stops any of them. */

import { within } from '../../../../core/async/time-limit.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { MirrorActionOptions } from '../../../../core/vocabulary/mirror-actions.ts'
import { selectsTopic, setsOf } from '../../../config/consistency-configs.ts'
import { unprotectedTopics } from '../../../consistency/outside-output.ts'
import { setOfMirror } from '../../../consistency/set-members.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { PlannedSet } from '../../../state/records/failover-record.ts'
import { canBeCut } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { RecoveryPlan } from './plan-recovery.ts'

type Context = Pick<OperationContext, 'desired' | 'clock' | 'runtime'>

export interface SetsRequest extends Pick<MirrorActionOptions, 'requireCut'> {
  readonly topics: readonly string[]
}

/** A log that has not responded by then counts with its last known producers. */
const READ_MS = 400

/** Resolves to the findings for a mirror. */
export async function planSets(
  { desired, clock, runtime }: Context,
  linkId: Uuid,
  { topics, requireCut = false }: SetsRequest,
  recovery: RecoveryPlan | undefined,
): Promise<(record: MirrorRecord) => PlannedSet | undefined> {
  const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
  const sets = new Set(mirrors.filter(canBeCut).flatMap(record => setOfMirror(desired, record) ?? []))
  const running = runtime(linkId)?.sets
  if (running && sets.size > 0) await within(running.topics.readProducers(), clock, READ_MS).catch(() => {})
  const all = setsOf(desired.link(linkId)?.configs)
  const planned = new Map<string | undefined, PlannedSet>()
  for (const set of sets) {
    const cut = desired.cut(linkId, set.name)
    const newer = mirrors.filter(
      ({ sourceTopic, serial = 0 }) => !selectsTopic(set, sourceTopic) && serial > (cut?.others?.lastSerial ?? -1),
    )
    planned.set(set.name, {
      requiresCut: requireCut,
      outsideWrite: running?.tracker(set.name).outside.outsideWrite(set, all),
      unprotected: unprotectedTopics(cut, all, name => recovery?.protects(name) === true),
      unread: listed(newer.map(({ mirrorTopic }) => mirrorTopic)),
    })
  }
  return record => planned.get(setOfMirror(desired, record)?.name)
}
