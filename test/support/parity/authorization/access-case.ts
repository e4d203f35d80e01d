// One request that every user of the scene asks; made by the case files, compared by the authorization suite.
import { errorName } from '../../../../src/kafka/protocol/errors.ts'
import { defaultVersion } from '../../../../src/kafka/protocol/fakes/default-version.ts'
import type { Api } from '../../../../src/kafka/protocol/schema/message.ts'
import { comparable } from '../parity-case.ts'
import type { AccessPeer } from './authenticated-peer.ts'
import { USERS, type User } from './fixture.ts'

export interface AccessCase {
  /** Unique; begins with the API. */
  readonly name: string
  readonly users: readonly User[]
  /** Why Lockstep answers otherwise on purpose. */
  readonly differs: string | undefined
  /** Resolves to what the node answers, as text that can be compared. */
  readonly sendAs: (user: User, peer: AccessPeer) => Promise<string>
}

export interface AccessCaseOptions<QI, R> {
  /** Default: the highest. */
  readonly version?: number
  /** Default: all. */
  readonly users?: readonly User[]
  readonly differs?: string | undefined
  readonly request: QI | ((peer: AccessPeer) => QI)
  /** The part that is compared; default: all of it. */
  readonly show?: (response: R, peer: AccessPeer) => unknown
}

export const accessCase = <Q, QI, R, RI>(
  what: string,
  api: Api<Q, QI, R, RI>,
  options: AccessCaseOptions<QI, R>,
): AccessCase => ({
  name: `${api.name} ${what}`.trim(),
  users: options.users ?? USERS,
  differs: options.differs,
  async sendAs(user, peer) {
    const { request, show = response => response, version = defaultVersion(api) } = options
    const requested = typeof request === 'function' ? (request as (peer: AccessPeer) => QI)(peer) : request
    const response = await peer.sendAs(user, { api, request: requested, version })
    return typeof response === 'string' ? response : comparable(show(response, peer))
  },
})

/** Name and error of each, in the order of the names: what an answer says about access. */
export const errorsOf = <T extends { readonly errorCode: number }>(items: readonly T[], name: (item: T) => string) =>
  items.map(item => `${name(item)}: ${errorName(item.errorCode)}`).sort()

/** Ids differ from node to node: answers are compared by the topic's name. */
export const nameOf = (peer: AccessPeer, id: string) =>
  [...peer.topicIds].find(([, known]) => known === id)?.[0] ?? 'unknown'
