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
import {
  commitOffsets,
  parseRecordedOffsets,
  type RecordedOffsets,
  recordOffsets,
} from '../migration/recorded-offsets.ts'
import { type ClusterOptions, withCluster } from './open-cluster.ts'

interface RecordOptions extends ClusterOptions {
  readonly sourceBootstrapServer: string
  readonly sourceCommandConfig?: string
  readonly prefix?: string
  readonly pattern?: string
}

export const recordOffsetsCommand: CommandAction<RecordOptions> = async (context, [file = ''], options) => {
  const { prefix = '', sourceBootstrapServer: bootstrapServer, sourceCommandConfig: commandConfig } = options
  const isSelected = matcherOf(options.pattern ?? '.*')
  const recorded = await withCluster({ bootstrapServer, commandConfig }, source =>
    withCluster(options, target => recordOffsets({ source, target }, { prefix, isSelected })),
  )
  if (recorded.topics.length === 0)
    throw new Error(
      "no topic of the target has the name of a source topic. Set --prefix to MirrorMaker's, such as east.",
    )
  // After the topics are deleted, an earlier file is the only record of the positions.
  await writeFile(file, `${JSON.stringify(recorded, undefined, 2)}\n`, { flag: 'wx' }).catch(error => {
    throw new UsageError(`${file} cannot be created: ${error.code === 'EEXIST' ? 'it exists' : messageOf(error)}`)
  })
  const groups = [...Map.groupBy(recorded.offsets, ({ group }) => group)]
  const losses = groups.flatMap(([group, rows]) => {
    const unread = rows.reduce((sum, row) => sum + row.unread_only_at_target, 0)
    return unread > 0 ? `Group "${group}" has not read ${counted(unread, 'record')} that only the target has.` : []
  })
  const synced = groups.filter(([, rows]) => rows.some(row => row.is_also_at_source))
  printReport(context, {
    lines: [
      `Recorded ${counted(groups.length, 'group')} in ${file}.`,
      ...groups.map(([group, rows]) => `- ${group}: ${repeatsText(rows)}`),
      "MirrorMaker's topics, which the mirrors replace:",
      ...recorded.topics.map(({ topic, offsets_only_at_target: count }) => `- ${topic}${onlyAtTargetText(count)}`),
    ],
    data: recorded,
    warnings: [
      ...losses,
      ...synced.map(([group]) => `Group "${group}" has older offsets at the source. Exclude it from the offset sync.`),
    ],
  })
  if (losses.length > 0) throw new PartlyFailed('Let those groups read on, and record again before you delete a topic.')
}

function repeatsText(rows: RecordedOffsets['offsets']): string {
  if (rows.some(row => row.repeats_at_most === null))
    return 'reads a partition again from its start, for lack of a match'
  return `repeats at most ${counted(
    rows.reduce((sum, row) => sum + (row.repeats_at_most ?? 0), 0),
    'record',
  )}`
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
  const groups = await withCluster(options, cluster => commitOffsets(cluster, recorded, { prefix, dryRun }))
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
