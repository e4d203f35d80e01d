/**
 * Syncs the configs of the groups whose offsets a link syncs. As with offsets, the link leaves a group with members
 * alone, and overwrites only a value that came from the source: one that both clusters had, or that it wrote.
 */
import { isDeepStrictEqual } from 'node:util'
import { abortable } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { GroupConfigResult, GroupConfigResults } from '../../../core/vocabulary/group-config-result.ts'
import type { TaskError } from '../../api/statuses.ts'
import {
  compareGroupConfigs,
  configDifferences,
  type GroupConfigsOfBoth,
  overridesOf,
} from '../../comparison/compare-group-configs.ts'
import type { Destination, DestinationAdmin, SourceCluster } from '../../ports/index.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import type { GroupConfigsRecord } from '../../state/records/group-configs-record.ts'
import { groupConfigsStateRecord } from '../../state/records/record-codec.ts'
import type { EngineParts } from '../engine-parts.ts'
import { inWaves } from '../group-waves.ts'
import { taskErrorOf } from '../sync-task.ts'
import type { GroupKind } from './group-kinds.ts'

/** Configs rarely change, and a response has about 25 for each group. A periodic round rereads only this many groups. */
const REREADS_MAX = 250
/** Each refusal is a line in an authorizer's log. */
const REFUSED_REREADS_MAX = 5
/** A group that no round has covered for this long is forgotten. */
const FORGET_MS = 3_600_000
const READ_MS = 10_000

export interface ConfigReadParts {
  readonly source: Pick<SourceCluster, 'groupConfigs'>
  readonly destination: Pick<Destination, 'groupConfigs'>
  readonly groupPrefix: string
  readonly signal: AbortSignal
}

/** Takes the ids at the source. Never rejects. */
export async function readConfigsOfBoth(
  { source, destination, groupPrefix, signal }: ConfigReadParts,
  sourceGroups: readonly string[],
): Promise<GroupConfigsOfBoth[]> {
  if (sourceGroups.length === 0) return []
  const lookup = (read: Promise<GroupConfigResults>): Promise<(group: string) => GroupConfigResult> =>
    abortable(read, signal).then(
      found => group => found.get(group) ?? { kind: 'unknown', message: 'the response omits the group' },
      error => () => ({ kind: 'unknown', message: messageOf(error) }),
    )
  const groups = sourceGroups.map(name => `${groupPrefix}${name}`)
  const [there, here] = await Promise.all([
    lookup(source.groupConfigs(sourceGroups, signal)),
    lookup(destination.groupConfigs(groups)),
  ])
  return groups.map(group => ({ group, source: there(group.slice(groupPrefix.length)), destination: here(group) }))
}

/** Why a group's configs may differ from the source's. */
export interface ConfigProblem {
  readonly reason: string
  /** The group would receive other records than at the source. */
  readonly changesDelivery: boolean
}

interface KnownGroup {
  /** Monotonic. */
  readMs: number
  /** When a round last covered the group, even without reading it. */
  listedMs: number | undefined
  isDue: boolean
  isRefused: boolean
  isAdopted: boolean
  problem: ConfigProblem | undefined
}

interface SyncParts extends ConfigReadParts, Pick<EngineParts, 'desired' | 'linkChanges'> {
  readonly linkId: Uuid
  readonly destination: Destination
  readonly admin: () => DestinationAdmin
  readonly kind: GroupKind
  readonly sides: () => PrimarySides
  readonly clock: Clock
}

export interface ConfigRound {
  /** The ids at the source. */
  readonly sourceGroups: readonly string[]
  /** A final sync reads every group. */
  readonly isFinal: boolean
  /** The limit for reading. The offsets must not wait for configs that do not arrive. */
  readonly timeoutMs?: number | undefined
  /** Checked right before a write, because the group may have moved or its mirrors stopped meanwhile. */
  isSynced(sourceGroup: string): boolean
}

export class GroupConfigsSync {
  /** By the group's id here. */
  readonly #groups = new Map<string, KnownGroup>()

  problemOf(group: string): ConfigProblem | undefined {
    return this.#groups.get(group)?.problem
  }

  /** Makes the next round read the group. */
  expire(group: string): void {
    this.#known(group).isDue = true
  }

  /** Lets the next round overwrite the group's configs. */
  adopt(group: string): void {
    Object.assign(this.#known(group), { isDue: true, isAdopted: true })
  }

  clear(): void {
    this.#groups.clear()
  }

  /** Resolves to the errors of writes that may succeed later. Everything else is the problem of its group. */
  async sync(parts: SyncParts, round: ConfigRound): Promise<TaskError[]> {
    const { clock, groupPrefix } = parts
    const due = round.isFinal ? round.sourceGroups : this.#due(groupPrefix, round.sourceGroups)
    const ofBoth = await readWithin(parts, due, round.timeoutMs ?? READ_MS)
    const errors: TaskError[] = []
    let isGranted = false
    await inWaves(ofBoth, async configs => {
      const known = this.#known(configs.group)
      const wasRefused = known.isRefused
      Object.assign(known, { readMs: clock.monotonicMs(), isDue: false })
      const mayWrite = () => round.isSynced(configs.group.slice(groupPrefix.length))
      try {
        await syncGroup(parts, known, { configs, mayWrite })
        isGranted ||= wasRefused && !known.isRefused
      } catch (error) {
        known.isDue = true
        known.problem = problemOf(configs, () => `It could not be set: ${messageOf(error)}.`)
        errors.push(taskErrorOf(error, { group: configs.group }))
      }
    })
    const nowMs = clock.monotonicMs()
    for (const name of round.sourceGroups) this.#known(`${groupPrefix}${name}`).listedMs = nowMs
    for (const [group, known] of this.#groups) {
      // One grant usually covers many groups.
      if (isGranted && known.isRefused) known.isDue = true
      known.listedMs ??= nowMs
      if (nowMs - known.listedMs > FORGET_MS) this.#groups.delete(group)
    }
    return errors
  }

  /** New groups, and those that were read longest ago. */
  #due(groupPrefix: string, sourceGroups: readonly string[]): string[] {
    const groups = sourceGroups.map(name => ({ name, known: this.#known(`${groupPrefix}${name}`) }))
    const others = groups.filter(({ known }) => !known.isDue).sort((a, b) => a.known.readMs - b.known.readMs)
    return [
      ...groups.filter(({ known }) => known.isDue),
      ...others.filter(({ known }) => !known.isRefused).slice(0, REREADS_MAX),
      ...others.filter(({ known }) => known.isRefused).slice(0, REFUSED_REREADS_MAX),
    ].map(({ name }) => name)
  }

  #known(group: string): KnownGroup {
    let known = this.#groups.get(group)
    if (!known) {
      known = {
        readMs: 0,
        listedMs: undefined,
        isDue: true,
        isRefused: false,
        isAdopted: false,
        problem: undefined,
      }
      this.#groups.set(group, known)
    }
    return known
  }
}

async function readWithin(parts: SyncParts, sourceGroups: readonly string[], timeoutMs: number) {
  const expired = new AbortController()
  const timer = parts.clock.after(timeoutMs, () => expired.abort(new Error('the request timed out')))
  const ofBoth = await readConfigsOfBoth(
    { ...parts, signal: AbortSignal.any([parts.signal, expired.signal]) },
    sourceGroups,
  )
  timer.cancel()
  parts.signal.throwIfAborted()
  return ofBoth
}

const CONFLICT = 'The link did not set that value. Adopt the group to overwrite it, or set it at the source too.'
const IN_USE = 'The link does not change a group that has members at the destination.'

async function syncGroup(
  parts: SyncParts,
  known: KnownGroup,
  { configs, mayWrite }: { readonly configs: GroupConfigsOfBoth; readonly mayWrite: () => boolean },
): Promise<void> {
  const { group, source, destination } = configs
  const [wanted, present] = [overridesOf(source), overridesOf(destination)]
  known.isRefused = source.kind === 'denied' || destination.kind === 'denied'
  if (!wanted || !present || destination.kind !== 'configs') {
    known.isDue = source.kind === 'unknown' || destination.kind === 'unknown'
    // A failed read does not disprove a difference that an earlier one has found.
    if (!known.isDue || !known.problem?.changesDelivery) known.problem = problemOf(configs)
    return
  }
  const owned = new Map<string, readonly string[]>()
  for (const [key, value] of present) {
    const before = parts.desired.groupConfigs(parts.linkId, group)?.owned.get(key) ?? []
    // A value that the source lacks stays, because the source may have refused it while it was the standby.
    const isReplaced = wanted.has(key) && parts.sides().isFormerPrimary
    if (wanted.get(key) === value || isReplaced || known.isAdopted || before.includes(value)) owned.set(key, [value])
  }
  const writable = configDifferences(wanted, present).filter(({ key }) => !present.has(key) || owned.has(key))
  const changes = new Map(writable.map(({ key, source: value }) => [key, value ?? null]))
  const remedies = new Map<string, string>()
  const result = new Map(present)
  // A write whose response is lost may have taken effect, and a broker may report the old value for a moment.
  for (const [key, value] of changes) if (value !== null) owned.set(key, [...(owned.get(key) ?? []), value])
  await recordOwned(parts, group, owned)
  known.isAdopted = false
  if (changes.size > 0) {
    const here = await abortable(parts.kind.here(parts.destination, group), parts.signal)
    if (here.kind !== 'offsets') throw new Error(here.message)
    if (!mayWrite()) return
    const refusals = here.hasMembers ? undefined : await abortable(alter(parts.admin(), group, changes), parts.signal)
    for (const [key, value] of changes) {
      const refusal = refusals?.get(key)
      if (!refusals || refusal) remedies.set(key, refusal ? `The destination refused it: ${refusal}.` : IN_USE)
      else if (value === null) result.delete(key)
      else result.set(key, value)
    }
    known.isRefused = (refusals?.size ?? 0) > 0
    // The next read confirms the write, and reports the values that the destination ignores.
    known.isDue = refusals?.size === 0
  }
  const after = { ...configs, destination: { ...destination, overrides: result } }
  known.problem = problemOf(after, key => remedies.get(key) ?? CONFLICT)
}

async function recordOwned(
  { desired, linkChanges, linkId }: SyncParts,
  group: string,
  owned: GroupConfigsRecord['owned'],
): Promise<void> {
  if (!isDeepStrictEqual(owned, desired.groupConfigs(linkId, group)?.owned ?? new Map()))
    await linkChanges.append(linkId, [groupConfigsStateRecord({ linkId, group, owned })])
}

/** Resolves to the refusals by key. Kafka validates the changes together, so one that it refuses must not hold up the others. */
async function alter(
  admin: DestinationAdmin,
  group: string,
  changes: ReadonlyMap<string, string | null>,
): Promise<Map<string, string>> {
  const refusals = new Map<string, string>()
  const ofAll = await admin.alterGroupConfigs(group, changes)
  if (ofAll === undefined) return refusals
  for (const change of changes) {
    const refusal = changes.size === 1 ? ofAll : await admin.alterGroupConfigs(group, new Map([change]))
    if (refusal !== undefined) refusals.set(change[0], refusal.replace(/\.$/, ''))
  }
  return refusals
}

function problemOf(...given: Parameters<typeof compareGroupConfigs>): ConfigProblem | undefined {
  const findings = compareGroupConfigs(...given)
  if (findings.length === 0) return undefined
  const reason = findings.map(({ message }) => message).join(' ')
  return { reason, changesDelivery: findings.some(({ status }) => status === 'FAILED') }
}
