/** Delays the requests to a fake source by the round trips that they take at a Kafka cluster. */
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { SourceAdmin, SourceCluster } from '../ports/index.ts'
import type { FakeSource } from './fake-source.ts'

/** A request to a leader or a coordinator follows a Metadata or FindCoordinator request. */
const ROUND_TRIPS: Partial<Record<keyof SourceCluster | keyof SourceAdmin, number>> = {
  describeTopics: 1,
  describeTopicConfigs: 1,
  describeAcls: 1,
  createAcls: 1,
  deleteAcls: 1,
  aclsByBroker: 2,
  logEndOffsets: 2,
  lastTimestamps: 2,
  listOffsets: 2,
  topicEnds: 2,
  readBatches: 2,
  endOfEpoch: 2,
  listGroups: 2,
  groupConfigs: 1,
  groupOffsets: 2,
  stableGroupOffsets: 2,
  shareGroupOffsets: 2,
  openTransactions: 3,
}

/** Applies to the connections that are opened later. The test can change `line.roundTripMs` at any time. */
export function makeDistant(source: FakeSource, clock: Clock, line: { readonly roundTripMs: number }): void {
  const delayed = <Port extends object>(port: Port): Port =>
    new Proxy(port, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name)
        if (typeof member !== 'function') return member
        const delayMs = (ROUND_TRIPS[name as keyof typeof ROUND_TRIPS] ?? 0) * line.roundTripMs
        if (delayMs === 0) return member.bind(target)
        return (...given: unknown[]) => sleep(clock, delayMs).then(() => member.apply(target, given))
      },
    })
  const open = source.open.bind(source)
  source.open = (...given) => {
    const cluster = open(...given)
    return delayed({ ...cluster, admin: delayed(cluster.admin) })
  }
}
