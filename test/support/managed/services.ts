/** The documented rules of managed Kafka services, as data. No hosted service was reached to confirm them. */

/** What a destination refuses. Kafka's internal topics are exempt. */
export interface Rules {
  /** A regular expression for the whole name of the topics that the config rules apply to. Default: all. */
  readonly topics?: string
  /** The only topic configs that can be set. */
  readonly editable?: readonly string[]
  /** Topic configs that can be neither set nor deleted. */
  readonly forbidden?: readonly string[]
  readonly forbiddenValues?: Readonly<Record<string, readonly string[]>>
  readonly max?: Readonly<Record<string, number>>
  readonly min?: Readonly<Record<string, number>>
  /** Forbidden changes of an existing topic. A missing `from` or `to` matches every value. */
  readonly transitions?: readonly { readonly config: string; readonly from?: string; readonly to?: string }[]
  /** Requests, such as `WriteTxnMarkers`, that the authorizer denies to all but super users. */
  readonly deniedRequests?: readonly string[]
  /** The name of the Kafka error with which the authorizer fails these requests, except for super users. */
  readonly aclErrors?: { readonly CreateAcls?: string; readonly DeleteAcls?: string }
}

/** Only `rules` can change while the cluster runs. */
export interface Service {
  readonly rules: Rules
  /** `allow.everyone.if.no.acl.found` */
  readonly allowsEveryone?: boolean
  /** Broker properties in which the service differs from Kafka. */
  readonly defaults?: Readonly<Record<string, string>>
  /** A produced zstd batch gets UNSUPPORTED_COMPRESSION_TYPE. */
  readonly refusesZstd?: boolean
  /** The keys of the APIs that ApiVersions omits. Such a request closes the connection. */
  readonly missingApis?: readonly number[]
}

const MIB = 1 << 20
const DELETE_RECORDS = 21
const DAY_MS = 86_400_000

const ALWAYS_EDITABLE = [
  'cleanup.policy',
  'max.message.bytes',
  'message.timestamp.type',
  'retention.bytes',
  'retention.ms',
]
const COMPACTION_TIMES = ['delete.retention.ms', 'max.compaction.lag.ms', 'min.compaction.lag.ms']
const TIMESTAMP_LIMITS = ['message.timestamp.after.max.ms', 'message.timestamp.before.max.ms']
const OLD_TIMESTAMP_LIMIT = 'message.timestamp.difference.max.ms'

export const SERVICES = {
  'MSK Provisioned': { allowsEveryone: true, rules: {} },
  'MSK Express': {
    allowsEveryone: true,
    defaults: { 'log.message.timestamp.before.max.ms': String(DAY_MS) },
    rules: {
      editable: [...ALWAYS_EDITABLE, ...COMPACTION_TIMES, ...TIMESTAMP_LIMITS, 'compression.type'],
      min: { 'max.compaction.lag.ms': 7 * DAY_MS },
    },
  },
  'MSK Serverless': {
    missingApis: [DELETE_RECORDS],
    rules: {
      editable: [...ALWAYS_EDITABLE, OLD_TIMESTAMP_LIMIT, 'compression.type'],
      max: { 'max.message.bytes': 8 * MIB },
      transitions: [{ config: 'cleanup.policy' }],
    },
  },
  Aiven: { rules: { aclErrors: { CreateAcls: 'UNKNOWN_SERVER_ERROR', DeleteAcls: 'UNKNOWN_SERVER_ERROR' } } },
  'Confluent Cloud': {
    rules: {
      editable: [
        ...ALWAYS_EDITABLE,
        ...COMPACTION_TIMES,
        ...TIMESTAMP_LIMITS,
        OLD_TIMESTAMP_LIMIT,
        'min.insync.replicas',
        'segment.bytes',
        'segment.ms',
      ],
      max: { 'max.message.bytes': 8 * MIB, 'delete.retention.ms': 60_566_400_000 },
      transitions: [{ config: 'cleanup.policy', from: 'delete', to: 'compact,delete' }],
    },
  },
  // Google documents only the topic config. Refusing the batches too is the strictest reading.
  Google: { refusesZstd: true, rules: { forbiddenValues: { 'compression.type': ['zstd'] } } },
} as const satisfies Readonly<Record<string, Service>>

export type ServiceName = keyof typeof SERVICES
