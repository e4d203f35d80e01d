/**
 * Opens every file and directory that a node's settings name, with the readers that the node uses, and changes nothing.
 * `lockstep server` runs this before a start and for `--check`, so both report the same problems.
 */
import { access, constants, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { checkIdentity, loadMetaProperties, type MetaProperties } from '../broker/log/meta-properties.ts'
import { nodeFileSystem } from '../broker/log/node-file-system.ts'
import { systemClock } from '../core/async/clock.ts'
import { messageOf } from '../core/errors.ts'
import { silentLogger } from '../core/logger.ts'
import { peerSecurity } from './joined/joined-settings.ts'
import { UsersFile } from './rest/users-file.ts'
import { checkSecretKeys } from './secret-key-box.ts'
import { loadListenerSecurity } from './security/listener-security.ts'
import type { NodeSettings } from './settings.ts'

const dependencies = { scram: () => undefined, clock: systemClock, logger: silentLogger }

/** Empty if the node can open everything. */
export async function startupFileProblems(settings: NodeSettings, purpose: 'start' | 'check'): Promise<string[]> {
  const { dataDirectory, metadataDirectory, rest, joined, client, kafka } = settings
  const problems = new Set<string>()
  const attempt = <T>(opening: Promise<T>, subject = ''): Promise<T | undefined> =>
    opening.catch(error => void problems.add(`${subject}${messageOf(error)}`))

  if (!client) await attempt(checkWritable(dataDirectory), 'log.dirs: ')
  const meta = client || problems.size > 0 ? undefined : await attempt(loadOwnMetaProperties(settings), 'log.dirs: ')
  if (!joined && !client && metadataDirectory !== dataDirectory)
    await attempt(checkWritable(metadataDirectory), 'metadata.log.dir: ')
  // Dynamic configs can replace a listener's stores. A start that may have some loads the stores after its metadata.
  if (purpose === 'check' || !(joined || meta))
    for (const endpoint of [...(client ? [] : settings.listeners.listen), rest.endpoint])
      await attempt(loadListenerSecurity(endpoint, kafka, dependencies))
  for (const peer of joined ? [joined.controllers, joined.brokers] : [])
    await attempt(peerSecurity(peer, kafka), `listener ${peer.name}: `)
  if (rest.usersFile !== undefined) await attempt(UsersFile.open(rest.usersFile, dependencies))
  await attempt(checkSecretKeys({ file: settings.secretKeyFile, directory: dataDirectory }))
  return [...problems]
}

async function loadOwnMetaProperties({
  dataDirectory,
  clusterId,
  nodeId,
}: NodeSettings): Promise<MetaProperties | undefined> {
  const meta = await loadMetaProperties(nodeFileSystem(), dataDirectory)
  if (meta)
    checkIdentity(meta, { directory: dataDirectory, identity: { clusterId: clusterId ?? meta.clusterId, nodeId } })
  return meta
}

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EROFS: 'read-only file system',
  ENOTDIR: 'not a directory',
}

/** A start creates a missing directory, so its nearest existing ancestor must be writable. */
async function checkWritable(directory: string): Promise<void> {
  for (let path = directory; ; path = dirname(path)) {
    try {
      // The trailing slash makes a regular file fail.
      await stat(join(path, '/'))
      return await access(path, constants.W_OK | constants.X_OK)
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException
      if (code === 'ENOENT' && path !== dirname(path)) continue
      const action = path === directory ? `write to ${directory}` : `create ${directory} in ${path}`
      throw new Error(`cannot ${action}: ${REASONS[code] ?? messageOf(error)}`, { cause: error })
    }
  }
}
