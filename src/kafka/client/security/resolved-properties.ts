/** A link's security properties with their references resolved, and the means to keep those values out of errors. */
import { messageOf } from '../../../core/errors.ts'
import { parseJaas } from '../../../core/jaas.ts'
import { checkAssertionFile, checkIdentity, checkStore, checkTokenUrl, type LinkAccess } from './link-access.ts'
import { nodeIdentityOf } from './sasl-mechanism.ts'
import { resolveReferences } from './secret-references.ts'

export interface ResolvedProperties {
  readonly texts: Readonly<Record<string, string | undefined>>
  /** Replaces the values of references in a message of the source, which may repeat a user name. */
  readonly redact: (message: string) => string
  /** The message for an error that was raised on this node while it used `texts`. */
  readonly describe: (error: unknown) => string
}

const JAAS = 'sasl.jaas.config'

/** Properties and JAAS options that errors quote either whole or not at all. */
const CREDENTIAL = /(password|passphrase|secret|username|client\.?id|keystore\.key|certificates|certificate\.chain)$/i

/** Properties whose empty value weakens TLS. An empty file or variable is more likely an accident. */
const NEVER_EMPTY =
  /^ssl\.(endpoint\.identification\.algorithm|truststore\.location|cipher\.suites|enabled\.protocols)$/

/** Rejects if a reference, file, URL or identity is not allowed, or a reference cannot be resolved. The error is safe to show. */
export async function resolveProperties(
  given: ReadonlyMap<string, string>,
  access: LinkAccess,
): Promise<ResolvedProperties> {
  const texts: Record<string, string> = {}
  const hidden: string[] = []
  // An error may quote these in another form, such as the host of a URL or one item of a list.
  const opaque = new Set<string>()
  for (const [name, original] of given) {
    const { text, values } = await resolveReferences(original, access)
    if (values.length > 0 && text.trim() === '' && NEVER_EMPTY.test(name))
      throw new Error(`${name}: the reference resolves to an empty value`)
    texts[name] = text
    hidden.push(...values)
    for (const [setting, value] of name === JAAS ? jaasOptions(text) : [[name, text] as const]) {
      await checkSetting(access, setting, { value, subject: name === JAAS ? `a file option of ${JAAS}` : name })
      if (values.length === 0 || original.includes(value)) continue
      hidden.push(value)
      if (!CREDENTIAL.test(setting)) opaque.add(name)
    }
  }
  checkIdentity(access, nodeIdentityOf(texts))
  const longestFirst = hidden.filter(value => value !== '').sort((a, b) => b.length - a.length)
  const redact = (message: string): string =>
    longestFirst.reduce((text, value) => text.replaceAll(value, '[hidden]'), message)
  const describe = (error: unknown): string =>
    opaque.size === 0 ? redact(messageOf(error)) : withheld(messageOf(error), [...given.keys()], [...opaque])
  return { texts, redact, describe }
}

function jaasOptions(text: string): ReadonlyMap<string, string> {
  try {
    return parseJaas(text).options
  } catch (error) {
    throw new Error(`${JAAS} ${messageOf(error)}`)
  }
}

async function checkSetting(
  access: LinkAccess,
  name: string,
  { value, subject }: { value: string; subject: string },
): Promise<void> {
  if (value === '') return
  // Some readers trim a path and some do not.
  for (const text of new Set([value, value.trim()])) {
    if (name.endsWith('.url') && URL.canParse(text)) await checkTokenUrl(access, subject, new URL(text))
    else if (name.endsWith('.file')) await checkAssertionFile(access, subject, text)
    else if (name.endsWith('.location')) await checkStore(access, subject, text)
    else if (name === 'keyTab' || name === 'ticketCache') await checkStore(access, subject, text.replace(/^FILE:/, ''))
  }
}

const KNOWN_CAUSE =
  /no such file|permission denied|it is a directory|password is wrong|holds no certificate|ECONNREFUSED|ENOTFOUND/

/** Keeps only fixed words of a message: the property that it begins with, and a well-known cause. */
function withheld(message: string, names: readonly string[], opaque: readonly string[]): string {
  const subject = names.find(name => message.startsWith(name)) ?? 'the security configuration'
  const cause = KNOWN_CAUSE.exec(message)?.[0]
  return (
    `${subject} cannot be used${cause ? ` (${cause})` : ''}; details are withheld because they could reveal the ` +
    `reference in ${opaque.join(', ')}. Set the value directly to see them`
  )
}
