// The cases of the authorization suite, asked of two brokers of one cluster: who leads what differs between them, who
// may what must not; the suite of joined security compares them.
import type { Uuid } from '../../../src/core/uuid.ts'
import type { BrokerConnection } from '../../../src/kafka/network/broker-connection.ts'
import { ConnectionError } from '../../../src/kafka/network/connection-error.ts'
import type { ClientSecurity } from '../clients/client-record.ts'
import { connectTo } from '../clients/direct.ts'
import type { AccessCase } from '../parity/authorization/access-case.ts'
import { aclCases } from '../parity/authorization/acl-cases.ts'
import type { AccessPeer } from '../parity/authorization/authenticated-peer.ts'
import { clusterAccessCases } from '../parity/authorization/cluster-access-cases.ts'
import { topicAccessCases } from '../parity/authorization/topic-access-cases.ts'
import type { RawRequest } from '../parity/raw-exchange.ts'

/** Those that leave the cluster as it is: both brokers are asked. */
export const casesOfAccess: readonly AccessCase[] = [
  ...topicAccessCases.filter(({ name }) => name !== 'CreateTopics'),
  ...clusterAccessCases,
  ...aclCases.filter(({ name }) => name.startsWith('DescribeAcls')),
]

/** Every error that comes after the question of rights counts as being let in. */
export const judgement = (response: string): string =>
  response.replaceAll(/\b(?!\w*AUTHORIZATION_FAILED\b)(?:NONE|[A-Z]+(?:_[A-Z]+)+)\b/g, 'let in')

/** One broker of the cluster, with a connection per user. */
export class AuthenticatedPeer implements AccessPeer {
  readonly name: AccessPeer['name']
  readonly port: number
  readonly topicIds = new Map<string, Uuid>()
  readonly #address: string
  readonly #authOf: (user: string) => ClientSecurity
  readonly #connections = new Map<string, BrokerConnection>()

  constructor(name: AccessPeer['name'], address: string, authOf: (user: string) => ClientSecurity) {
    this.name = name
    this.port = Number(address.split(':').at(-1))
    this.#address = address
    this.#authOf = authOf
  }

  async sendAs<Q, QI, R, RI>(user: string, { api, request, version }: RawRequest<Q, QI, R, RI>): Promise<R | 'closed'> {
    const known = this.#connections.get(user)
    const connection = known?.isOpen ? known : await connectTo(this.#address, this.#authOf(user))
    this.#connections.set(user, connection)
    try {
      return (await connection.send(api, request, { version })).response
    } catch (error) {
      if (error instanceof ConnectionError && error.kind === 'closed') return 'closed'
      throw error
    }
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close()
  }
}
