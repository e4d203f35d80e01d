/** A company's certificates. The nodes' own are short-lived, and a timer renews them as a certificate manager would. */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'

const AUTHORITIES = 8
const LIFETIME_DAYS = 75 / 86_400
const RENEWAL_MS = 20_000

export function replaceFile(path: string, text: string): void {
  writeFileSync(`${path}.new`, text)
  renameSync(`${path}.new`, path)
}

export class Certificates {
  /** Brokers and applications trust every authority from the start. Lockstep gets each when it comes into use. */
  readonly allAuthorities: string
  readonly nodeTrust: string
  readonly brokerStore: string
  readonly nodeStore: string
  isShortLived = false
  readonly #authorities = Array.from({ length: AUTHORITIES }, () => makeAuthority())
  readonly #timer = setInterval(() => this.renewNodes(), RENEWAL_MS)
  #inUse = 0

  constructor(folder: string) {
    this.allAuthorities = join(folder, 'all-ca.pem')
    this.nodeTrust = join(folder, 'ca.pem')
    this.brokerStore = join(folder, 'broker.pem')
    this.nodeStore = join(folder, 'node.pem')
    this.#trust(this.allAuthorities, AUTHORITIES)
    this.addAuthority()
    this.renewNodes()
  }

  /** A broker presents its new certificate once it has restarted. */
  addAuthority(): void {
    this.#inUse = Math.min(AUTHORITIES, this.#inUse + 1)
    this.#trust(this.nodeTrust, this.#inUse)
    this.#issue(this.brokerStore, this.#inUse - 1, 30)
  }

  renewNodes(): void {
    this.#issue(this.nodeStore, 0, this.isShortLived ? LIFETIME_DAYS : 30)
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
  }

  #trust(path: string, count: number): void {
    replaceFile(
      path,
      this.#authorities
        .slice(0, count)
        .map(({ authority }) => authority.certificate)
        .join(''),
    )
  }

  #issue(path: string, authority: number, days: number): void {
    const issued = this.#authorities[authority]?.issue({ name: [['CN', 'broker']], hosts: ['127.0.0.1'], days })
    replaceFile(path, `${issued?.key}${issued?.certificate}`)
  }
}
