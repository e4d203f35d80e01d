/** The ACLs that this cluster refused to create or delete for one link, each with its retry backoff. */
import { Backoff } from '../../../core/async/backoff.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { AclBinding, AclRefusal } from '../../ports/index.ts'

const FIRST_RETRY_MS = 5000
const RETRY_MS_MAX = 10 * 60_000

interface Refused {
  readonly backoff: Backoff
  readonly message: string
  /** The monotonic time of the earliest retry. */
  readonly untilMs: number
}

export class AclRefusals {
  readonly #clock: Clock
  readonly #random: Random
  #refused = new Map<string, Refused>()

  constructor(options: { clock: Clock; random: Random }) {
    this.#clock = options.clock
    this.#random = options.random
  }

  isDue(acl: AclBinding): boolean {
    const refused = this.#refused.get(aclText(acl))
    return refused === undefined || this.#clock.monotonicMs() >= refused.untilMs
  }

  /** The last error for this ACL, or undefined if it was not refused. */
  messageOf(acl: AclBinding): string | undefined {
    return this.#refused.get(aclText(acl))?.message
  }

  /** Records the outcome of an attempt to create or delete `acls`. */
  tried(acls: readonly AclBinding[], refusals: readonly AclRefusal[]): void {
    const messages = new Map(refusals.map(({ acl, message }) => [aclText(acl), message]))
    for (const text of acls.map(aclText)) {
      const message = messages.get(text)
      if (message === undefined) this.#refused.delete(text)
      else this.#refused.set(text, this.#again(this.#refused.get(text), message))
    }
  }

  /** Forgets the refusals of all other ACLs, which the sync no longer needs to change. */
  keep(acls: readonly AclBinding[]): void {
    const kept = new Set(acls.map(aclText))
    for (const text of this.#refused.keys()) if (!kept.has(text)) this.#refused.delete(text)
  }

  #again(before: Refused | undefined, message: string): Refused {
    const bounds = { initialMs: FIRST_RETRY_MS, maxMs: RETRY_MS_MAX }
    const backoff = before?.backoff ?? new Backoff({ ...bounds, random: this.#random })
    return { backoff, message, untilMs: this.#clock.monotonicMs() + backoff.nextMs() }
  }
}
