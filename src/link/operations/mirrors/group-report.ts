/** Compares the synced groups with the source for a promote or reverse: what it waits for, and what it cannot move. */

import { retryUntil } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow, GroupOffsetAge } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { groupsOf } from '../../runtime/group-rounds.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { hasSourceOffsets } from '../../state/records/mirror-phase.ts'
import { groupKinds } from '../../tasks/groups/group-kinds.ts'
import { type GroupComparison, type GroupsBehind, groupsBehind } from '../../tasks/groups/group-offsets-sync.ts'
import { rewindReason, skipReason } from '../../tasks/groups/plan-group.ts'
import { sourcePartitions } from '../../tasks/groups/synced-topics.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'linkChanges' | 'destination' | 'admin' | 'clock' | 'logger' | 'runtime' | 'undisturbed' | 'journal'
>

/** A reverse waits this long for a group coordinator of the source that is loading, or for a transaction. */
const COORDINATOR_WAIT_MS = 5000

/** Never rejects. The result is empty if the link syncs no groups. */
async function compare(context: Context, linkId: Uuid, topics: readonly string[]): Promise<GroupComparison[]> {
  const { source, configs, groupStates, sides } = context.runtime(linkId) ?? {}
  const mirrors = topics.flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
  if (!source || !groupStates || !sides || !configs?.must('consumer.offset.sync.enable') || mirrors.length === 0)
    return []
  const signal = AbortSignal.timeout(configs.must('request.timeout.ms'))
  const stable = { topics: sourcePartitions(mirrors) }
  const byKind = groupKinds.map(kind =>
    groupsBehind(
      { ...groupsOf(context, { linkId, source, configs, groupStates, sides }, kind), signal, stable },
      mirrors,
    ).catch((error): GroupComparison => ({ byTopic: new Map(), problem: messageOf(error) })),
  )
  return await Promise.all(byKind)
}

const problemOf = (compared: readonly GroupComparison[]): string | undefined =>
  compared.find(({ problem }) => problem !== undefined)?.problem

const unstableIn = (compared: readonly GroupComparison[], topic?: string): string | undefined =>
  compared.flatMap(({ unstable = [] }) => unstable).find(each => each.topic === (topic ?? each.topic))?.message

function groupsIn(compared: readonly GroupComparison[], topic: string): GroupsBehind {
  const found = compared.flatMap(({ byTopic }) => byTopic.get(topic) ?? [])
  return {
    behind: found.flatMap(({ behind }) => behind).sort(),
    inUse: found.flatMap(({ inUse }) => inUse).sort(),
    committing: found.flatMap(({ committing }) => committing).sort(),
    rewound: found.flatMap(({ rewound }) => rewound),
    skipping: found.flatMap(({ skipping }) => skipping),
  }
}

/** Resolves to a function that adds the report to the row of one of these topics. */
export async function reportGroups(
  context: Context,
  linkId: Uuid,
  topics: readonly string[],
): Promise<(row: AlterMirrorRow) => AlterMirrorRow> {
  const compared = await compare(context, linkId, topics)
  const problem = problemOf(compared)
  return row => {
    if (compared.length === 0) return row
    const { behind, inUse, committing, rewound, skipping } = groupsIn(compared, row.mirrorTopicName)
    // A group with members here continues at its own position, so it does not hold up a promote.
    const conflicts = rewound
      .filter(({ group }) => !inUse.includes(group))
      .map(
        ({ group, ...rewind }): GroupOffsetAge => ({
          group,
          state: 'CONFLICT',
          ageMs: null,
          reason: rewindReason(group, rewind),
        }),
      )
    const blocker = problem === undefined ? conflicts[0]?.reason : `the source's group offsets are unknown: ${problem}`
    const warnings = [...(row.warnings ?? [])]
    if (blocker) warnings.push(...coded('GROUPS_NOT_SYNCED', `The final offset sync waits, because ${blocker}.`))
    const skip = skipping.find(({ group }) => !inUse.includes(group))
    warnings.push(...coded('GROUP_SKIPS_RECORDS', skip && `The ${skipReason(skip.group, skip)}.`))
    // The transaction of a running application ends by itself, so it is no blocker yet.
    const unstable = unstableIn(compared, row.mirrorTopicName)
    const unverified = compared.find(ofKind => ofKind.unverified !== undefined)?.unverified
    const waits = unstable && `The final offset sync waits for ${unstable}.`
    warnings.push(...coded('GROUP_COMMITS_PENDING', waits), ...coded('GROUP_COMMITS_UNKNOWN', unverified))
    if (committing.length > 0)
      warnings.push(
        ...coded(
          'GROUPS_ACTIVE',
          `These groups committed at the source in the last minute: ${listed(committing)}. ${LATE_COMMITS}`,
        ),
      )
    return {
      ...row,
      partitions: row.partitions.map(each => ({ ...each, waitingFor: each.waitingFor ?? blocker ?? null })),
      groupsBehind: behind,
      groupsInUse: inUse,
      ...(conflicts.length > 0 && { groupOffsets: conflicts }),
      warnings,
    }
  }
}

const LATE_COMMITS = 'Stop their consumers there: commits after the final sync are not copied.'

/** Rejects with MIRROR_CANNOT_REVERSE if the groups of this topic would block or be harmed by its reverse. */
export type GroupGuard = (topic: string) => Promise<void>

/**
 * A reverse makes the source read-only before the final sync, so it must not begin if that sync would wait. Afterwards
 * the other side copies this cluster's offsets, so a client's would move the group on both clusters. The groups are
 * read once for the request, on first use.
 */
export function groupGuard(
  context: Context,
  linkId: Uuid,
  { topics, together }: { readonly topics: readonly string[]; readonly together: boolean },
): GroupGuard {
  const { desired, clock } = context
  const read = async (): Promise<(topic: string) => string | undefined> => {
    const unbegun = topics.filter(topic => {
      const record = desired.mirror(linkId, topic)
      return hasSourceOffsets(record) && record?.state !== 'PENDING_SYNCHRONIZE'
    })
    const untilMs = clock.monotonicMs() + COORDINATOR_WAIT_MS
    const compared = await retryUntil({ clock, untilMs }, async () => {
      const found = await compare(context, linkId, unbegun)
      const problem = problemOf(found)
      if (problem !== undefined) throw new Error(`the source's group offsets are unknown: ${problem}`)
      const unstable = unstableIn(found)
      if (unstable !== undefined && clock.monotonicMs() < untilMs) throw new Error(unstable)
      return found
    })
    const reasonOf = (topic: string): string | undefined => {
      const {
        rewound: [rewind],
        skipping: [skip],
      } = groupsIn(compared, topic)
      if (rewind) return rewindReason(rewind.group, rewind)
      return skip ? skipReason(skip.group, skip) : unstableIn(compared, topic)
    }
    const ofUnit = together ? unbegun.map(reasonOf).find(Boolean) : undefined
    return topic => ofUnit ?? reasonOf(topic)
  }
  let reasons: ReturnType<typeof read> | undefined
  return async topic => {
    reasons ??= read().catch(error => () => messageOf(error))
    const reason = (await reasons)(topic)
    if (reason !== undefined) throw linkError('MIRROR_CANNOT_REVERSE', { topic, reason })
  }
}
