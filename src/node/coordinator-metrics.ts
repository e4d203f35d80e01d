/** Figures of the coordinators for /metrics; the composition root and the page of the docs call it. */

import type { GroupMetrics } from '../broker/coordinator/groups/group-metrics.ts'
import type { TransactionMetrics } from '../broker/coordinator/transactions/transaction-metrics.ts'
import type { MetricsSource } from '../rest/ports.ts'
import { sampledMetrics } from './sampled-metrics.ts'

export interface CoordinatorMetricsSource {
  groups(): GroupMetrics
  transactions(): TransactionMetrics
}

export function coordinatorMetrics(metrics: CoordinatorMetricsSource): MetricsSource {
  return sampledMetrics(({ gauge }) => {
    const ofGroups = metrics.groups()
    const ofTransactions = metrics.transactions()
    const groups = gauge(
      'groups',
      'Groups that the node coordinates, including those with only offsets, by type (classic, consumer, ' +
        'share) and state',
      ['type', 'state'],
    )
    const members = gauge('group_members', 'Members of the groups that the node coordinates, by group type', ['type'])
    gauge('group_offset_commits', 'Offsets committed since the node started').set(ofGroups.offsetCommits)
    const transactions = gauge('transactions', 'Transactional ids that the node coordinates, by state', ['state'])
    gauge('transactions_completing', 'Transactions whose commit or abort markers are being written').set(
      ofTransactions.completing,
    )
    gauge('transactions_oldest_open_seconds', 'How long the oldest open transaction has been open').set(
      ofTransactions.oldestOpenMs / 1000,
    )
    for (const { type, state, count } of ofGroups.groups) groups.set({ type, state }, count)
    for (const [type, count] of ofGroups.members) members.set({ type }, count)
    for (const [state, count] of Object.entries(ofTransactions.byState)) transactions.set({ state }, count)
  })
}
