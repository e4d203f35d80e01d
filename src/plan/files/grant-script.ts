/** The `kafka-acls` commands that add the missing permissions. */
import { operationWord, shellWord } from '../../core/shell-words.ts'
import type { Plan } from '../plan.ts'
import type { Grant } from '../scan/missing-grants.ts'

export type Side = 'source' | 'destination'

const NAMES_PER_COMMAND = 100

/** The clusters at which ACLs are missing. IAM policies take their place. */
export const sidesToGrant = (plan: Plan): Side[] =>
  (['source', 'destination'] as const).filter(side => plan.grants[side].length > 0 && !plan[side]?.usesIam)

/** The options that select operations and resources. Grants that differ only in their name share a command. */
export function grantOptions(grants: readonly Grant[]): string[] {
  const alike = Map.groupBy(
    grants,
    ({ resource, patternType, operations }) => `${resource} ${patternType} ${operations}`,
  )
  const commands = [...alike.values()].flatMap(same => [
    ...Map.groupBy(same, (_, index) => Math.floor(index / NAMES_PER_COMMAND)).values(),
  ])
  return commands.map(same => {
    const { resource, patternType, operations } = same[0] as Grant
    const option = `--${resource.toLowerCase().replace('_', '-')}`
    return [
      ...operations.flatMap(operation => ['--operation', operationWord(operation)]),
      // A name that starts with a dash would be taken for an option.
      ...same.flatMap(({ name }) =>
        resource === 'CLUSTER' ? [option] : name.startsWith('-') ? [`${option}=${name}`] : [option, name],
      ),
      ...(patternType === 'PREFIXED' ? ['--resource-pattern-type', 'prefixed'] : []),
    ]
      .map(shellWord)
      .join(' ')
  })
}

export const adminFileOf = (side: Side): string => `${side.toUpperCase()}_ADMIN_FILE`

/** The commands refer to a shell variable with the client file of an administrator. */
export function grantCommands(plan: Plan, side: Side): string[] {
  const { access, principal } = plan[side] ?? plan.source
  const user =
    principal === undefined ? `"\${${side.toUpperCase()}_PRINCIPAL:?set it to User:NAME}"` : shellWord(principal)
  const start = `kafka-acls --bootstrap-server ${shellWord(access.bootstrapServers)} --command-config "$${adminFileOf(side)}"`
  return grantOptions(plan.grants[side]).map(options => `${start} --add --allow-principal ${user} ${options}`)
}

/** The grants of an earlier script stay as comments, because the operator may have to undo them. */
export function grantScript(plan: Plan, earlierScript: string): string {
  const earlier = new Set(earlierScript.match(/"\$tool" .*/g))
  const sides = sidesToGrant(plan)
  const usage = `usage: sh grants.sh ${sides.map(adminFileOf).join(' ')}`
  return [
    '#!/bin/sh',
    '# Each command names only resources that are closed to the principal already, so it locks out no other client.',
    '# A grant does not override a DENY. To undo one, repeat it with --remove in place of --add.',
    'set -e',
    ...sides.map((side, index) => `${adminFileOf(side)}=\${${index + 1}:?${usage}}`),
    'tool=$(command -v kafka-acls.sh || echo kafka-acls)',
    ...sides.flatMap(side => grantCommands(plan, side)).map(command => command.replace('kafka-acls', '"$tool"')),
    ...[...earlier].map(command => `# From an earlier plan: ${command}`),
    '',
  ].join('\n')
}
