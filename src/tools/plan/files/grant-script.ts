/** The `kafka-acls` commands that add the missing permissions, and those that revoke them. */
import { type Grant, grantOptions } from '../../../core/grant-options.ts'
import { operationWord, shellWord } from '../../../core/shell-words.ts'
import type { PlanDraft } from '../plan.ts'
import type { ClusterScan } from '../scan/cluster-scan.ts'

export const SIDES = ['source', 'destination'] as const
export type Side = (typeof SIDES)[number]

/** False where an IAM policy or the service's own tools grant permissions. */
export const takesKafkaAcls = (scan: ClusterScan | undefined): boolean => !scan?.usesIam && !scan?.lacksAclChanges

/** The clusters at which ACLs are missing that `kafka-acls` can add. */
export const sidesToGrant = (plan: PlanDraft): Side[] =>
  SIDES.filter(side => plan.grants[side].length > 0 && takesKafkaAcls(plan[side]))

export const adminFileOf = (side: Side): string => `${side.toUpperCase()}_ADMIN_FILE`

/** The shell variable that stands for a principal which the plan cannot derive. */
export const principalVariableOf = (side: Side): string => `${side.toUpperCase()}_PRINCIPAL`

/** The commands refer to a shell variable with the client file of an administrator. */
export function grantCommands(plan: PlanDraft, side: Side, action = '--add'): string[] {
  const { access, principal } = plan[side] ?? plan.source
  const user =
    principal === undefined ? `"\${${principalVariableOf(side)}:?set it to User:NAME}"` : shellWord(principal)
  const start = `kafka-acls --bootstrap-server ${shellWord(access.bootstrapServers)} --command-config "$${adminFileOf(side)}"`
  return grantOptions(plan.grants[side]).map(options => `${start} ${action} --allow-principal ${user} ${options}`)
}

/** The grants that are still missing, although the script that has just run has made them. */
export function ineffectiveGrants({ request, grants }: PlanDraft, side: Side): Grant[] {
  const lines = (request.granted?.script ?? '')
    .split('\n')
    .filter(line => line.startsWith('"$tool"') && line.includes(`"$${adminFileOf(side)}"`))
    .map(line => `${line} `)
  return grants[side].filter(grant => {
    const [resource] = grantOptions([{ ...grant, operations: [], patternType: 'LITERAL' }])
    return lines.some(
      line =>
        line.includes(` ${resource} `) &&
        line.includes(' --resource-pattern-type prefixed ') === (grant.patternType === 'PREFIXED') &&
        grant.operations.some(operation => line.includes(` --operation ${operationWord(operation)} `)),
    )
  })
}

/** A cluster hides from a principal what it may not describe, and only a new plan shows whether a grant has worked. */
function planAgain(plan: PlanDraft): string {
  const principals = sidesToGrant(plan)
    .filter(side => plan[side]?.principal === undefined)
    .map(side => `--${side}-principal "$${principalVariableOf(side)}"`)
  return [plan.request.again, ...principals, `--granted-for ${plan.choice.mode}`].join(' ')
}

const TOOL = 'tool=$(command -v kafka-acls.sh || echo kafka-acls)'

const argumentLines = (script: string, sides: readonly Side[]): string[] =>
  sides.map(
    (side, index) => `${adminFileOf(side)}=\${${index + 1}:?usage: sh ${script} ${sides.map(adminFileOf).join(' ')}}`,
  )

const toolCommands = (plan: PlanDraft, sides: readonly Side[], action?: string): string[] =>
  sides.flatMap(side => grantCommands(plan, side, action)).map(command => command.replace('kafka-acls', '"$tool"'))

export const grantScript = (plan: PlanDraft): string =>
  [
    '#!/bin/sh',
    '# Each command names only resources that are closed to the principal already, so it locks out no other client.',
    '# A grant does not override a DENY. uninstall.sh revokes these grants.',
    'set -e',
    ...argumentLines('grants.sh', sidesToGrant(plan)),
    TOOL,
    ...toolCommands(plan, sidesToGrant(plan)),
    `cd ${shellWord(process.cwd())}`,
    `exec ${planAgain(plan)}`,
    '',
  ].join('\n')

/** `uninstall` finds one node by itself. The pods of the Helm chart count from the start of the block of ids. */
export function uninstallCommand(plan: PlanDraft, { access }: ClusterScan, adminFile: string): string {
  const { choice, nodeIds, idBlock } = plan
  const ids = [...new Set([...nodeIds.map((_, index) => idBlock + index), ...nodeIds])]
  return [
    `lockstep uninstall --bootstrap-server ${shellWord(access.bootstrapServers)}`,
    ...(access.file === undefined ? [] : [`--command-config ${adminFile}`]),
    ...(choice.mode === 'joined' && nodeIds.length > 1 ? [`--node-ids ${ids.join(',')}`] : []),
  ].join(' ')
}

export interface UninstallScript {
  /** The clusters whose administrator's file it takes. */
  readonly sides: readonly Side[]
  readonly text: string
}

const REVOCATIONS = '# The grants that this plan and earlier ones have proposed.\n'

/** Undefined if no plan in this directory has proposed a grant. A later plan no longer finds the granted ones missing. */
export function uninstallScript(
  plan: PlanDraft,
  earlierScript: string,
  nodesAt: Side = 'destination',
): UninstallScript | undefined {
  const cluster = plan[nodesAt]
  const earlier = earlierScript.replace(/\n*$/, '\n').split(REVOCATIONS).slice(1).join(REVOCATIONS)
  // The source may be lost by then, and the script ends at its first failure.
  const added = toolCommands(plan, sidesToGrant(plan).toReversed(), '--remove --force').map(command => `${command}\n`)
  const revocations = earlier + added.filter(command => !earlier.includes(command)).join('')
  if (revocations === '') return undefined
  const uninstall = cluster ? uninstallCommand(plan, cluster, `"$${adminFileOf(nodesAt)}"`) : ''
  const sides = SIDES.filter(side => (uninstall + revocations).includes(`"$${adminFileOf(side)}"`))
  const head = [
    '#!/bin/sh',
    'set -e',
    ...argumentLines('uninstall.sh', sides),
    TOOL,
    ...(cluster ? ['# This fails while a node runs or a link exists, which still need their grants.', uninstall] : []),
  ]
  return { sides, text: `${head.join('\n')}\n${REVOCATIONS}${revocations}` }
}
