/** A dedicated connection to the coordinator of a group or a transactional id. Calls must not overlap. */

import type { NeededPermission } from '../../../../broker/metadata/missing-permission.ts'
import { within } from '../../../../core/async/time-limit.ts'
import { findCoordinators } from '../../../../kafka/client/group-requests.ts'
import type { BrokerConnection, CallableApi } from '../../../../kafka/network/broker-connection.ts'
import type { Environment } from './environment.ts'
import { type MemberNames, memberNames } from './names.ts'
import { checkCode, Refused } from './refusals.ts'

export type CoordinatorPermission = NeededPermission & { readonly name: string }

export const groupPermission = ({ groupId }: MemberNames = memberNames): CoordinatorPermission => ({
  operation: 'READ',
  resource: 'GROUP',
  name: groupId,
})
export const transactionPermission = ({ transactionalId }: MemberNames = memberNames): CoordinatorPermission => ({
  operation: 'WRITE',
  resource: 'TRANSACTIONAL_ID',
  name: transactionalId,
})

/** A broker that hangs must not use up a lease. The next attempt can choose another one. */
const FIND_TIMEOUT_MS = 3000
const NO_RESPONSE = 'no response from a destination broker to FindCoordinator'

export class CoordinatorConnection {
  readonly #environment: Environment
  readonly #permission: CoordinatorPermission
  readonly #closed = new AbortController()
  #connection: BrokerConnection | undefined

  /** `permission` names the group or the transactional id. */
  constructor(environment: Environment, permission: CoordinatorPermission) {
    this.#environment = environment
    this.#permission = permission
  }

  async send<Request, Response>(
    api: CallableApi<Request, Response>,
    request: NoInfer<Request>,
    { min, max, timeoutMs }: { readonly min: number; readonly max: number; readonly timeoutMs: number },
  ): Promise<Response> {
    const { signal } = this.#closed
    signal.throwIfAborted()
    this.#connection ??= await this.#connect()
    const version = this.#connection.versionFor(api.request.apiKey, { min, max })
    if (version === undefined)
      throw new Refused(`client mode needs version ${min} of ${api.request.name}: upgrade the destination cluster`)
    return (await this.#connection.send(api, request, { version, timeoutMs, signal })).response
  }

  /** Makes the next request look up the coordinator again. */
  reset(): void {
    this.#connection?.close()
    this.#connection = undefined
  }

  close(): void {
    this.#closed.abort(new Error('this node is stopping'))
    this.reset()
  }

  async #connect(): Promise<BrokerConnection> {
    const { client, clock } = this.#environment
    const { signal } = this.#closed
    const { name, resource } = this.#permission
    const options = { keyType: resource === 'GROUP' ? 0 : 1, signal }
    const finding = client.pool.sendToAny(connection => findCoordinators(connection, [name], options), signal)
    const found = (await within(finding, clock, FIND_TIMEOUT_MS, () => NO_RESPONSE)).get(name)
    checkCode(`FindCoordinator for ${name}`, found?.errorCode, this.#permission)
    const brokerId = found?.nodeId ?? -1
    if (!client.pool.broker(brokerId)) await client.pool.metadata([], { signal })
    return await client.pool.connectTo(brokerId, signal)
  }
}
