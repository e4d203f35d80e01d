/**
 * Finds the files of an earlier plan, which are the only ones that a plan may replace or delete. A name proves nothing,
 * so each kind of file is recognized by lines that every release writes into it. The operator may have edited the rest.
 */
import { lstat, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../../../core/errors.ts'
import { readUserText } from '../../../core/user-file.ts'
import type { EarlierNode } from '../plan-request.ts'

/** The operator must change the directory, or choose another one. */
export class PlanDirectoryError extends Error {}

export interface EarlierFiles {
  /** The texts of the files that a plan has written, by name. */
  readonly ofPlan: ReadonlyMap<string, string>
  /** Other entries that have the name of a plan's file. */
  readonly foreign: readonly string[]
}

export const CHECKSUM_FILE = '.checksums'
/** Of the plan's version of a file that the operator has edited. */
export const NEW_SUFFIX = '.new'

export const UNIT_FILE = 'lockstep@.service'
export const ADMIN_FILE = 'standalone-admin.properties'
export const SCRAPE_FILE = 'scrape.yaml'
export const BOTH_HALVES_FILE = 'link-both-ways.sh'
export const NODE_FILE = /^node(-\d+)?\.properties$/

const NODE_MARKS = [/^rest\.users\s*=/m, /^lockstep\.secret\.key\.file\s*=.*secret\.key$/m]

const LINKS_MARKS = [/^# For lockstep apply \(docs\/(reference\/)?automation\.md\)\.$/m]

const GRANTS_MARKS = [/^# A grant does not override a DENY\. uninstall\.sh revokes these grants\.$/m]

const MARKS: ReadonlyMap<string, readonly RegExp[]> = new Map([
  ['RUNBOOK.md', [/^# (Migration|Disaster recovery) from /m, /in the directory in which you ran `lockstep plan`\./]],
  ['links.yaml', LINKS_MARKS],
  ['values.yaml', [/^# Values for deploy\/helm\/lockstep\. Set image\.repository, and create these Secrets first/m]],
  ['context.json', [/"password":\s*"\$\{file:[^"]*users:[\w.-]+\}"/]],
  ['grants.sh', GRANTS_MARKS],
  [BOTH_HALVES_FILE, [/^# Applies both halves of the link\./m]],
  ['uninstall.sh', [/^# The grants that this plan and earlier ones have proposed\.$/m]],
  [UNIT_FILE, [/^# The nodes of this plan, for \/etc\/systemd\/system\./m]],
  [SCRAPE_FILE, [/^# The nodes of this plan, for Prometheus /m]],
  [ADMIN_FILE, [/^# The administrator of the standalone node, /m]],
  [CHECKSUM_FILE, [/^[0-9a-f]{64} {2}(RUNBOOK\.md|context\.json)$/m]],
  // A directory of release 0.5.0 or 0.6.0 has these too. A new plan deletes them, so that no stale link is applied.
  ['source-links.yaml', LINKS_MARKS],
  ['destination-links.yaml', LINKS_MARKS],
  ['grants-both-ways.sh', GRANTS_MARKS],
])

function marksOf(file: string): readonly RegExp[] | undefined {
  const name = file.endsWith(NEW_SUFFIX) ? file.slice(0, -NEW_SUFFIX.length) : file
  return NODE_FILE.test(name) ? NODE_MARKS : MARKS.get(name)
}

/** Editors add and remove these. */
export const withoutTrailingBlanks = (text: string): string => text.replace(/[ \t]+$/gm, '')

/** Rejects with PlanDirectoryError if the directory or one of these files cannot be read. */
export async function earlierFiles(directory: string): Promise<EarlierFiles> {
  const entries = await readdir(directory).catch(error =>
    error.code === 'ENOENT' ? [] : Promise.reject(new PlanDirectoryError(messageOf(error))),
  )
  const names = entries.filter(name => marksOf(name)).sort()
  const ofPlan = new Map<string, string>()
  for (const name of names) {
    const text = await textOf(join(directory, name))
    if (text !== undefined && marksOf(name)?.every(mark => mark.test(text))) ofPlan.set(name, text)
  }
  // An operator may write or copy one of these. The checksums name those that the plan wrote. Release 0.4.0 has only
  // its runbook, whereas a later runbook also names the files in failback/.
  const isNamed = (name: string): boolean =>
    ofPlan.get(CHECKSUM_FILE)?.includes(`  ${name}\n`) ?? ofPlan.get('RUNBOOK.md')?.includes(`/${name}`) ?? false
  for (const name of names) if ((NODE_FILE.test(name) || name === 'context.json') && !isNamed(name)) ofPlan.delete(name)
  return { ofPlan, foreign: names.filter(name => !ofPlan.has(name)) }
}

export function earlierNodes({ ofPlan }: EarlierFiles): EarlierNode[] {
  const prefix = /^\s+nodeIdPrefix: (\d+)/m.exec(ofPlan.get('values.yaml') ?? '')?.[1]
  const firstPodId = prefix === undefined ? undefined : Number(`${prefix}0`)
  const nodes = [...ofPlan].flatMap(([name, text]) => {
    const id = NODE_FILE.test(name) ? /^node\.id\s*=\s*(\d+)$/m.exec(text)?.[1] : undefined
    const address = /^listeners\s*=\s*\w+:\/\/([^,\s]+)/m.exec(text)?.[1] ?? ''
    return id === undefined ? [] : { id: Number(id), address, firstPodId }
  })
  // In a directory of release 0.6.0, the first node can have two files. Counted twice, it would give two nodes its id.
  return [...new Map(nodes.map(node => [node.id, node])).values()]
}

/** Undefined for a link or a directory, which no plan writes. */
async function textOf(path: string): Promise<string | undefined> {
  try {
    return (await lstat(path)).isFile() ? withoutTrailingBlanks(await readUserText(path)) : undefined
  } catch (cause) {
    throw new PlanDirectoryError(`${messageOf(cause)}. Make it readable, or choose another directory`, { cause })
  }
}
