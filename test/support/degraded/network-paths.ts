/**
 * One network namespace in which single paths can be cut. Each party runs under its own group id, which nftables
 * matches.
 */
import { execFileSync } from 'node:child_process'
import { type Host, TestNetwork } from '../namespaces.ts'

const FIRST_GROUP_ID = 61_000

/** `drop` is silent. `refuse` resets the connection, as a host does on which nothing listens. */
export type Verdict = 'drop' | 'refuse'

export class NetworkPaths {
  readonly #network: TestNetwork
  readonly #namespace: Host
  readonly #parties: string[] = []

  static async open(): Promise<NetworkPaths> {
    return new NetworkPaths(await TestNetwork.open())
  }

  private constructor(network: TestNetwork) {
    this.#network = network
    this.#namespace = network.addHost()
    this.#nft('table ip paths { chain output { type filter hook output priority 0; }; }')
  }

  /** The `host` option for the processes of a party. */
  hostOf(party: string): Host {
    const group = ['--regid', String(this.#groupId(party)), '--clear-groups']
    return {
      address: this.#namespace.address,
      wrap: (command, args) => this.#namespace.wrap('setpriv', [...group, command, ...args]),
    }
  }

  /** Stops what `party` sends to these ports, on new and open connections. */
  cut(party: string, ports: readonly number[], verdict: Verdict = 'drop'): void {
    const packets = `meta skgid ${this.#groupId(party)} tcp dport { ${ports.join(', ')} }`
    this.#nft(`add rule ip paths output ${packets} ${verdict === 'drop' ? 'drop' : 'reject with tcp reset'}`)
  }

  heal(): void {
    this.#nft('flush chain ip paths output')
  }

  close(): Promise<void> {
    return this.#network.close()
  }

  #groupId(party: string): number {
    if (!this.#parties.includes(party)) this.#parties.push(party)
    return FIRST_GROUP_ID + this.#parties.indexOf(party)
  }

  #nft(command: string): void {
    execFileSync(...this.#namespace.wrap('nft', [command]))
  }
}
