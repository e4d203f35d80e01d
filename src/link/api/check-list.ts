/** The list of named checks that creation of a link, its dry run and preflights share. */

import type { OperationalError } from '../../core/errors.ts'
import { type Finding, finding, messagesOf } from '../../core/vocabulary/findings.ts'

/** In the order in which they are made and listed. */
export const linkCheckNames = [
  'PROPERTIES',
  'DNS',
  'TCP',
  'TLS',
  'LOGIN',
  'API_VERSIONS',
  'CLUSTER_ID',
  'ADVERTISED_LISTENERS',
  'DESCRIBE_TOPICS',
  'READ_TOPICS',
  'WRITE_TOPICS',
  'DESCRIBE_CONFIGS',
  'STATUS_TOPIC',
  'PEER_LINK',
  'GROUPS',
  'ACLS',
  'SCHEMA_REGISTRIES',
] as const

export type LinkCheckName = (typeof linkCheckNames)[number]

export class CheckList {
  readonly #found = new Map<LinkCheckName, Finding>()
  #refusal: OperationalError | undefined

  passed(name: LinkCheckName, message: string): void {
    this.#found.set(name, finding('PASSED', name, message))
  }

  warn(name: LinkCheckName, message: string, hint: string | null = null): void {
    this.#found.set(name, finding('WARNING', name, message, hint))
  }

  skipped(name: LinkCheckName, message: string): void {
    this.#found.set(name, finding('SKIPPED', name, message))
  }

  /** `refusal` is the error with which the creation of the link fails. */
  failed(
    name: LinkCheckName,
    refusal: OperationalError,
    details: { message?: string; hint?: string | null } = {},
  ): void {
    const { message = refusal.message, hint = refusal.hint ?? null } = details
    this.#found.set(name, finding('FAILED', name, message, hint))
    this.#refusal ??= refusal
  }

  /** Of the first check that failed. */
  get refusal(): OperationalError | undefined {
    return this.#refusal
  }

  /** All checks. Those without a result are SKIPPED. */
  get results(): Finding[] {
    const message = this.#refusal ? 'Not checked, because an earlier check failed.' : 'Not checked.'
    return linkCheckNames.map(name => this.#found.get(name) ?? finding('SKIPPED', name, message))
  }

  get warnings(): string[] {
    return messagesOf(this.results, 'WARNING')
  }
}
