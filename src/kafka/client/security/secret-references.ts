/** Resolves `${file:PATH:KEY}`, `${file:PATH}` and `${env:NAME}` in link properties, for every connection. */
import { messageOf } from '../../../core/errors.ts'
import { parseProperties } from '../../../core/properties.ts'
import { readUserText, USER_FILE_BYTES_MAX } from '../../../core/user-file.ts'
import { checkFile, checkVariable, type LinkAccess } from './link-access.ts'

export interface ResolvedText {
  readonly text: string
  /** The values of the references in it. */
  readonly values: readonly string[]
}

/** The grammar of Kafka's ConfigTransformer: `${provider:[path:]key}`. */
export const REFERENCE = /\$\{([\w.-]+):(?:([^{}:]*):)?([^{}]*)\}/g
const REFERENCES_MAX = 32

/** An error names the reference, and never a value. */
export async function resolveReferences(
  text: string,
  access: LinkAccess,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<ResolvedText> {
  const found = [...text.matchAll(REFERENCE)].flatMap(([reference, provider, path, last = '']) => {
    const [name, key] = path === undefined ? [last] : [path, last]
    return (provider === 'file' || provider === 'env') && name !== '' ? { reference, provider, name, key } : []
  })
  if (found.length > REFERENCES_MAX) throw new Error(`a property has more than ${REFERENCES_MAX} references`)
  const values = new Map<string, string>()
  let length = 0
  for (const { reference, provider, name, key } of found) {
    if (provider === 'env') checkVariable(access, reference, name)
    else await checkFile(access, reference, name)
    const value = provider === 'env' ? environment[name] : await readReferencedFile(name, key, reference)
    if (typeof value !== 'string') throw new Error(`the environment has no ${name}`)
    length += value.length
    if (length > USER_FILE_BYTES_MAX)
      throw new Error(`the references of a property exceed ${USER_FILE_BYTES_MAX} characters`)
    values.set(reference, value)
  }
  return {
    text: text.replace(REFERENCE, reference => values.get(reference) ?? reference),
    values: [...values.values()],
  }
}

/** The value of `key` in a properties file, or without a key the whole file. */
export async function readReferencedFile(path: string, key: string | undefined, reference: string): Promise<string> {
  const text = await readUserText(path).catch(error => {
    throw new Error(`${reference}: ${messageOf(error)}`)
  })
  if (key === undefined) return text.trimEnd()
  const property = parseProperties(text).findLast(({ name }) => name === key)
  if (!property) throw new Error(`${reference}: the file has no ${key}`)
  return property.value
}
