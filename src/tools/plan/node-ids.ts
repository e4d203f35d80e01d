/** Chooses the ids of a plan's nodes. A node that has joined keeps its id, which its data directory records. */
import type { EarlierNode } from './plan-request.ts'
import type { ClusterScan } from './scan/cluster-scan.ts'
import { blockOf, freeIdBlock } from './scan/used-ids.ts'

export interface NodeIds {
  /** A multiple of 1,000, from which new nodes and the Helm chart take their ids. */
  readonly idBlock: number
  /** In the order of the nodes. */
  readonly nodeIds: readonly number[]
}

/** Empty unless a node of the earlier plan has joined. The preferred leader of the state topic is always a node. */
export function joinedNodes({ topics }: ClusterScan, earlier: readonly EarlierNode[]): readonly EarlierNode[] {
  const leader = topics.find(({ name }) => name === '__lockstep_state')?.partitions[0]?.replicaNodes[0]
  return leader !== undefined && earlier.some(({ id }) => blockOf(id) === blockOf(leader)) ? earlier : []
}

/** `addresses` are those of the nodes' first listeners. A node at a new address replaces one that has left the plan. */
export function chooseNodeIds(
  addresses: readonly string[],
  joined: readonly EarlierNode[],
  used: readonly number[],
): NodeIds {
  // An operator may have moved the ids among those of the Kafka brokers. The chart's pods would then take the ids of
  // brokers, and `uninstall.sh` would name those as nodes.
  const planned = joined.find(({ id, firstPodId = blockOf(id) }) => blockOf(id) > 0 && blockOf(id) === firstPodId)
  const idBlock = planned ? blockOf(planned.id) : freeIdBlock(used)
  const left = joined.filter(({ address }) => !addresses.includes(address)).map(({ id }) => id)
  const taken = new Set([...used, ...joined.map(({ id }) => id)])
  let last = idBlock
  const newId = (): number => {
    do last++
    while (taken.has(last))
    return last
  }
  const idAt = (address: string): number => joined.find(node => node.address === address)?.id ?? left.shift() ?? newId()
  return { idBlock, nodeIds: addresses.map(idAt) }
}
