/** Reads `__lockstep_state` from a Kafka broker, for the commands that need no node. */
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../kafka/protocol/batches/batch-scan.ts'
import { recordsOf } from '../../kafka/protocol/batches/records-of.ts'
import { verifyBatch } from '../../kafka/protocol/batches/verify-batch.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { decodeStateRecord } from '../../link/state/records/record-codec.ts'
import type { HostCluster } from './host-cluster.ts'

const FETCH_BYTES = 4 * 1024 * 1024

/** Fetches until a response is empty, because a new leader below its minimum ISR may not report the latest offset. */
export async function fetchLinkState(cluster: HostCluster): Promise<DesiredState> {
  const [topic] = await cluster.topics([stateTopicName])
  if (topic?.partitions[0]?.leaderId === -1) throw new Error('it has no leader')
  const { kafka } = cluster
  const state = new DesiredState()
  const earliest = await kafka.listOffsets(stateTopicName, [0], { spec: 'earliest', isolation: 'read_uncommitted' })
  const from = earliest.get(0) ?? 0
  const read = async (offset: number): Promise<Buffer> =>
    (await kafka.readBatches(stateTopicName, 0, { offset, maxBytes: FETCH_BYTES })).records
  for await (const { buffer, header } of scanBatches({ from, to: Infinity, read, emptyRead: 'no-more-batches' })) {
    verifyBatch(buffer, header)
    const records = isControl(header) ? [] : recordsOf(buffer, header)
    for (const { key, value } of records) if (key !== null) state.apply(decodeStateRecord({ key, value }))
  }
  return state
}
