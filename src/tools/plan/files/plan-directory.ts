/** Writes the files of a plan. */

import { randomBytes } from 'node:crypto'
import { chmod, chown, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { checkRemoval, type RemovalEvidence } from '../../../core/vocabulary/evidence.ts'
import { FAILBACK_DIRECTORY, withBothGrants } from '../failback.ts'
import type { CheckedPlan, Failback, Plan, PlanDraft } from '../plan.ts'
import {
  ADMIN_FILE,
  BOTH_GRANTS_FILE,
  BOTH_HALVES_FILE,
  CHECKSUM_FILE,
  type EarlierFiles,
  earlierFiles,
  HALF_FILES,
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
import { bothHalvesScript, failbackPointer, standbyRunbook } from './standby-runbook.ts'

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

const ONE_WAY =
  '\nThe link in this file is one-way, and has no failback. RUNBOOK.md creates a bidirectional link instead.'

/** Rejects with PlanDirectoryError if a file that no plan wrote is in the way. */
export async function writePlan(plan: Plan, formatYaml: FormatYaml): Promise<WrittenFiles> {
  const { failback } = plan
  const linksFile = (of: PlanDraft, half?: Side): string =>
    formatYaml(
      { links: [linkEntry(of, of.source.access.security, half)] },
      `For lockstep apply (docs/reference/automation.md).${failback && !half ? ONE_WAY : ''}`,
    )
  const helm = helmValues(plan)
  const back = failback && (await wayBackOf(plan, failback))
  const first = await writeDirectory(plan, { formatYaml, pairing: failback && PAIR.destination }, earlierScript => {
    const uninstall = uninstallScript(plan, earlierScript)
    const lacksGrants = sidesToGrant(plan).length > 0
    return {
      'RUNBOOK.md':
        plan.request.purpose === 'migration'
          ? migrationRunbook(plan, uninstall)
          : standbyRunbook(plan, uninstall, back?.uninstall),
      'links.yaml': linksFile(plan),
      'values.yaml': formatYaml(helm.values, helm.comment + (failback ? ONE_WAY : '')),
      'grants.sh': lacksGrants && grantScript(plan),
      [BOTH_GRANTS_FILE]: lacksGrants && back?.grants && grantScript(withBothGrants(plan), { name: BOTH_GRANTS_FILE }),
      [BOTH_HALVES_FILE]: failback && bothHalvesScript(),
      [ADMIN_FILE]: isSecuredStandalone(plan) && adminFile(plan),
      'uninstall.sh': uninstall?.text,
    }
  })
  if (!failback) return first
  const second = await writeDirectory(failback.swapped, { formatYaml, pairing: PAIR.source }, () => ({
    'RUNBOOK.md': failbackPointer(plan, failback),
    [HALF_FILES.source]: linksFile(failback.swapped, 'source'),
    [HALF_FILES.destination]: linksFile(plan, 'destination'),
    'grants.sh': back?.grants,
    'uninstall.sh': back?.uninstall?.text,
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

/** The scripts in failback/. */
async function wayBackOf(
  plan: Plan,
  { swapped, grants }: Failback,
): Promise<{ grants: string | false; uninstall: UninstallScript | undefined }> {
  const granting = { ...plan, grants, choice: swapped.choice }
  const { ofPlan } = await earlierFiles(swapped.place.directory)
  return {
    grants: sidesToGrant(granting).length > 0 && grantScript(granting, { plansAgain: false }),
    uninstall: uninstallScript(granting, ofPlan.get('uninstall.sh') ?? '', 'source'),
  }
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
  const ofService: [string, string][] = [
    [UNIT_FILE, serviceUnit(plan)],
    [SCRAPE_FILE, formatYaml(scrape.values, scrape.comment)],
  ]
  const texts = Object.entries(textsOf(earlier.ofPlan.get('uninstall.sh') ?? ''))
  const planned = new Map([
    ...texts.flatMap(([name, text]) => (text ? [[name, text] as const] : [])),
    ...nodeFiles(plan, earlier.foreign),
    ['context.json', `${JSON.stringify(context, null, 2)}\n`],
    // Release 0.5.0 left these names to the operator.
    ...ofService.filter(([name]) => !earlier.foreign.includes(name)),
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
