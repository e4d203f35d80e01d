/**
 * The file of `rest.users`: a user and a password (or its hash) a line; read again when it changes. Asked by the logins
 * of REST.
 */
import { stat } from 'node:fs/promises'
import type { Clock } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { isPasswordHash, passwordHashProblem } from '../../core/password-hash.ts'
import { readUserText } from '../../core/user-file.ts'

/** The file is looked at no more often. */
const CHECK_MS_MIN = 1000
const USERS_MAX = 10_000
const PROBLEMS_MAX = 50
/** The hashes of htpasswd and Jetty. Each would otherwise be accepted as the password itself. */
const FOREIGN_HASH = /^(\$(2[aby]|apr1|[156]|argon2id?)\$|\{SHA\}|(MD5|OBF|CRYPT):)/

/** Secrets by user. Throws RangeError with the numbers of the invalid lines, and nothing of their content. */
export function parseUsers(text: string): ReadonlyMap<string, string> {
  const users = new Map<string, string>()
  const problems: string[] = []
  for (const [index, raw] of text.split('\n').entries()) {
    const line = raw.trim()
    if (line === '' || line.startsWith('#')) continue
    const at = line.indexOf(':')
    const user = line.slice(0, at).trim()
    const secret = line.slice(at + 1).trim()
    const problem = at < 0 || user === '' || secret === '' ? 'is not of the form user: password' : problemOf(secret)
    if (problem) problems.push(`line ${index + 1} ${problem}`)
    else if (users.has(user)) problems.push(`line ${index + 1} has a duplicate user`)
    users.set(user, secret)
  }
  if (problems.length > 0) throw new RangeError(problems.slice(0, PROBLEMS_MAX).join('; '))
  if (users.size > USERS_MAX) throw new RangeError(`there are more than ${USERS_MAX} users`)
  return users
}

function problemOf(secret: string): string | undefined {
  if (FOREIGN_HASH.test(secret)) return 'has an unsupported kind of hash (create one with `lockstep user hash`)'
  return isPasswordHash(secret) ? passwordHashProblem(secret) : undefined
}

export class UsersFile {
  readonly #path: string
  readonly #clock: Clock
  readonly #logger: Logger
  #users: ReadonlyMap<string, string>
  #stamp: string
  #checkedMs: number

  private constructor(path: string, read: { users: ReadonlyMap<string, string>; stamp: string }, to: Dependencies) {
    this.#path = path
    this.#users = read.users
    this.#stamp = read.stamp
    this.#clock = to.clock
    this.#logger = to.logger
    this.#checkedMs = to.clock.monotonicMs()
  }

  /** Rejects when the file cannot be read. */
  static async open(path: string, dependencies: Dependencies): Promise<UsersFile> {
    try {
      const stamp = await stampOf(path)
      return new UsersFile(path, { users: parseUsers(await readUserText(path)), stamp }, dependencies)
    } catch (error) {
      throw new Error(`rest.users: ${path} cannot be used: ${messageOf(error)}`, { cause: error })
    }
  }

  /**
   * The password or its hash; undefined = no such user. A file that has become unreadable leaves things as they were.
   */
  async secretOf(user: string): Promise<string | undefined> {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#checkedMs >= CHECK_MS_MIN) {
      this.#checkedMs = nowMs
      await this.#check()
    }
    return this.#users.get(user)
  }

  async #check(): Promise<void> {
    try {
      const stamp = await stampOf(this.#path)
      if (stamp === this.#stamp) return
      this.#stamp = stamp
      this.#users = parseUsers(await readUserText(this.#path))
      this.#logger.info('reloaded the REST users', { users: this.#users.size })
    } catch (error) {
      this.#logger.error('could not reload the REST users; keeping the previous ones', {
        file: this.#path,
        reason: messageOf(error),
      })
    }
  }
}

interface Dependencies {
  readonly clock: Clock
  readonly logger: Logger
}

async function stampOf(path: string): Promise<string> {
  const { mtimeMs, size, ino } = await stat(path)
  return `${mtimeMs} ${size} ${ino}`
}
