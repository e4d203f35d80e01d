/** The properties of a cluster link, one row each; parsing, listing and docs/generated read them. */

import {
  booleanRow,
  type ConfigRow,
  ConfigValueError,
  enumRow,
  intRow,
  listRow,
  stringRow,
} from '../../core/config-rows.ts'
import {
  addressesRow,
  clientConfigSynonyms,
  connectionRows,
  identityRows,
  ms,
} from '../../kafka/client/properties/client-config-rows.ts'
import { aclFiltersRow } from './acl-filters.ts'
import { includeListProblem, prefixProblem, topicListProblem } from './config-values.ts'
import { DEFAULT_HOLD_MS, setsRow } from './consistency-configs.ts'
import { nameFiltersRow } from './name-filters.ts'
import { schemaConfigRows } from './schema-config-rows.ts'
import { securityConfigRows } from './security-config-rows.ts'
import { parseStartOffsetSpec } from './start-offset-spec.ts'

/** Topic configs synced unless a link's include list says otherwise. */
export const defaultIncludedTopicConfigs = [
  'retention.bytes',
  'retention.ms',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'max.compaction.lag.ms',
] as const

const factorRow = intRow({
  default: -1,
  min: -1,
  max: 32_767,
  doc: "Replication factor of auto-created mirrors, and of others without one. -1 is that of the source topic, as far as the cluster allows, and at least the cluster's default. A standalone node ignores it.",
})

const generalRows = {
  ...identityRows,
  'link.mode': enumRow({
    default: 'DESTINATION',
    values: ['DESTINATION', 'BIDIRECTIONAL', 'SOURCE'],
    mutable: false,
    doc: 'Role of this cluster in the link.',
  }),
  'connection.mode': enumRow({
    default: 'OUTBOUND',
    values: ['OUTBOUND', 'INBOUND'],
    mutable: false,
    doc: 'With INBOUND, a node at the source site opens the connections.',
  }),
  'remote.link.connection.mode': enumRow({
    values: ['OUTBOUND', 'INBOUND'],
    mutable: false,
    doc: 'Connection mode of the peer of a bidirectional link.',
  }),
  'remote.rest.servers': addressesRow(
    'REST listeners of the remote cluster, for a bidirectional link whose other side is INBOUND.',
  ),
  'local.bootstrap.servers': addressesRow(
    "The source cluster of a link with link.mode=SOURCE. Default: this node's own cluster.",
  ),
  'tunnel.allow.write.block': booleanRow({
    default: false,
    doc:
      'Set at the source site. Lets the destination create and delete ACLs ' +
      'that deny WRITE on topics, for a cutover.',
  }),
  'tunnel.allow.produce': booleanRow({
    default: false,
    doc: 'Set at the source site. Lets the destination write to source topics, for produce forwarding.',
  }),
  'cluster.link.paused': booleanRow({ default: false, doc: 'Pauses the whole link.' }),
  'cluster.link.prefix': stringRow({
    default: '',
    mutable: false,
    check: prefixProblem,
    doc: 'Prefix of the names of mirror topics; unique per cluster. Fixed at creation.',
  }),
  'consumer.group.prefix.enable': booleanRow({
    default: false,
    mutable: false,
    doc: 'Also adds the prefix to the names of synced groups.',
  }),
  'cluster.link.retry.timeout.ms': ms(
    300_000,
    'How long a missing topic or an authorization failure is retried before the state becomes FAILED.',
    0,
  ),
  'availability.check.ms': ms(60_000, 'Interval between availability probes of the remote cluster.'),
  'availability.check.consecutive.failure.threshold': intRow({
    default: 5,
    min: 1,
    doc: 'Number of consecutive failed probes before the link is UNAVAILABLE.',
  }),
}

const syncRows = {
  'acl.sync.enable': booleanRow({ default: false, doc: 'Syncs ACLs. Cannot be combined with cluster.link.prefix.' }),
  'acl.sync.ms': ms(5000, 'Interval between ACL syncs.', 1000),
  'acl.filters': aclFiltersRow('JSON filters that select the ACLs to sync.'),
  'acl.sync.scope': enumRow({
    default: 'SELECTION',
    values: ['ALL', 'SELECTION'],
    doc:
      "SELECTION creates only the ACLs of the link's topics, and of their principals' selected groups and transactional ids. " +
      'It narrows wildcards and prefixes to the selection. ALL copies every ACL that acl.filters selects as it is.',
  }),
  'acl.sync.site.principals': listRow({
    default: [],
    check: items => {
      const wrong = items.find(item => !/^[^:]+:./.test(item) || item === 'User:*')
      return wrong && `has ${wrong}, which is not a single principal such as User:orders-east`
    },
    doc:
      'The principals that exist at only one of the two sites. The link never copies their ALLOW entries, and never deletes ' +
      'the ones that you have created. In a name with commas, write each comma as %2C.',
  }),
  'consumer.offset.sync.enable': booleanRow({
    default: false,
    doc: 'Syncs group offsets. Setting it to false clears the filters.',
  }),
  'consumer.offset.sync.ms': ms(30_000, 'Interval between group offset syncs.', 1000),
  'consumer.offset.group.filters': nameFiltersRow(
    'groupFilters',
    'JSON filters that select the groups to sync. On bidirectional links, ' +
      'topicTypes (LOCAL_MIRROR, REMOTE_MIRROR) selects the direction.',
  ),
  'consumer.offset.rewind.max.ms': ms(
    900_000,
    'If set, how far a failover may rewind groups to the recovery point. Output in topics that are further behind is then missing. ' +
      'While it is not set, a failover uses a recovery point of any age. ' +
      "The value or its default also limits how long a mirror keeps records for the groups after the source's deletion. With 0, the link takes recovery points only for an objective or progress topics.",
    0,
  ),
  'recovery.point.objective.ms': intRow({
    min: 1000,
    doc: 'The link is degraded while its recovery point is older. Keep it above twice consumer.offset.sync.ms.',
  }),
  'mirror.progress.topics': listRow({
    default: [],
    check: topicListProblem,
    doc:
      "Source topics that hold an application's positions, such as offset.storage.topic of Kafka Connect. " +
      'Their mirrors never run ahead of the other mirrors, and wait while one of those is paused or has failed.',
  }),
  'mirror.progress.topics.detect.enable': booleanRow({
    default: true,
    doc: 'Also treats a topic as a progress topic if it has the name of an offsets topic of Kafka Connect.',
  }),
  'mirror.consistency.sets': setsRow,
  'mirror.consistency.declined.groups': listRow({
    default: [],
    doc:
      'Source groups that commit in transactions and need no consistency set, or * for all. ' +
      'Any other such group without a set degrades the link.',
  }),
  'mirror.consistency.hold.max.ms': ms(
    DEFAULT_HOLD_MS,
    'How long records may keep arriving beyond a cut that does not advance. The set then gives up its cut, and shows them.',
    5000,
  ),
  'topic.config.sync.ms': ms(5000, 'Interval between topic config syncs.', 1000),
  'topic.config.sync.include': listRow({
    default: defaultIncludedTopicConfigs,
    check: includeListProblem,
    doc: 'Topic configs to sync, in addition to those that are always synced.',
  }),
  'auto.create.mirror.topics.enable': booleanRow({
    default: false,
    doc: 'Creates mirrors of matching topics automatically. Setting it to false clears the filters.',
  }),
  'auto.create.mirror.topics.filters': nameFiltersRow(
    'topicFilters',
    'JSON filters that select the topics to mirror automatically.',
  ),
  'auto.create.mirror.topics.interval.ms': ms(300_000, 'Interval between checks for new source topics.', 1000),
  'mirror.replication.factor': {
    ...factorRow,
    parse: (text: string): number => {
      const factor = factorRow.parse(text)
      if (factor === 0) throw new ConfigValueError('must be at least 1, or -1 to follow the source topic')
      return factor
    },
  },
  'mirror.start.offset.spec': {
    type: 'string',
    default: 'earliest',
    mutable: true,
    doc: 'Where new mirrors start: earliest, latest or an ISO-8601 time. A time without a zone is UTC.',
    parse: text => {
      parseStartOffsetSpec(text)
      return text.trim()
    },
    format: value => value,
  } satisfies ConfigRow<string> as ConfigRow<string>,
  'mirror.unclean.truncation.policy': enumRow({
    default: 'fail',
    values: ['fail', 'truncate'],
    doc: 'What to do when the source lost data that the mirror has.',
  }),
  'mirror.produce.forwarding.enable': booleanRow({
    default: false,
    doc:
      'Lets producers write to active mirrors, by forwarding their batches to the source. ' +
      "The link's principal needs WRITE there. Not available in client mode.",
  }),
  'mirror.produce.forwarding.retry.window.ms': ms(
    300_000,
    'In joined mode, how long the nodes may keep leading a stopped mirror, to recognize the retries of forwarded ' +
      "producers. Keep it at or above the producers' delivery.timeout.ms. 0 ends the window at once.",
    0,
  ),
  'cutover.allow.lockout': booleanRow({
    default: false,
    doc: 'Makes --allow-lockout the default of every cutover. Set it if the applications are super users at the destination.',
  }),
  'mirror.keep.retention.on.failover': booleanRow({
    default: false,
    doc: 'Sets retention.ms and retention.bytes to -1 at failover, until you change them.',
  }),
  'mirror.failover.source.timeout.ms': ms(
    800,
    'How long a failover waits for a response before it treats the source as dead, and skips the final offset sync. ' +
      'The whole sync may take almost four times as long. Raise it for a distant source.',
    100,
  ),
  'group.sync.state.max.age.ms': ms(86_400_000, 'How long results of the group sync stay listed.', 1000),
}

const fetchRows = {
  'num.cluster.link.fetchers': intRow({
    default: 1,
    min: 1,
    max: 16,
    doc: 'Connections per source broker; 1 = automatic: up to 4, one for live traffic, and more for a backlog at a distant source.',
  }),
  'replica.fetch.max.bytes': intRow({
    default: 5_242_880,
    min: 1024,
    doc: 'Maximum bytes per partition in a fetch. If not set, a backfill may exceed it.',
  }),
  'replica.fetch.response.max.bytes': intRow({
    default: 10_485_760,
    min: 1024,
    doc: 'Maximum size of a fetch response. If not set, a backfill may exceed it.',
  }),
  'replica.fetch.min.bytes': intRow({
    default: 1,
    min: 0,
    doc: 'Minimum size of a fetch response. Larger values save requests and add latency.',
  }),
  'replica.fetch.wait.max.ms': ms(
    500,
    'How long the source waits for replica.fetch.min.bytes. The link requests at most 5000, so that the lag of an idle mirror stays known.',
    0,
  ),
  'replica.fetch.backoff.ms': ms(1000, 'Initial backoff after a failed fetch.', 0),
  'replica.socket.timeout.ms': ms(
    30_000,
    'A fetch times out after this long, plus replica.fetch.wait.max.ms, without receiving a byte. ' +
      'If not set, request.timeout.ms applies.',
  ),
  'replica.socket.receive.buffer.bytes': intRow({
    default: -1,
    min: -1,
    doc: 'Socket receive buffer. Ignored, because the operating system sizes the buffer.',
  }),
  ...connectionRows,
  'mirror.max.bytes.per.second': intRow({
    min: 1,
    long: true,
    doc: 'Maximum fetch rate of the link on each node. Unlimited if not set.',
  }),
  'fetch.max.in.flight.bytes': intRow({
    default: 67_108_864,
    min: 1_048_576,
    long: true,
    doc: 'Memory for the fetches of the link on each node. It limits the bytes per round trip.',
  }),
}

export const linkConfigRows = { ...generalRows, ...syncRows, ...schemaConfigRows, ...fetchRows, ...securityConfigRows }

export type LinkConfigKey = keyof typeof linkConfigRows

export const linkConfigKeys = Object.keys(linkConfigRows) as readonly LinkConfigKey[]

export const isLinkConfigKey = (key: string): key is LinkConfigKey => Object.hasOwn(linkConfigRows, key)

/** The filters that belong to each switch. */
export const filtersOfFeature = {
  'acl.sync.enable': 'acl.filters',
  'consumer.offset.sync.enable': 'consumer.offset.group.filters',
  'auto.create.mirror.topics.enable': 'auto.create.mirror.topics.filters',
} as const satisfies Partial<Record<LinkConfigKey, LinkConfigKey>>

/** Other spellings that are accepted for a key. */
export const linkConfigSynonyms: Readonly<Record<string, LinkConfigKey>> = {
  'link.prefix': 'cluster.link.prefix',
  'local.listener': 'local.listener.name',
  ...clientConfigSynonyms,
}
