/** Builds the options of `kafka-acls` commands that grant permissions. */
import type { NamePattern } from './filter-edits.ts'
import { operationWord, shellWord } from './shell-words.ts'

export interface Grant extends NamePattern {
  readonly resource: 'TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID' | 'CLUSTER'
  /** Such as `DESCRIBE_CONFIGS`. */
  readonly operations: readonly string[]
}

const NAMES_PER_COMMAND = 100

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
