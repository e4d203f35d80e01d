/** Creates the directory of a plan with its secrets, which the nodes' files and their checks need. */
import { randomBytes } from 'node:crypto'
import { appendFile, mkdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { readUserText } from '../../../core/user-file.ts'

export interface PlanPlace {
  /** Absolute. */
  readonly directory: string
  /** The REST user. The nodes make it a super user, so no Kafka user may have its name. */
  readonly user: string
}

/** The operator's copy of a broker's `server.properties`. */
export const BROKER_FILE = 'broker.properties'

/** The nodes and Prometheus read the same file. */
export const METRICS_PASSWORD_FILE = 'metrics.password'

/** The password of a standalone node's administrator. Kafka's tools can refer only to a key of a properties file. */
export const ADMIN_PASSWORD_FILE = 'standalone-admin.password'

const newPassword = (): string => randomBytes(18).toString('base64url')

/** Leaves an existing file as it is. */
export const createSecret = (path: string, text: string): Promise<void> =>
  writeFile(path, text, { mode: 0o600, flag: 'wx' }).catch(error => {
    if (error.code !== 'EEXIST') throw error
  })

export const createAdminPassword = ({ directory }: PlanPlace): Promise<void> =>
  createSecret(join(directory, ADMIN_PASSWORD_FILE), `password=${newPassword()}\n`)

/** It never replaces the secret key or the users, which running nodes depend on. */
export async function openPlace(shownDirectory: string): Promise<PlanPlace> {
  const directory = resolve(shownDirectory)
  await mkdir(directory, { recursive: true })
  const once = (name: string, text: string): Promise<void> => createSecret(join(directory, name), text)
  await once('secret.key', `${randomBytes(32).toString('base64')}\n`)
  await once('users', `lockstep-${randomBytes(4).toString('hex')}: ${newPassword()}\n`)
  await once('.gitignore', `secret.key\nusers\n${BROKER_FILE}\ndata-*/\nstranded/\n`)
  // An existing file may lack these secrets.
  const ignored = await readUserText(join(directory, '.gitignore'))
  const unlisted = [METRICS_PASSWORD_FILE, ADMIN_PASSWORD_FILE, 'tls-*.pem'].filter(
    name => !ignored.split(/\r?\n/).includes(name),
  )
  if (unlisted.length > 0)
    await appendFile(join(directory, '.gitignore'), `${ignored.endsWith('\n') ? '' : '\n'}${unlisted.join('\n')}\n`)
  await once(METRICS_PASSWORD_FILE, `${newPassword()}\n`)
  const user = /^\s*([\w.-]+)\s*:/m.exec(await readUserText(join(directory, 'users')))?.[1]
  if (user === undefined) throw new Error(`${join(shownDirectory, 'users')} names no user. Delete it, and plan again`)
  return { directory, user }
}
