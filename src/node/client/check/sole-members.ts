/** The members of a scratch mirror: one node that owns everything, with a store in memory. */
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ClientDestinationOptions } from '../../../destination/client/client-destination.ts'

const NODE_ID = 0
const LEASE_MS = 7000

export function soleMembers(client: KafkaClient): ClientDestinationOptions['members'] {
  const stored = new Map<string, Buffer>()
  const tenure = { id: 1, isClean: true, sinceMs: client.options.clock.monotonicMs() }
  return {
    membership: {
      nodeId: NODE_ID,
      leaseMs: LEASE_MS,
      ownerOf: () => NODE_ID,
      owns: () => true,
      tenureOf: () => tenure,
      hasLease: () => true,
      leaseFault: () => undefined,
      onChanged: () => () => {},
      onDrain: () => () => {},
      refusal: () => undefined,
      kafkaBrokers: () => client.pool.brokers,
      liveNodes: () => [NODE_ID],
      restUrlOf: () => undefined,
      coordinatorId: () => NODE_ID,
      leadingNodes: () => [NODE_ID],
    },
    store: {
      get: key => stored.get(key),
      keys: prefix => [...stored.keys()].filter(key => key.startsWith(prefix)),
      put: async (key, value) => void (value ? stored.set(key, value) : stored.delete(key)),
      refresh: async () => {},
    },
    stateLog: { leadership: { term: 1 } },
  }
}
