/** Writes the files of a plan. */

import { randomBytes } from 'node:crypto'
import { chmod, chown, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { checkRemoval, type RemovalEvidence } from '../../../core/vocabulary/evidence.ts'
import { FAILBACK_DIRECTORY, withBothGrants } from '../failback.ts'
import type { CheckedPlan, Failback, Plan, PlanDraft } from '../plan.ts'
import {
  ADMIN_FILE,
  BOTH_HALVES_FILE,
  CHECKSUM_FILE,
  type EarlierFiles,
  earlierFiles,
  PlanDirectoryError,
  SCRAPE_FILE,
  UNIT_FILE,
} from './earlier-files.ts'
import { keepingEdits } from './edited-files.ts'
import { grantScript, type Side, sidesToGrant, type UninstallScript, uninstallScript } from './grant-script.ts'
import { helmValues } from './helm-values.ts'
import { linkEntry } from './link-entry.ts'
import { nodeFiles } from './node-files.ts'
import { propertiesText, restUrlOf } from './node-properties.ts'
import { ADMIN_PASSWORD_FILE, METRICS_PASSWORD_FILE } from './plan-place.ts'
import { migrationRunbook } from './runbook.ts'
import { scrapeConfig } from './scrape-config.ts'
import { serviceUnit } from './service-unit.ts'
import { adminSecurity, isSecuredStandalone } from './standalone-security.ts'
import { bothHalvesScript, standbyRunbook } from './standby-runbook.ts'

export type FormatYaml = (data: object, comment: string) => string

export interface WrittenFiles {
  readonly names: readonly string[]
  /** The edited files of the earlier plan that have stayed. */
  readonly kept: readonly string[]
}

interface Pairing {
  readonly name: Side
  /** The other cluster's context, relative to the directory of this one. */
  readonly peer: string
}

/** With nodes at both clusters, either context leads the CLI to both. */
const PAIR: Readonly<Record<Side, Pairing>> = {
  destination: { name: 'destination', peer: `${FAILBACK_DIRECTORY}/context.json` },
  source: { name: 'source', peer: '../context.json' },
}

/** The chart knows only its own cluster. */
const OTHER_HALF = `\nThe link is bidirectional. Apply its other half, ${FAILBACK_DIRECTORY}/links.yaml, at the source (RUNBOOK.md).`

/** Rejects with PlanDirectoryError if a file that no plan wrote is in the way. */
export async function writePlan(plan: Plan, formatYaml: FormatYaml): Promise<WrittenFiles> {
  const { failback } = plan
  const linksFile = (of: PlanDraft, half: Side | undefined): string =>
    formatYaml(
      { links: [linkEntry(of, of.source.access.security, half)] },
      `For lockstep apply (docs/reference/automation.md).${half ? `\nThis is the ${half}'s half of a bidirectional link. ${BOTH_HALVES_FILE} applies both halves.` : ''}`,
    )
  const half = failback && 'destination'
  const helm = helmValues(plan, half)
  const uninstallAtSource = failback && (await uninstallAtSourceOf(plan, failback))
  const granting = withBothGrants(plan)
  const first = await writeDirectory(plan, { formatYaml, pairing: failback && PAIR.destination }, earlierScript => {
    const uninstall = uninstallScript(plan, earlierScript)
    return {
      'RUNBOOK.md':
        plan.request.purpose === 'migration'
          ? migrationRunbook(plan, uninstall)
          : standbyRunbook(plan, uninstall, uninstallAtSource),
      'links.yaml': linksFile(plan, half),
      'values.yaml': formatYaml(helm.values, helm.comment + (failback ? OTHER_HALF : '')),
      'grants.sh': sidesToGrant(granting).length > 0 && grantScript(granting),
      [BOTH_HALVES_FILE]: failback && bothHalvesScript(),
      [ADMIN_FILE]: isSecuredStandalone(plan) && adminFile(plan),
      'uninstall.sh': uninstall?.text,
    }
  })
  if (!failback) return first
  const second = await writeDirectory(failback.swapped, { formatYaml, pairing: PAIR.source }, () => ({
    'links.yaml': linksFile(failback.swapped, 'source'),
    'uninstall.sh': uninstallAtSource?.text,
  }))
  const below = (names: readonly string[]): string[] => names.map(name => join(FAILBACK_DIRECTORY, name))
  return { names: [...first.names, ...below(second.names)], kept: [...first.kept, ...below(second.kept)] }
}

const adminFile = (plan: PlanDraft): string =>
  `# The administrator of the standalone node, for --command-config of Kafka's tools.\n${propertiesText(
    new Map([
      ['config.providers', 'file'],
      ['config.providers.file.class', 'org.apache.kafka.common.config.provider.FileConfigProvider'],
      ...adminSecurity(plan),
    ]),
  )}`

/** The script in failback/, which removes the source's nodes and revokes the grants that only the way back needs. */
async function uninstallAtSourceOf(plan: Plan, { swapped, grants }: Failback): Promise<UninstallScript | undefined> {
  const { ofPlan } = await earlierFiles(swapped.place.directory)
  return uninstallScript({ ...plan, grants, choice: swapped.choice }, ofPlan.get('uninstall.sh') ?? '', 'source')
}

/** Writes the files of the plan's nodes, and those of `textsOf`, which takes the earlier `uninstall.sh`. */
async function writeDirectory(
  plan: CheckedPlan,
  { formatYaml, pairing }: { readonly formatYaml: FormatYaml; readonly pairing: Pairing | undefined },
  textsOf: (earlierScript: string) => Record<string, string | false | undefined>,
): Promise<WrittenFiles> {
  const { directory, user } = plan.place
  const earlier = await earlierFiles(directory)
  const context = {
    url: plan.nodes.map(node => restUrlOf(plan, node)).join(','),
    user,
    password: `\${file:${join(directory, 'users')}:${user}}`,
    ca: plan.request.restTls?.ca,
    cluster: plan.destination?.clusterId,
    ...pairing,
  }
  // An operator who types --force asks for new files. One who runs grants.sh does not.
  const mayStay = plan.request.granted ? earlier.ofPlan : new Map<string, string>()
  const scrape = scrapeConfig(plan)
  const texts = Object.entries(textsOf(earlier.ofPlan.get('uninstall.sh') ?? ''))
  const planned = new Map([
    ...texts.flatMap(([name, text]) => (text ? [[name, text] as const] : [])),
    ...nodeFiles(plan),
    ['context.json', `${JSON.stringify(context, null, 2)}\n`],
    [UNIT_FILE, serviceUnit(plan)],
    [SCRAPE_FILE, formatYaml(scrape.values, scrape.comment)],
  ])
  const { files, kept } = keepingEdits(planned, mayStay)
  const ofPlan = new Map([...earlier.ofPlan].filter(([name]) => !kept.includes(name)))
  await replaceFiles(directory, { ...earlier, ofPlan }, files)
  const { restTls, mode } = plan.request
  const secrets = [
    'secret.key',
    'users',
    METRICS_PASSWORD_FILE,
    ...(mode === 'standalone' ? [ADMIN_PASSWORD_FILE] : []),
    ...(restTls?.isGenerated ? [restTls.keyStore, restTls.ca ?? []].flat().map(path => basename(path)) : []),
  ]
  return { names: [...kept, ...files.keys(), ...secrets].filter(name => name !== CHECKSUM_FILE), kept }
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
  const { mode, uid, gid } = await stat(path)
  await writeFile(temporary, text, { flag: 'wx', mode })
  // The service reads its files through their group. Only root may always pass a file on.
  await chown(temporary, uid, gid).catch(() => {})
  await chmod(temporary, mode)
  await rename(temporary, path)
}
