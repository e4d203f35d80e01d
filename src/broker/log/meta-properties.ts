/** `meta.properties`: to which cluster and node a data directory belongs; LogStore reads and writes it. */
import { isUuid, randomUuid, type Uuid } from '../../core/uuid.ts'
import { type FileSystem, loadText, saveFile } from './file-system.ts'
import { LogError } from './log-error.ts'

/** Version 1, the one of KRaft. */
export interface MetaProperties {
  readonly clusterId: string
  readonly nodeId: number
  /** This directory's own id: the cluster assigns replicas to it. */
  readonly directoryId: Uuid
  /** Its logs may lack records that only other replicas have. Such a directory has a version of its own. */
  readonly hasTails?: boolean
}

/** Kafka would take the start of a tail for the log start offset, and make followers delete the rest. */
const TAILS_VERSION = '1-tails'

const newMetaProperties = (identity: { clusterId: string; nodeId: number }): MetaProperties => ({
  ...identity,
  directoryId: randomUuid(),
})

/** undefined if there is none. Throws LogError 'identity' for one that cannot be read. */
export async function loadMetaProperties(fs: FileSystem, directory: string): Promise<MetaProperties | undefined> {
  const text = await loadText(fs, pathIn(directory))
  if (text === undefined) return undefined
  const properties = new Map<string, string>()
  for (const line of text.split(/\r?\n/)) {
    const match = /^\s*([^#!\s=:][^\s=:]*)\s*[=:]\s*(.*?)\s*$/.exec(line)
    if (match) properties.set(match[1] ?? '', (match[2] ?? '').replace(/\\(.)/g, '$1'))
  }
  const clusterId = properties.get('cluster.id')
  const nodeId = Number(properties.get('node.id'))
  const directoryId = properties.get('directory.id') ?? ''
  const hasTails = properties.get('version') === TAILS_VERSION
  if (
    (properties.get('version') !== '1' && !hasTails) ||
    !clusterId ||
    !Number.isInteger(nodeId) ||
    nodeId < 0 ||
    !isUuid(directoryId)
  )
    throw new LogError('identity', `${pathIn(directory)} is not a complete meta.properties of version 1`)
  return { clusterId, nodeId, directoryId, ...(hasTails && { hasTails }) }
}

export function saveMetaProperties(fs: FileSystem, directory: string, meta: MetaProperties): Promise<void> {
  const lines = [
    meta.hasTails
      ? '# The logs are incomplete. To complete them, start once without lockstep.log.local.max.bytes.'
      : '#',
    `cluster.id=${meta.clusterId}`,
    `directory.id=${meta.directoryId}`,
    `node.id=${meta.nodeId}`,
    `version=${meta.hasTails ? TAILS_VERSION : 1}`,
  ]
  return saveFile(fs, pathIn(directory), `${lines.join('\n')}\n`)
}

/**
 * What the directory says it is, or will say if it is new. Throws LogError 'identity' if it belongs to another cluster
 * or node.
 */
export async function identifyDirectory(
  fs: FileSystem,
  { directory, identity }: { directory: string; identity: { clusterId: string; nodeId: number } },
): Promise<MetaProperties> {
  const found = await loadMetaProperties(fs, directory)
  if (!found) {
    const meta = newMetaProperties(identity)
    await saveMetaProperties(fs, directory, meta)
    return meta
  }
  checkIdentity(found, { directory, identity })
  return found
}

/** Throws LogError 'identity' if the directory belongs to another cluster or node. */
export function checkIdentity(
  found: MetaProperties,
  { directory, identity }: { directory: string; identity: { clusterId: string; nodeId: number } },
): void {
  if (found.clusterId !== identity.clusterId || found.nodeId !== identity.nodeId) {
    const message =
      `${directory} belongs to node ${found.nodeId} of cluster ${found.clusterId}, ` +
      `not to node ${identity.nodeId} of cluster ${identity.clusterId}`
    throw new LogError('identity', message)
  }
}

const pathIn = (directory: string) => `${directory}/meta.properties`
