/** The members of a scratch mirror: one node that owns everything, with a store in memory. */
import type { ClientDestinationOptions } from '../client-destination.ts'
import type { Membership } from './members.ts'

const NODE_ID = 0
const LEASE_MS = 7000

export function soleMembers(
  kafkaBrokers: Membership['kafkaBrokers'],
  sinceMs: number,
  stored = new Map<string, Buffer>(),
): ClientDestinationOptions['members'] {
  const tenure = { id: 1, isClean: true, sinceMs }
  return {
    membership: {
      nodeId: NODE_ID,
      leaseMs: LEASE_MS,
      ownerOf: () => NODE_ID,
      owns: () => true,
      tenureOf: () => tenure,
      tenuresVersion: () => 0,
      forget: () => {},
      hasLease: () => true,
      leaseFault: () => undefined,
      onChanged: () => () => {},
      onDrain: () => () => {},
      refusal: () => undefined,
      kafkaBrokers,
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
