/**
 * Which files, environment variables, token URLs and identities of the node a link may use. Whatever a link reads can
 * be sent to a server that its creator chose, so this is checked for every connection.
 */
import { realpath, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Credentials that a mechanism finds in the node's environment, although no property names them. */
export const NODE_IDENTITIES = ['aws', 'kerberos'] as const
export type NodeIdentity = (typeof NODE_IDENTITIES)[number]

/**
 * An empty allow-list allows nothing, and an undefined one allows everything. The node's settings always define the lists
 * of paths, variables and identities for links. The node's own clients and the commands run without them.
 */
export interface LinkAccess {
  readonly allowedPaths?: readonly string[] | undefined
  /** A regular expression that must match the whole name. */
  readonly allowedVariables?: string | undefined
  readonly allowedIdentities?: readonly string[] | undefined
  readonly allowedUrls?: readonly string[] | undefined
  readonly allowedRegistryUrls?: readonly string[] | undefined
  readonly allowedAssertionFiles?: readonly string[] | undefined
  /** Files and directories of the node, which no allow-list opens. */
  readonly nodePaths?: readonly string[]
  /** A link may present the node's TLS key in a handshake, but never read it as text. */
  readonly nodeKeyStores?: readonly string[]
  /** Environment variables that hold the node's own passwords, which no allow-list opens. */
  readonly nodeVariables?: readonly string[]
}

/** The message quotes neither the path nor the URL, because these may come from a reference. */
export class LinkAccessError extends Error {
  constructor(subject: string, problem: string) {
    super(`${subject} ${problem}`)
    this.name = 'LinkAccessError'
  }
}

const notListed = (subject: string, property: string, entry = 'the URL'): LinkAccessError =>
  new LinkAccessError(
    subject,
    `is not allowed by the node property ${property}. Add ${entry} to that property on every node, and restart the nodes`,
  )

const FILE_ENTRY = 'the file or its directory'

export function checkVariable({ allowedVariables, nodeVariables }: LinkAccess, subject: string, name: string): void {
  if (nodeVariables?.includes(name))
    throw new LinkAccessError(subject, "names one of the node's own secrets, which links may never read")
  if (allowedVariables !== undefined && !new RegExp(`^(?:${allowedVariables})$`).test(name))
    throw notListed(subject, 'config.providers.env.param.allowlist.pattern', "the variable's name")
}

/** A server that receives an AWS signature can replay it, and a link can read whatever the identity may read. */
export function checkIdentity({ allowedIdentities }: LinkAccess, identity: NodeIdentity | undefined): void {
  if (identity && allowedIdentities && !allowedIdentities.includes(identity))
    throw notListed(`the node's own identity "${identity}"`, 'lockstep.link.allowed.identities', identity)
}

/** The node writes no such file, so one in its data directory was put there for a link. */
const STORE_FILE = /\.(pem|crt|cer|jks|p12|pfx|keystore|truststore|keytab)$/i

/** For key stores, trust stores, keytabs and ticket caches. They never leave the node, but a link can act as their owner. */
export async function checkStore(access: LinkAccess, subject: string, path: string): Promise<void> {
  const { nodePaths = [] } = access
  const isStore = STORE_FILE.test(await realPathOf(path))
  const isDirectory = await Promise.all(nodePaths.map(async root => (await stat(root).catch(() => {}))?.isDirectory()))
  await checkOutside(
    nodePaths.filter((_, index) => !(isStore && isDirectory[index])),
    subject,
    path,
  )
  await checkListed(access, subject, path)
}

async function checkListed({ allowedPaths }: LinkAccess, subject: string, path: string): Promise<void> {
  if (allowedPaths && !(await isWithin(path, allowedPaths)))
    throw notListed(subject, 'config.providers.file.param.allowed.paths', FILE_ENTRY)
}

async function checkOutside(nodePaths: readonly string[], subject: string, path: string): Promise<void> {
  // /proc holds the node's environment and memory.
  if (await isWithin(path, ['/proc', ...nodePaths]))
    throw new LinkAccessError(
      subject,
      "names one of the node's own files (keys, users, configuration or data), which links may never read",
    )
}

export async function checkFile(access: LinkAccess, subject: string, path: string): Promise<void> {
  const { nodePaths = [], nodeKeyStores = [] } = access
  await checkOutside([...nodePaths, ...nodeKeyStores], subject, path)
  await checkListed(access, subject, path)
}

/** Without an allow-list of their own, assertion files fall under that of file references. */
export async function checkAssertionFile(access: LinkAccess, subject: string, path: string): Promise<void> {
  const { allowedAssertionFiles: allowed } = access
  await checkFile(allowed ? { ...access, allowedPaths: undefined } : access, subject, path)
  if (allowed && !(await isWithin(path, allowed)))
    throw notListed(subject, 'org.apache.kafka.sasl.oauthbearer.allowed.files', FILE_ENTRY)
}

/** Without an allow-list of URLs, a token file falls under that of file references. */
export async function checkTokenUrl(access: LinkAccess, subject: string, url: URL): Promise<void> {
  const { allowedUrls: allowed } = access
  if (allowed && !allowed.some(one => new URL(one).href === url.href))
    throw notListed(subject, 'org.apache.kafka.sasl.oauthbearer.allowed.urls')
  if (url.protocol === 'file:')
    await checkFile(allowed ? { ...access, allowedPaths: undefined } : access, subject, fileURLToPath(url))
}

/** A final slash makes no difference. */
export function checkRegistryUrl({ allowedRegistryUrls: allowed }: LinkAccess, subject: string, url: URL): void {
  const rootOf = ({ href }: URL) => href.replace(/\/+$/, '')
  if (allowed && !allowed.some(one => rootOf(new URL(one)) === rootOf(url)))
    throw notListed(subject, 'lockstep.schema.registry.allowed.urls')
}

/** True if the path leads to one of the roots or below it, through whatever symbolic or hard link. */
async function isWithin(path: string, roots: readonly string[]): Promise<boolean> {
  const real = await realPathOf(path)
  const inode = await inodeOf(real)
  for (const root of roots) {
    if (join(real, sep).startsWith(join(await realPathOf(root), sep))) return true
    if (inode !== undefined && inode === (await inodeOf(root))) return true
  }
  return false
}

/** Resolves the part that exists, so that a refusal does not reveal whether the file exists. */
async function realPathOf(path: string): Promise<string> {
  try {
    return await realpath(path)
  } catch {
    const isHopeless = dirname(path) === path || path.length > 4096
    return isHopeless ? resolve(path) : join(await realPathOf(dirname(path)), basename(path))
  }
}

const inodeOf = (path: string): Promise<string | undefined> =>
  stat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
    () => undefined,
  )
