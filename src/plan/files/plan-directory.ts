/** Writes the files of a plan. */
import { randomBytes } from 'node:crypto'
import { mkdir, rename, rm, stat, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { checkRemoval, type RemovalEvidence } from '../../core/evidence.ts'
import { readUserText } from '../../core/user-file.ts'
import type { Plan } from '../plan.ts'
import { type EarlierFiles, earlierFiles, PlanDirectoryError } from './earlier-files.ts'
import { grantScript, sidesToGrant, uninstallScript } from './grant-script.ts'
import { helmValues } from './helm-values.ts'
import { linkEntry } from './link-entry.ts'
import { BROKER_FILE, nodeProperties, propertiesText, restUrlOf } from './node-properties.ts'
import { nodeFileOf, runbook } from './runbook.ts'

export type FormatYaml = (data: object, comment: string) => string

/**
 * Resolves to the names of the files. It never replaces the secret key or the users, which running nodes depend on.
 * Rejects with PlanDirectoryError if a file that no plan wrote is in the way.
 */
export async function writePlan(plan: Plan, shownDirectory: string, formatYaml: FormatYaml): Promise<string[]> {
  const directory = resolve(shownDirectory)
  const earlier = await earlierFiles(directory)
  await mkdir(directory, { recursive: true })
  const once = (name: string, text: string): Promise<void> =>
    writeFile(join(directory, name), text, { mode: 0o600, flag: 'wx' }).catch(error => {
      if (error.code !== 'EEXIST') throw error
    })
  await once('secret.key', `${randomBytes(32).toString('base64')}\n`)
  await once('users', `lockstep-${randomBytes(4).toString('hex')}: ${randomBytes(18).toString('base64url')}\n`)
  await once('.gitignore', `secret.key\nusers\n${BROKER_FILE}\ndata-*/\n`)
  const user = /^\s*([\w.-]+)\s*:/m.exec(await readUserText(join(directory, 'users')))?.[1]
  if (user === undefined) throw new Error(`${join(shownDirectory, 'users')} names no user. Delete it, and plan again`)
  const place = { directory, user }
  const helm = helmValues(plan, place)
  const context = {
    url: plan.nodes.map(node => restUrlOf(plan, node)).join(','),
    user,
    password: `\${file:${join(directory, 'users')}:${user}}`,
    cluster: plan.destination?.clusterId,
  }
  const uninstall = uninstallScript(plan, earlier.ofPlan.get('uninstall.sh') ?? '')
  const files = new Map([
    ['RUNBOOK.md', runbook(plan, { place, shownDirectory, uninstall })],
    ...plan.nodes.map(
      (node, index) => [nodeFileOf(plan, index), propertiesText(nodeProperties(plan, node, place))] as const,
    ),
    [
      'links.yaml',
      formatYaml({ links: [linkEntry(plan, plan.source.access.security)] }, 'For lockstep apply (docs/automation.md).'),
    ],
    ['values.yaml', formatYaml(helm.values, helm.comment)],
    ['context.json', `${JSON.stringify(context, null, 2)}\n`],
    ...(sidesToGrant(plan).length > 0 ? [['grants.sh', grantScript(plan)] as const] : []),
    ...(uninstall ? [['uninstall.sh', uninstall.text] as const] : []),
  ])
  await replaceFiles(directory, earlier, files)
  return [...files.keys(), 'secret.key', 'users']
}

/** Deletes and overwrites only `earlier.ofPlan`. It changes nothing if another file has one of the new names. */
export async function replaceFiles(
  directory: string,
  { ofPlan, foreign }: EarlierFiles,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const inTheWay = foreign.filter(name => files.has(name))
  if (inTheWay.length > 0)
    throw new PlanDirectoryError(
      `${directory} has files that lockstep plan did not write, or no longer recognizes: ${inTheWay.join(', ')}. ` +
        'Move them away, or choose another directory',
    )
  const evidence = { reason: 'ownership_record', recorded: [...ofPlan.keys()] } as const
  for (const name of ofPlan.keys()) if (!files.has(name)) await replaceFile(directory, name, undefined, evidence)
  for (const [name, text] of files) {
    if (ofPlan.has(name)) await replaceFile(directory, name, text, evidence)
    else await writeFile(join(directory, name), text, { flag: 'wx' })
  }
}

/** Deletes the file if there is no text. A write that fails halfway must not lose the revocations of earlier plans. */
async function replaceFile(
  directory: string,
  name: string,
  text: string | undefined,
  evidence: RemovalEvidence<string>,
): Promise<void> {
  checkRemoval('file', [name], evidence)
  const path = join(directory, name)
  if (text === undefined) return await rm(path)
  const temporary = `${path}.${randomBytes(6).toString('hex')}.tmp`
  await writeFile(temporary, text, { flag: 'wx', mode: (await stat(path)).mode })
  await rename(temporary, path)
}
