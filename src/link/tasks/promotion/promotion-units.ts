/** Groups the mirrors with a pending promote into units that stop together, and finds what blocks each unit. */

import { hasStopped, phaseOf } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

export interface PromotionUnit {
  /** PENDING_STOPPED, not decided yet. */
  readonly records: readonly MirrorRecord[]
  /** Names a member of the unit that cannot stop now. Undefined if there is none. */
  readonly blockedBy: string | undefined
}

/** True if a promote was requested and is not decided yet. */
export const isPromoted = (record: MirrorRecord): boolean => phaseOf(record) === 'promoting'

/** Mirrors that share a unit id or name each other, directly or through others, are one unit. */
export function promotionUnits(mirrors: readonly MirrorRecord[]): PromotionUnit[] {
  const byName = new Map(mirrors.map(record => [record.mirrorTopic, record]))
  const named = neighbours(mirrors)
  const units: PromotionUnit[] = []
  const seen = new Set<string>()
  for (const record of mirrors.filter(isPromoted)) {
    if (seen.has(record.mirrorTopic)) continue
    const names = connected(record.mirrorTopic, named)
    for (const name of names) seen.add(name)
    const members = [...names].flatMap(name => byName.get(name) ?? [])
    const blocking = members.find(member => !isPromoted(member) && !hasStopped(member))
    units.push({
      records: members.filter(isPromoted),
      blockedBy:
        blocking && `'${blocking.mirrorTopic}', which must stop together with this topic, is ${blocking.state}`,
    })
  }
  return units
}

/** An undirected graph of topics and unit ids. */
function neighbours(mirrors: readonly MirrorRecord[]): ReadonlyMap<string, ReadonlySet<string>> {
  const named = new Map<string, Set<string>>()
  const join = (one: string, other: string) => named.set(one, (named.get(one) ?? new Set()).add(other))
  for (const record of mirrors)
    for (const other of hasStopped(record) ? [] : record.together) {
      join(record.mirrorTopic, other)
      join(other, record.mirrorTopic)
    }
  return named
}

function connected(first: string, named: ReadonlyMap<string, ReadonlySet<string>>): Set<string> {
  const names = new Set([first])
  // Iterating over a Set also visits the entries that are added meanwhile.
  for (const name of names) for (const other of named.get(name) ?? []) names.add(other)
  return names
}
