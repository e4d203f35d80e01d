/** Checks the value of one client or link property, and words the list of problems. */
import { type ConfigRow, ConfigValueError } from '../../../core/config-rows.ts'
import { printableLine } from '../../../core/printable.ts'
import { isSealed } from '../../../core/secret-box.ts'
import { PROBLEMS_MAX, type PropertySchema } from './client-properties.ts'
import { saslMechanisms } from './sasl-config-rows.ts'
import { isHostCheckTypo, misplacedReference, secretProblem, tlsVersionProblem } from './security-checks.ts'

export interface GivenProperty<Key> {
  readonly key: Key
  /** The key, or the synonym under which it was given. */
  readonly name: string
  readonly text: string
}

/** Returns the canonical text of the value, or throws one of the schema's errors. */
export function checkedValue<Key extends string>(given: GivenProperty<Key>, schema: PropertySchema<Key>): string {
  const { key, name, text } = given
  const misplaced = misplacedReference(key, text)
  if (misplaced !== undefined) throw schema.invalid({ key: name, problem: misplaced })
  const value = parsed(given, schema)
  if (schema.rows[key].sensitive) {
    const problem = isSealed(value) ? undefined : secretProblem(key, value)
    if (problem !== undefined) throw schema.invalid({ key, problem })
    return value
  }
  const reason = unsupportedReason(key, value) ?? tlsVersionProblem(key, value)
  if (reason !== undefined) throw schema.unsupported({ key: name, value, reason })
  return isHostCheckTypo(key, value) ? 'https' : value
}

/** One line for each problem. */
export function listProblems(owner: 'link' | 'client', problems: readonly Error[]): string {
  const lines = problems.slice(0, PROBLEMS_MAX).map(({ message }) => printableLine(message))
  const count = lines.length < PROBLEMS_MAX ? lines.length : `at least ${PROBLEMS_MAX}`
  const heading = lines.length > 1 ? [`The ${owner} properties have ${count} problems:`] : []
  return [...heading, ...lines].join('\n  - ')
}

function parsed<Key extends string>({ key, name, text }: GivenProperty<Key>, schema: PropertySchema<Key>): string {
  const row = schema.rows[key] as ConfigRow<unknown>
  try {
    return row.format(row.parse(text))
  } catch (error) {
    if (!(error instanceof ConfigValueError)) throw error
    const remedy = /^(["']).*\1$/.test(text) ? '; remove the quotes around the value' : ''
    throw schema.invalid({ key: name, problem: error.message + remedy })
  }
}

/** Why this value is unsupported, if it is. */
function unsupportedReason(key: string, formatted: string): string | undefined {
  switch (key) {
    case 'sasl.mechanism':
      return saslMechanisms.includes(formatted.toUpperCase())
        ? undefined
        : `only ${saslMechanisms.join(', ')} are supported`
    case 'ssl.keystore.type':
    case 'ssl.truststore.type':
      return /^(PEM|PKCS12|JKS)$/i.test(formatted) ? undefined : 'only PEM, PKCS12 and JKS are supported'
  }
  return undefined
}
