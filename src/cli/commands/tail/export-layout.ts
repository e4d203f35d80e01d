/**
 * Where an export's records come from. Its path is `TOPIC-TIME/PARTITION/OFFSET.log`. A recopy also
 * writes `OFFSET.json`, with what the path cannot say.
 */
import { readdir, readFile } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { messageOf } from '../../../core/errors.ts'

export interface ExportOrigin {
  readonly topic: string
  readonly partition: number
  /** The first and the last batch can have records outside of the range, which the other cluster has too. */
  readonly fromOffset: number
  /** Exclusive. Undefined if the range ends with the file. */
  readonly toOffset: number | undefined
  readonly clusterId: string | undefined
  readonly topicId: string | undefined
}

const DIRECTORY = /^([\w.-]+)-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d-\d{3}Z$/

/** A file name has at most 255 bytes. The description has the whole name of the topic. */
const NAME_CHARS_MAX = 230

export const exportDirectoryName = (topic: string, timeMs: number): string =>
  `${topic.slice(0, NAME_CHARS_MAX)}-${new Date(timeMs).toISOString().replaceAll(/[:.]/g, '-')}`

export const exportPath = (directory: string, { partition, fromOffset }: ExportOrigin): string =>
  join(directory, String(partition), `${String(fromOffset).padStart(20, '0')}.log`)

export const descriptionPath = (path: string): string => path.replace(/\.log$/, '.json')

export function descriptionOf({ clusterId, topicId, topic, partition, fromOffset, toOffset }: ExportOrigin): string {
  const fields = {
    cluster_id: clusterId,
    topic_id: topicId,
    topic,
    partition,
    from_offset: fromOffset,
    to_offset: toOffset,
  }
  return `${JSON.stringify(fields, null, 2)}\n`
}

/** The files of an export's directory. Any other path stands for itself, so that opening it reports what is wrong. */
export async function filesOf(path: string): Promise<string[]> {
  const names = await readdir(path, { recursive: true }).catch(() => [])
  const files = names.filter(name => name.endsWith('.log')).sort()
  return files.length > 0 ? files.map(name => join(path, name)) : [path]
}

/** The parent of several exports is refused, because writing it back would include output topics and old exports. */
export async function filesOfOneExport(path: string): Promise<string[]> {
  const files = await filesOf(path)
  if (new Set(files.map(file => resolve(file, '../..'))).size > 1)
    throw new Error(`${path} contains several exports. Name the directory of each export that you want to write back`)
  return files
}

export async function readOrigin(path: string): Promise<ExportOrigin> {
  const absolute = resolve(path)
  const topic = DIRECTORY.exec(basename(dirname(dirname(absolute))))?.[1]
  const partition = /^\d{1,9}$/.exec(basename(dirname(absolute)))?.[0]
  const offset = /^(\d{20})\.log$/.exec(basename(absolute))?.[1]
  if (topic === undefined || partition === undefined || offset === undefined)
    throw new Error(
      `${path} is not the path of a finished export, so the origin of its records is unknown. Keep the directories ` +
        'and the name of the file, as in orders-2030-01-31T10-00-00-000Z/0/00000000000000000100.log',
    )
  const named = { topic, partition: Number(partition), fromOffset: Number(offset) }
  const unknown = { toOffset: undefined, clusterId: undefined, topicId: undefined }
  return { ...named, ...unknown, ...(await readDescription(descriptionPath(path), named)) }
}

async function readDescription(
  path: string,
  { topic: named, partition, fromOffset }: Pick<ExportOrigin, 'topic' | 'partition' | 'fromOffset'>,
): Promise<Partial<ExportOrigin>> {
  try {
    // Unlike toString, the decoder drops a byte order mark.
    const found: Record<string, unknown> = { ...JSON.parse(new TextDecoder().decode(await readFile(path))) }
    const { topic, to_offset: toOffset, cluster_id: clusterId, topic_id: topicId } = found
    if (typeof topic !== 'string' || typeof clusterId !== 'string' || typeof topicId !== 'string')
      throw new Error('it lacks topic, cluster_id or topic_id')
    if (topic.slice(0, NAME_CHARS_MAX) !== named) throw new Error(`its topic "${topic}" does not match its path`)
    const isRange = typeof toOffset === 'number' && Number.isSafeInteger(toOffset) && toOffset >= fromOffset
    if (found['partition'] !== partition || found['from_offset'] !== fromOffset || !isRange)
      throw new Error('its partition or its offsets do not match its path')
    return { topic, toOffset, clusterId, topicId }
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return {}
    throw new Error(`${path} does not describe the export beside it: ${messageOf(cause)}. Restore the original file`, {
      cause,
    })
  }
}
