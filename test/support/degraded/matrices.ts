/** The matrix of each mode, and the choice of its columns. */
import type { Random } from '../../../src/core/async/random.ts'
import { pick } from '../scenarios/chance.ts'
import { CLIENT_CONDITIONS } from './client-conditions.ts'
import { startClientSite } from './client-site.ts'
import { type Condition, JOINED_CONDITIONS } from './conditions.ts'
import { startJoinedSite } from './joined-site.ts'
import { CLIENT_OPERATIONS, OPERATION_NAMES, OPERATIONS, type Operation, type OperationName } from './operations.ts'
import type { Site } from './site.ts'

export type Column = readonly Condition[]

export interface Matrix {
  readonly startSite: () => Promise<Site>
  readonly operations: Readonly<Record<OperationName, Operation>>
  /** The operations to run. Default: all. */
  readonly rows?: readonly OperationName[]
  readonly conditions: readonly Condition[]
  /** True if a round leaves the site as it found it. */
  readonly reusesSite: boolean
}

export const MATRICES = {
  joined: { startSite: startJoinedSite, operations: OPERATIONS, conditions: JOINED_CONDITIONS, reusesSite: false },
  client: {
    startSite: startClientSite,
    operations: CLIENT_OPERATIONS,
    conditions: CLIENT_CONDITIONS,
    reusesSite: true,
  },
} as const satisfies Record<string, Matrix>

/** `promote,failover`. Only a drain changes a site for good, so the columns share it without that row. */
export function withRows(matrix: Matrix, text: string): Matrix {
  const rows = text.split(',').map(name => {
    const found = OPERATION_NAMES.find(known => known === name)
    if (!found) throw new Error(`"${name}" is none of ${OPERATION_NAMES.join(', ')}`)
    return found
  })
  return { ...matrix, rows, reusesSite: matrix.reusesSite || !rows.includes('drain') }
}

export const nameOf = (column: Column): string => column.map(({ name }) => name).join('+')

export function pairsOf({ conditions }: Matrix): Column[] {
  return conditions.flatMap((first, index) =>
    conditions
      .slice(index + 1)
      .filter(second => first.breaks === undefined || first.breaks !== second.breaks)
      .map(second => [first, second]),
  )
}

export function samplePairs(matrix: Matrix, count: number, random: Random): Column[] {
  const pairs = pairsOf(matrix)
  const chosen = new Set<Column>()
  while (chosen.size < Math.min(count, pairs.length)) chosen.add(pick(pairs, random))
  return [...chosen]
}

/** `broker-down+node-down` */
export function columnNamed({ conditions }: Matrix, text: string): Column {
  return text.split('+').map(name => {
    const found = conditions.find(condition => condition.name === name)
    if (!found) throw new Error(`"${name}" is none of ${conditions.map(condition => condition.name).join(', ')}`)
    return found
  })
}
