/**
 * Carries the link coordinator's calls through the state topic, to a node whose REST listener it cannot reach. Such a
 * node keeps its session and its partitions, and only it can end their logs, so a failover would otherwise never end.
 */
import { Batcher } from '../../../../core/async/batcher.ts'
import { within } from '../../../../core/async/time-limit.ts'
import { messageOf } from '../../../../core/errors.ts'
import { randomUuid } from '../../../../core/uuid.ts'
import { StoredValues } from '../stored-values.ts'
import type { Environment } from './environment.ts'
import type { Relay, RelayedCall, Store } from './members.ts'
import type { NodeGroup } from './node-group.ts'
import type { StateReplica } from './state-replica.ts'

export interface CallRelayOptions extends Environment {
  readonly group: Pick<NodeGroup, 'nodeId' | 'assignment' | 'changes'>
  readonly replica: Pick<StateReplica, 'storeChanges'>
  readonly store: Store
}

const TIMEOUT_MS = 10_000

/** Each node has one record for calls and one for their responses, so that nothing is left to clean up. */
export class CallRelay implements Relay {
  readonly #options: CallRelayOptions
  readonly #calls: StoredValues<{ readonly id: string; readonly from: number; readonly calls: readonly RelayedCall[] }>
  readonly #responses: StoredValues<{ readonly id: string; readonly responses: readonly unknown[] }>
  readonly #batchers = new Map<number, Batcher<RelayedCall, unknown>>()

  constructor(options: CallRelayOptions) {
    this.#options = options
    this.#calls = new StoredValues(options.store, 'calls/')
    this.#responses = new StoredValues(options.store, 'responses/')
  }

  send(nodeId: number, call: RelayedCall): Promise<unknown> {
    const batcher = this.#batchers.getOrInsertComputed(
      nodeId,
      () => new Batcher(calls => this.#exchange(nodeId, calls), { serial: true }),
    )
    return batcher.call(call)
  }

  serve(respond: (call: RelayedCall, from: number) => Promise<unknown>): void {
    const { group, replica, logger } = this.#options
    const key = String(group.nodeId)
    // The stored calls were meant for an earlier process.
    let servedId = this.#calls.get(key)?.id
    replica.storeChanges.add(() => {
      const stored = this.#calls.get(key)
      if (!stored || stored.id === servedId) return
      const { id, from, calls } = stored
      servedId = id
      Promise.all(calls.map(call => respond(call, from)))
        .then(responses => (id === servedId ? this.#responses.put(key, { id, responses }) : undefined))
        .catch(error => logger.warn('the response to a relayed call could not be stored', { error: messageOf(error) }))
    })
  }

  async #exchange(nodeId: number, calls: readonly RelayedCall[]): Promise<readonly unknown[]> {
    const { group, replica, clock } = this.#options
    const key = String(nodeId)
    const id = randomUuid()
    const isMember = (): boolean => group.assignment?.nodes.some(node => node.nodeId === nodeId) === true
    const hasLeft = new Error(`node ${nodeId} has left the group`)
    if (!isMember()) throw hasLeft
    const result = Promise.withResolvers<readonly unknown[]>()
    const check = (): void => {
      const stored = this.#responses.get(key)
      if (stored?.id === id) result.resolve(stored.responses)
      else if (!isMember()) result.reject(hasLeft)
    }
    const subscriptions = [replica.storeChanges.add(check), group.changes.add(check)]
    this.#calls.put(key, { id, from: group.nodeId, calls }).catch(result.reject)
    try {
      return await within(result.promise, clock, TIMEOUT_MS, () => `no response from node ${nodeId}`)
    } finally {
      for (const unsubscribe of subscriptions) unsubscribe()
    }
  }
}
