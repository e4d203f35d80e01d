/** Writes the files of a plan. */
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import type { Plan } from '../plan.ts'
import { grantScript, sidesToGrant, uninstallScript } from './grant-script.ts'
import { helmValues } from './helm-values.ts'
import { linkEntry } from './link-entry.ts'
import { BROKER_FILE, nodeProperties, propertiesText, restUrlOf } from './node-properties.ts'
import { nodeFileOf, runbook } from './runbook.ts'

export type FormatYaml = (data: object, comment: string) => string

/** A plan writes these again. It never replaces the secret key or the users, which running nodes depend on. */
const GENERATED =
  /^(RUNBOOK\.md|links\.yaml|values\.yaml|context\.json|(grants|uninstall)\.sh|node(-\d+)?\.properties)$/

/** The files of an earlier plan, which the operator may have edited. */
export async function earlierFiles(directory: string): Promise<string[]> {
  const names = await readdir(directory).catch(error => (error.code === 'ENOENT' ? [] : Promise.reject(error)))
  return names.filter(name => GENERATED.test(name))
}

/** Resolves to the names of the files. */
export async function writePlan(plan: Plan, shownDirectory: string, formatYaml: FormatYaml): Promise<string[]> {
  const directory = resolve(shownDirectory)
  await mkdir(directory, { recursive: true })
  const once = (name: string, text: string): Promise<void> =>
    writeFile(join(directory, name), text, { mode: 0o600, flag: 'wx' }).catch(error => {
      if (error.code !== 'EEXIST') throw error
    })
  await once('secret.key', `${randomBytes(32).toString('base64')}\n`)
  await once('users', `lockstep-${randomBytes(4).toString('hex')}: ${randomBytes(18).toString('base64url')}\n`)
  await once('.gitignore', `secret.key\nusers\n${BROKER_FILE}\ndata-*/\n`)
  const user = /^([\w.-]+):/m.exec(await readFile(join(directory, 'users'), 'utf8'))?.[1]
  if (user === undefined) throw new Error(`${join(shownDirectory, 'users')} names no user. Delete it, and plan again`)
  const place = { directory, user }
  const helm = helmValues(plan, place)
  const context = {
    url: plan.nodes.map(node => restUrlOf(plan, node)).join(','),
    user,
    password: `\${file:${join(directory, 'users')}:${user}}`,
    cluster: plan.destination?.clusterId,
  }
  const uninstall = uninstallScript(plan, await readFile(join(directory, 'uninstall.sh'), 'utf8').catch(() => ''))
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
  for (const name of await earlierFiles(directory)) if (!files.has(name)) await rm(join(directory, name))
  for (const [name, text] of files) await writeFile(join(directory, name), text)
  return [...files.keys(), 'secret.key', 'users']
}
