/** The node properties that apply only in client mode, beside the `destination.*` client properties. */

import { topicNameProblem } from '../../broker/metadata/topic-names.ts'
import { booleanRow, enumRow, intRow, stringRow } from '../../core/config-rows.ts'
import { statusTopicName } from '../../link/index.ts'

export const clientModeProperties = {
  'destination.principal': stringRow({
    mutable: false,
    doc:
      'In client mode, the principal of the nodes at the destination, such as User:lockstep. ACLs keep all other ' +
      "principals from writing to mirrors. Default: the SASL user, or the certificate's distinguished name. Set it " +
      'for OAuth, IAM and mapped names.',
    check: text => (/^[^:]+:./.test(text) ? undefined : `must look like User:lockstep, not "${text}"`),
  }),
  'lockstep.client.acl.fence.enable': booleanRow({
    default: true,
    mutable: false,
    doc:
      'In client mode, keeps producers out of mirrors with ACLs. Disable it, on all nodes, only if the destination ' +
      'cannot create ACLs. Any client with WRITE permission can then fail a mirror, and every mirror shows a warning.',
  }),
  'lockstep.client.unsigned.state.policy': enumRow({
    default: 'refuse',
    values: ['refuse', 'accept', 'discard'] as const,
    mutable: false,
    doc:
      'In client mode, what a starting node does if the link state ends with unsigned records that look like those of a ' +
      'node. Set it for one start: to accept if a node wrote them, or to discard if another client did.',
  }),
  'lockstep.client.gap.fill': enumRow({
    default: 'markers',
    values: ['markers', 'transactions', 'none'] as const,
    mutable: false,
    doc:
      'In client mode, what fills the offsets that have no committed record. markers needs Alter on the cluster. ' +
      'transactions does not, but is slow, and a failover of the transaction coordinator can fail the mirror. With ' +
      'none, a mirror fails at its first offset gap.',
  }),
  'lockstep.client.gap.tombstones.enable': booleanRow({
    default: false,
    mutable: false,
    doc:
      'In client mode, fills the gaps in the history of a compacted topic with tombstones of the next key. That is ' +
      'much cheaper than markers, but consumers see false deletes until compaction removes them.',
  }),
  'lockstep.client.accept.fillers': booleanRow({
    default: false,
    mutable: false,
    doc:
      "In client mode, lets a mirror that the source's retention has overtaken continue by itself. Its running " +
      'consumers can then receive a filler for each lost offset. By default, the mirror fails until it is ' +
      'resumed with --accept-fillers.',
  }),
  'lockstep.client.fill.offsets.per.second': intRow({
    default: 10_000_000,
    min: 1,
    mutable: false,
    doc: 'In client mode, limits how fast this node fills logs up to their start offset, per broker.',
  }),
  'lockstep.client.markers.per.second': intRow({
    default: 20_000,
    min: 1,
    mutable: false,
    doc: 'In client mode, limits the markers that this node writes, per broker. Quotas do not apply to markers.',
  }),
  'lockstep.client.producer.id.expiration.ms': intRow({
    default: 86_400_000,
    min: 1,
    mutable: false,
    doc:
      "In client mode, the producer.id.expiration.ms of the destination's brokers. With a higher value than theirs, " +
      'a retry can append a batch twice.',
  }),
  'lockstep.client.session.timeout.ms': intRow({
    default: 10_000,
    min: 1000,
    max: 300_000,
    mutable: false,
    doc:
      'In client mode, how long a node may be silent before the others take over its partitions. Use the same value ' +
      'on all nodes, and at least the group.min.session.timeout.ms of the destination.',
  }),
  'lockstep.client.status.topic': stringRow({
    default: statusTopicName,
    mutable: false,
    doc:
      'In client mode, the topic in which the nodes publish their links. Change it only if the destination has ' +
      'Lockstep brokers, which own the default topic. Remote clusters read only the default.',
    // Links never mirror a topic with this prefix.
    check: name =>
      /^__lockstep_(.+_)?status$/.test(name)
        ? topicNameProblem(name)
        : `must look like __lockstep_client_status, not "${name}"`,
  }),
} as const
