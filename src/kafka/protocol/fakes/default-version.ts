/** Chooses the request version for tests that name none. */
import type { Api } from '../schema/message.ts'

/** ApiVersions, TxnOffsetCommit and DeleteGroups gained a version in Kafka 4.4 that a node does not serve. */
const servedVersionsMax: Readonly<Record<number, number>> = { 18: 4, 28: 5, 42: 2 }

/** The newest version that both a node and Kafka 4.3 serve. */
export const defaultVersion = <Q, QI, R, RI>(api: Api<Q, QI, R, RI>): number =>
  servedVersionsMax[api.key] ?? api.request.versions.max
