/** Describes consistency sets and how a failover ends them, for the CLI and the web UI. Pure. */
import { counted } from '../../core/counted.ts'
import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import { shellWord } from '../../core/shell-words.ts'
import { warningRowOf } from '../../core/vocabulary/warning-codes.ts'
import type { ConsistencySetData, FailoverConsistencyData } from '../schemas/consistency.ts'
import type { AlterRow } from '../schemas/mirrors.ts'

export interface SetOutcome {
  readonly set: string
  readonly isConsistent: boolean
  readonly isUnfinished: boolean
  /** The first words of `full`. */
  readonly brief: string
  readonly full: string
  /** Undefined unless the set is consistent, and has exported inputs. */
  readonly writeBack: WriteBack | undefined
}

export interface WriteBack {
  /** It introduces the command. */
  readonly text: string
  readonly command: string
}

const EXPORTS_SHOWN = 3

export const cutText = ({ cut_age_ms: ageMs }: ConsistencySetData): string =>
  ageMs === null ? 'no cut' : `cut ${durationText(ageMs)} old`

/** A failover would still end at the cut, but it would lose all that the source has committed since. */
export const isStalled = ({ state, reason }: ConsistencySetData): boolean => state === 'CONSISTENT' && reason !== null

/** What to show beside the state of a set. The reason of a stalled cut includes its age. */
export function setDetails(set: ConsistencySetData): string {
  const members = `${counted(set.topics.length, 'topic')}, ${counted(set.groups.length, 'group')}`
  return `${members}; ${set.reason ?? cutText(set)}`
}

export const endsAtCut = ({ consistency }: AlterRow): boolean =>
  Boolean(consistency?.is_consistent || consistency?.is_unfinished)

/** One for each set, and first those that fall back. `atMs` is the time of the failover or of its dry run. */
export function setOutcomes(rows: readonly AlterRow[], atMs: number, exportsShown = EXPORTS_SHOWN): SetOutcome[] {
  const all = rows.flatMap(row => row.consistency ?? [])
  const outcomes = [...Map.groupBy(all, ({ set }) => set)].map(([set, topics]): SetOutcome => {
    const isDry = topics.every(({ exported_records: records }) => records === null)
    const fallback = topics.find(topic => !topic.is_consistent)
    const cutMs = Math.min(...topics.map(({ cut_time_ms: ms }) => ms ?? atMs))
    const records = topics.reduce((sum, topic) => sum + (topic.exported_records ?? 0), 0)
    const directories = topics.flatMap(topic => topic.export_directory ?? [])
    const isUnfinished = fallback?.is_unfinished ?? false
    const failure = isUnfinished ? 'is not ready' : `${isDry ? 'would' : 'did'} not fail over exactly once`
    const verdict = fallback ? failure : `${isDry ? 'would end' : 'ended'} at its consistent cut`
    const subject = `The set "${set}" ${verdict}`
    const writeBack = fallback ? undefined : writeBackOf(set, topics)
    const unknown = [...new Set(topics.flatMap(topic => topic.exports?.unknown_nodes ?? []))]
    const sentences = [
      fallback
        ? `${subject}: ${fallback.reason}.`
        : `${subject}, which ${isDry ? 'is' : 'was'} ${durationText(Math.max(0, atMs - cutMs))} old.`,
      !fallback &&
        (isDry
          ? 'The failover would export and drop the records beyond the cut.'
          : `${writeBack ? 'Write its inputs back, and then start' : 'Start'} its application with empty local state.`),
      unknown.length > 0 &&
        `The exports of ${nodesText(unknown)} are unknown, so check lockstep.export.directory and the stray partitions there.`,
      records > 0 &&
        `The link coordinator has exported ${counted(records, 'record')} beyond the cut to ${exportsText(directories, exportsShown)}`,
      records > 0 && `(${adviceOn(topics, writeBack)}).`,
      ...formerLeadersText(topics, exportsShown),
    ]
    return {
      set,
      isConsistent: !fallback,
      isUnfinished,
      writeBack,
      brief: `${subject}.`,
      full: sentences.filter(Boolean).join(' '),
    }
  })
  return outcomes.sort((a, b) => Number(a.isConsistent) - Number(b.isConsistent))
}

/** For output without a place of its own for a command. */
export const outcomeText = ({ full, writeBack }: SetOutcome): string =>
  writeBack ? `${full} ${writeBack.text} ${writeBack.command}` : full

function adviceOn(topics: readonly FailoverConsistencyData[], writeBack: WriteBack | undefined): string {
  if (topics.some(topic => !topic.is_consistent && !topic.is_unfinished))
    return 'write back only input topics, and check first whether they have kept the records'
  if (!topics.every(topic => topic.is_consistent && topic.exports)) return 'write back only input topics'
  return writeBack
    ? 'write back only with the command below'
    : 'writing them back could repeat output or split a transaction'
}

function formerLeadersText(topics: readonly FailoverConsistencyData[], shown: number): string[] {
  const files = topics.flatMap(
    topic => topic.exports?.paths.filter(({ path }) => path !== topic.export_directory) ?? [],
  )
  return [...Map.groupBy(files, file => file.node_id)].map(
    ([node, same]) =>
      `As a former leader, node ${node} has exported ${listed(
        same.map(({ path }) => path),
        shown,
      )}.`,
  )
}

/** The command writes a record once even if several exports have it. */
function writeBackOf(set: string, topics: readonly FailoverConsistencyData[]): WriteBack | undefined {
  // The link coordinator's export has the transactions whole, even if those of former leaders cannot be used.
  const inputs = topics.flatMap(
    ({ exports, export_directory: own }) =>
      exports?.paths.filter(
        ({ path }) => exports.can_write_back || (path === own && exports.transactions.length > 0),
      ) ?? [],
  )
  if (inputs.length === 0) return undefined
  const nodes = [...new Set(inputs.flatMap(({ node_id: id }) => id ?? []))]
  const how =
    nodes.length > 1
      ? `copy them from ${nodesText(nodes)} to the same paths on one machine, and run`
      : `run on ${nodes.length > 0 ? nodesText(nodes) : 'the node'}`
  const transactions = [...new Set(topics.flatMap(({ exports }) => exports?.transactions ?? []))]
  const except = transactions.length > 0 ? ` --except ${transactions.join(',')}` : ''
  return {
    text: except
      ? `The cut of "${set}" lacks ${counted(transactions.length, 'committed transaction')} that no application repeats. To restore that data and the exported inputs, ${how}:`
      : `To write the exported inputs of "${set}" to this cluster, ${how}:`,
    command: `lockstep tail produce ${inputs.map(({ path }) => shellWord(path)).join(' ')} --skip-transactions${except} --bootstrap-server HOST:PORT`,
  }
}

const nodesText = (ids: readonly number[]): string => `${ids.length > 1 ? 'nodes' : 'node'} ${ids.join(', ')}`

/** Never a pattern, which would also match the exports of other sets. */
function exportsText(paths: readonly string[], shown: number): string {
  const parent = paths[0]?.replace(/[^/\\]+$/, '') ?? ''
  if (paths.length < 2 || !paths.every(path => path.startsWith(parent))) return listed(paths, shown)
  const names = paths.map(path => path.slice(parent.length))
  return `these directories in ${parent}: ${listed(names, shown)}`
}

/** The row without what `setOutcomes` reports. */
export function withoutSetWarnings(row: AlterRow): AlterRow {
  if (!row.consistency) return row
  const isKept = (_: string, index: number): boolean => warningRowOf(row.warning_codes[index])?.scope !== 'set'
  return {
    ...row,
    warnings: row.warnings.filter(isKept),
    warning_codes: row.warning_codes.filter(isKept),
    health_reasons: row.health_reasons?.filter(({ code }) => code !== 'NO_CONSISTENT_CUT') ?? [],
  }
}
