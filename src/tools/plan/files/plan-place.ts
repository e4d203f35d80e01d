/** Creates the directory of a plan with its secrets, which the nodes' files and their checks need. */
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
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

/** It never replaces the secret key or the users, which running nodes depend on. */
export async function openPlace(shownDirectory: string): Promise<PlanPlace> {
  const directory = resolve(shownDirectory)
  await mkdir(directory, { recursive: true })
  const once = (name: string, text: string): Promise<void> =>
    writeFile(join(directory, name), text, { mode: 0o600, flag: 'wx' }).catch(error => {
      if (error.code !== 'EEXIST') throw error
    })
  await once('secret.key', `${randomBytes(32).toString('base64')}\n`)
  await once('users', `lockstep-${randomBytes(4).toString('hex')}: ${randomBytes(18).toString('base64url')}\n`)
  await once('.gitignore', `secret.key\nusers\n${BROKER_FILE}\ndata-*/\nstranded/\n`)
  const user = /^\s*([\w.-]+)\s*:/m.exec(await readUserText(join(directory, 'users')))?.[1]
  if (user === undefined) throw new Error(`${join(shownDirectory, 'users')} names no user. Delete it, and plan again`)
  return { directory, user }
}
