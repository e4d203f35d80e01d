/** `lockstep import record-offsets` and `lockstep import commit-offsets` */
import { writeFile } from 'node:fs/promises'
import { RE2JS } from 're2js'
import { readArgumentFile } from '../cli/argument-file.ts'
import type { CommandAction } from '../cli/command-row.ts'
import { PartlyFailed } from '../cli/failure.ts'
import { printReport } from '../cli/output.ts'
import { UsageError } from '../cli/usage-error.ts'
import { counted } from '../cli/words.ts'
import { messageOf } from '../core/errors.ts'
import { listed } from '../core/listed.ts'
import { PRIVATE_FILE_MODE } from '../core/private-modes.ts'
import { mirrorTopicIds } from '../tools/migration/link-states.ts'
import {
  commitOffsets,
  parseRecordedOffsets,
  type RecordedOffsets,
  recordOffsets,
} from '../tools/migration/recorded-offsets.ts'
import { type ClusterOptions, withCluster } from './open-cluster.ts'

interface RecordOptions extends ClusterOptions {
  readonly sourceBootstrapServer: string
  readonly sourceCommandConfig?: string
  readonly prefix?: string
  readonly pattern?: string
  readonly skipSyncedGroups?: boolean
}

export const recordOffsetsCommand: CommandAction<RecordOptions> = async (context, [file = ''], options) => {
  const { prefix = '', sourceBootstrapServer: bootstrapServer, sourceCommandConfig: commandConfig } = options
  const isSelected = matcherOf(options.pattern ?? '.*')
  const selection = { prefix, isSelected, skipsSynced: options.skipSyncedGroups === true }
  const recorded = await withCluster({ bootstrapServer, commandConfig, flag: '--source-command-config' }, source =>
    withCluster(options, target => recordOffsets({ source, target }, selection)),
  )
  if (recorded.topics.length === 0)
    throw new Error(
      "no topic of the target has the name of a source topic, except mirrors. Set --prefix to MirrorMaker's, such as east.",
    )
  // After the topics are deleted, an earlier file is the only record of the positions.
  await writeFile(file, `${JSON.stringify(recorded, undefined, 2)}\n`, { flag: 'wx', mode: PRIVATE_FILE_MODE }).catch(
    error => {
      throw new UsageError(`${file} cannot be created: ${error.code === 'EEXIST' ? 'it exists' : messageOf(error)}`)
    },
  )
  const groups = [...Map.groupBy(recorded.offsets, ({ group }) => group)]
  const losses = groups.flatMap(([group, rows]) => {
    const unread = rows.reduce((sum, row) => sum + row.unread_only_at_target, 0)
    return unread > 0 ? `Group "${group}" has not read ${counted(unread, 'record')} that only the target has.` : []
  })
  const synced = groups.filter(([, rows]) => rows.some(row => row.is_also_at_source)).map(([group]) => group)
  const bothWarning =
    `These groups have offsets at the source too: ${listed(synced)}. ` +
    'If they read at the target, exclude them from the offset sync, which would move them and can skip records. ' +
    'If MirrorMaker only syncs them, record again with --skip-synced-groups.'
  printReport(context, {
    lines: [
      `Recorded ${counted(groups.length, 'group')} in ${file}.`,
      ...groups.map(([group, rows]) => `- ${group}: ${repeatsText(rows)}`),
      "MirrorMaker's topics, which the mirrors replace:",
      ...recorded.topics.map(({ topic, offsets_only_at_target: count }) => `- ${topic}${onlyAtTargetText(count)}`),
    ],
    data: recorded,
    warnings: [...losses, ...(synced.length > 0 ? [bothWarning] : [])],
  })
  if (losses.length > 0) throw new PartlyFailed('Let those groups read on, and record again before you delete a topic.')
}

function repeatsText(rows: RecordedOffsets['offsets']): string {
  const repeats = rows.reduce((sum, row) => sum + row.repeats_at_most, 0)
  const unmatched = rows.flatMap(({ topic, partition, is_matched }) => (is_matched ? [] : `${topic}-${partition}`))
  const cause = unmatched.length > 0 ? `. It reads ${listed(unmatched)} from the start, for lack of a match` : ''
  return `repeats at most ${counted(repeats, 'record')}${cause}`
}

function onlyAtTargetText(count: number | null): string {
  if (count === null) return ' does not match its source. Check its records before you delete it.'
  return count > 0 ? ` has ${counted(count, 'record')} that the source has deleted.` : ''
}

function matcherOf(pattern: string): (name: string) => boolean {
  try {
    const compiled = RE2JS.compile(pattern)
    return name => compiled.matches(name)
  } catch (error) {
    throw new UsageError(`--pattern is not a regular expression: ${messageOf(error)}`)
  }
}

interface CommitOptions extends ClusterOptions {
  readonly prefix?: string
  readonly dryRun?: boolean
}

export const commitOffsetsCommand: CommandAction<CommitOptions> = async (context, [file = ''], options) => {
  const { prefix, dryRun = false } = options
  const recorded = readRecorded(file)
  const groups = await withCluster(options, async cluster => {
    const mirrorIds = await mirrorTopicIds(cluster, await cluster.topics())
    return await commitOffsets(cluster, recorded, { prefix, dryRun, mirrorIds })
  })
  const verb = dryRun ? 'would commit' : 'committed'
  const lines = groups.map(
    ({ group, committed, error }) => `${group}: ${error ?? `${verb} ${counted(committed, 'offset')}`}.`,
  )
  printReport(context, {
    lines: groups.length > 0 ? lines : [`${file} has no group.`],
    data: { dry_run: dryRun, groups },
  })
  const failed = groups.filter(({ error }) => error !== null).length
  if (failed > 0)
    throw new PartlyFailed(`${failed} of ${counted(groups.length, 'group')} could not keep their position`)
}

function readRecorded(file: string): RecordedOffsets {
  const text = readArgumentFile(file)
  try {
    return parseRecordedOffsets(text)
  } catch (error) {
    throw new UsageError(`${file}: ${messageOf(error)}. Use the file that lockstep import record-offsets has written`)
  }
}
