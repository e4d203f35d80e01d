/** The `kafka-acls` commands that add the missing permissions, and those that revoke them. */
import { grantOptions } from '../../core/grant-options.ts'
import { shellWord } from '../../core/shell-words.ts'
import type { Plan } from '../plan.ts'
import type { ClusterScan } from '../scan/cluster-scan.ts'

export const SIDES = ['source', 'destination'] as const
export type Side = (typeof SIDES)[number]

/** The clusters at which ACLs are missing. IAM policies take their place. */
export const sidesToGrant = (plan: Plan): Side[] =>
  SIDES.filter(side => plan.grants[side].length > 0 && !plan[side]?.usesIam)

export const adminFileOf = (side: Side): string => `${side.toUpperCase()}_ADMIN_FILE`

/** The commands refer to a shell variable with the client file of an administrator. */
export function grantCommands(plan: Plan, side: Side, action = '--add'): string[] {
  const { access, principal } = plan[side] ?? plan.source
  const user =
    principal === undefined ? `"\${${side.toUpperCase()}_PRINCIPAL:?set it to User:NAME}"` : shellWord(principal)
  const start = `kafka-acls --bootstrap-server ${shellWord(access.bootstrapServers)} --command-config "$${adminFileOf(side)}"`
  return grantOptions(plan.grants[side]).map(options => `${start} ${action} --allow-principal ${user} ${options}`)
}

/** The source hides from a principal what it may not describe, so a plan with such grants may be incomplete. */
export const plansAgain = (plan: Plan): boolean => sidesToGrant(plan).includes('source')

const TOOL = 'tool=$(command -v kafka-acls.sh || echo kafka-acls)'

const argumentLines = (script: string, sides: readonly Side[]): string[] =>
  sides.map(
    (side, index) => `${adminFileOf(side)}=\${${index + 1}:?usage: sh ${script} ${sides.map(adminFileOf).join(' ')}}`,
  )

const toolCommands = (plan: Plan, action?: string): string[] =>
  sidesToGrant(plan)
    .flatMap(side => grantCommands(plan, side, action))
    .map(command => command.replace('kafka-acls', '"$tool"'))

export const grantScript = (plan: Plan): string =>
  [
    '#!/bin/sh',
    '# Each command names only resources that are closed to the principal already, so it locks out no other client.',
    '# A grant does not override a DENY. uninstall.sh revokes these grants.',
    'set -e',
    ...argumentLines('grants.sh', sidesToGrant(plan)),
    TOOL,
    ...toolCommands(plan),
    ...(plansAgain(plan) ? [`cd ${shellWord(process.cwd())}`, `exec ${plan.request.again}`] : []),
    '',
  ].join('\n')

export const uninstallCommand = ({ access }: ClusterScan, adminFile: string): string =>
  `lockstep uninstall --bootstrap-server ${shellWord(access.bootstrapServers)}` +
  (access.file === undefined ? '' : ` --command-config ${adminFile}`)

export interface UninstallScript {
  /** The clusters whose administrator's file it takes. */
  readonly sides: readonly Side[]
  readonly text: string
}

const REVOCATIONS = '# The grants that this plan and earlier ones have proposed.\n'

/** Undefined if no plan in this directory has proposed a grant. A later plan no longer finds the granted ones missing. */
export function uninstallScript(plan: Plan, earlierScript: string): UninstallScript | undefined {
  const { destination } = plan
  const earlier = earlierScript.replace(/\n*$/, '\n').split(REVOCATIONS).slice(1).join(REVOCATIONS)
  const added = toolCommands(plan, '--remove --force').map(command => `${command}\n`)
  const revocations = earlier + added.filter(command => !earlier.includes(command)).join('')
  if (revocations === '') return undefined
  const uninstall = destination ? uninstallCommand(destination, `"$${adminFileOf('destination')}"`) : ''
  const sides = SIDES.filter(side => (uninstall + revocations).includes(`"$${adminFileOf(side)}"`))
  const head = [
    '#!/bin/sh',
    'set -e',
    ...argumentLines('uninstall.sh', sides),
    TOOL,
    ...(destination
      ? ['# This fails while a node runs or a link exists, which still need their grants.', uninstall]
      : []),
  ]
  return { sides, text: `${head.join('\n')}\n${REVOCATIONS}${revocations}` }
}
