/** Which suites a run takes, in which form and in which order. Used by scripts/test.ts. */
import { globSync } from 'node:fs'
import { repositoryRoot } from '../cache.ts'
import { secondsOf } from './suite-seconds.ts'

/** The part of a long suite that CI runs. */
export interface ShortForm {
  /** Selects tests by name. Default: all of them. */
  readonly tests?: RegExp
  /** Leaves out tests by name, at any depth. No remaining test may depend on what they do. */
  readonly without?: RegExp
  readonly env?: Readonly<Record<string, string>>
}

export interface PlannedSuite {
  /** `SUBJECT/NAME` of `test/suites/SUBJECT/NAME.suite.ts`, or a key of `VARIANTS`. */
  readonly name: string
  readonly short?: ShortForm
}

/** The end-to-end run of a plain `npm test`. It needs nothing but Node. */
export const QUICK_SET: readonly string[] = ['interfaces/cutover-command']

/** What CI runs: the suites that check every guarantee and the upgrades, and short ones of every other subject. */
export const EVERY_COMMIT: readonly string[] = [
  ...QUICK_SET,
  'broker/idempotence',
  'broker/protocol-java',
  'client/client-differential',
  'client/client-mode',
  'client/client-stops',
  'client/refused-configs',
  'conformance/admin-tools',
  'conformance/parity',
  'conformance/transactions-parity',
  'degraded/matrix-sample',
  'distribution/documents',
  'distribution/package',
  'distribution/plan',
  'distribution/plan-production',
  'distribution/upgrade',
  'distribution/upgrade-data',
  'failback/client-switchback',
  'failback/joined-restore',
  'failback/primary-side',
  'failback/recopy-guards',
  'failback/restore',
  'failback/restore-deleted',
  'failback/reverse',
  'failback/standby-commands',
  'failback/tail-produce',
  'failover/consistency-evidence',
  'failover/consistency-hazards',
  'failover/cutover',
  'failover/drill',
  'failover/exactly-once',
  'failover/forwarded-handover',
  'failover/joined-failover',
  'failover/joined-refused-configs',
  'failover/other-administrators',
  'failover/promote+kafka-3',
  'failover/recovery-events',
  'failover/recovery-points',
  'failover/sets',
  'failover/year+joined',
  'interfaces/command-line',
  'interfaces/command-results',
  'interfaces/rest-contract',
  'interfaces/rest-contract-plain',
  'joined/forwarding',
  'joined/joined-chaos',
  'joined/joined-damage',
  'joined/joined-differential',
  'joined/joined-links',
  'joined/joined-swarm',
  'joined/joined-tails',
  'mirroring/differential',
  'mirroring/forwarded-produce',
  'mirroring/incidents',
  'mirroring/kill-loop',
  'mirroring/mirror-kafka-4',
  'mirroring/node-balance',
  'mirroring/safe-defaults',
  'security/authorization',
  'security/parser-fuzz',
  'security/security-links',
  'simulation/client-simulation',
  'simulation/cuts-simulation',
  'simulation/peers-simulation',
  'simulation/recovery-with-sets',
  'simulation/simulation',
  'simulation/tails-simulation',
  'simulation/window-simulation',
  'sources/hosted-sources',
  'sources/source-kafka',
  'sources/tunnel-joined',
  'storage/batches-java',
  'storage/cleaner',
  'storage/directory-lock',
  'storage/faults',
  'storage/log-java',
  'storage/log-kafka',
  'storage/metadata-java',
  'storage/metadata-snapshots',
  'sync/acl-reach',
  'sync/acl-stopped-mirrors',
  'sync/acl-sync',
  'sync/auto-create',
  'sync/group-sync',
  'sync/own-retention',
  'sync/share-group-starts',
  'sync/topic-config-values',
  'sync/unselected-groups',
  'web-ui/ui-mirrors',
]

export const SHORT_FORMS: Readonly<Record<string, ShortForm>> = {
  'client/client-differential': { env: { LOCKSTEP_ROUNDS: '6', LOCKSTEP_WITHOUT_FAULTS: '1' } },
  'client/client-mode': {
    without: /^--check accepts|records of 20 MB|a broker of the destination stops/,
  },
  'distribution/plan': { tests: /prefixed ACLs at an open source|a lost source fails over in joined mode/ },

  'failback/client-switchback': { env: { LOCKSTEP_WITHOUT_FAULTS: '1' } },
  'failback/joined-restore': { tests: /a topic of Java brokers is cut/ },
  'failback/reverse': { without: /killed at which step/ },
  'failover/consistency-evidence': { tests: /^side by side/ },
  'failover/consistency-hazards': { tests: /a standby|^standalone: (a purge|restarts)|an unclean election/ },
  'failover/cutover': { without: /restored if their group is deleted/ },
  'failover/exactly-once': { env: { LOCKSTEP_ROUNDS: '4' } },
  'failover/joined-failover': {
    without: /survives a broker restart|Lockstep's own topics|a replacement node|although the Kafka leader/,
  },
  'failover/year+joined': {
    env: {
      LOCKSTEP_EVENTS:
        'deploy-without-standby-user,reset-group,delete-user;revoke-acl,deploy,rotate-password-without-file',
    },
  },
  'joined/forwarding': {
    without:
      /keeps an operator's under either fence|node 1002 dies|is stopped and started|is rolled back resumes|are compacted|in the retry window|with both nodes dead/,
  },
  'joined/joined-chaos': { env: { LOCKSTEP_ROUNDS: '4', LOCKSTEP_JAVA_READERS_ONLY: '1' } },
  'joined/joined-damage': { tests: /restarts at once with an empty volume/ },
  'joined/joined-differential': { without: /random histories/ },
  'joined/joined-links': { without: /alerts are about|segment\.bytes|completes the eviction/ },
  'joined/joined-swarm': { env: { LOCKSTEP_SEED: '39', LOCKSTEP_ROUNDS: '18', LOCKSTEP_ONE_BROKER: '1' } },
  'joined/joined-tails': { without: /^retention by size|higher replication factor|without enough brokers/ },
  'mirroring/differential': { without: /^aged topics/, env: { LOCKSTEP_ROUNDS: '20' } },
  'mirroring/kill-loop': { tests: /killed again and again/, env: { LOCKSTEP_ROUNDS: '3' } },
  'mirroring/mirror-kafka-4': {
    without: /killed while it copies|kills and DeleteRecords|become a hole|a source that dies/,
  },
  'mirroring/node-balance': { without: /^afterwards/ },
  'simulation/client-simulation': { without: /same history every time/ },
  'simulation/recovery-with-sets': { without: /for an hour|sweep: |time since the source was lost/ },
  'simulation/simulation': { without: /same history every time|virtual month/ },
  'sync/own-retention': { without: /in joined mode/ },
  // Kafka retries an offline share coordinator for a long time before it responds.
  'sync/share-group-starts': { without: /share coordinator is down/ },
}

const FROM_KAFKA_3 = { LOCKSTEP_SOURCE_VERSION: '3.9.2' }
const INTO_KAFKA_3 = { LOCKSTEP_DESTINATION_VERSION: '3.9.2' }
const FULL_COPY = { LOCKSTEP_LOCAL_BYTES: 'all' }
const TAILS = { LOCKSTEP_LOCAL_BYTES: '2048' }
/** Under continuous load, a smaller limit would allow one batch in flight, and give every batch its own segment. */
const BUSY_TAILS = { LOCKSTEP_LOCAL_BYTES: '32768' }
/** The limit must hold the largest batches of all partitions, or these take turns. */
const LARGE_BATCH_TAILS = { LOCKSTEP_LOCAL_BYTES: '1048576' }

/** `SUITE+VARIANT` runs a suite again with these environment variables. */
export const VARIANTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'client/client-chaos+kafka-3': INTO_KAFKA_3,
  'client/client-differential+kafka-3': INTO_KAFKA_3,
  'client/client-migration+kafka-3': INTO_KAFKA_3,
  'client/client-mode+kafka-3': INTO_KAFKA_3,
  'degraded/matrix-sample+client': { LOCKSTEP_MODE: 'client' },
  'failback/client-switchback+kafka-3': INTO_KAFKA_3,
  'failback/client-switchback+large': { LOCKSTEP_REGIONS: 'large' },
  'failback/client-switchback+open': { LOCKSTEP_REGIONS: 'open' },
  'failback/failback-joined+tails': BUSY_TAILS,
  'failback/joined-restore+tails': TAILS,
  'failback/joined-reverse+tails': BUSY_TAILS,
  'failover/joined-failover+tails': TAILS,
  'failover/promote+joined': {
    ...FROM_KAFKA_3,
    LOCKSTEP_DESTINATION_VERSION: '4.4.0',
    LOCKSTEP_DESTINATION_SECURITY: 'SASL_SSL',
    LOCKSTEP_DESTINATION_SHAPE: '1+3',
  },
  'failover/promote+kafka-3': FROM_KAFKA_3,
  'failover/year+joined': { LOCKSTEP_MODE: 'joined' },
  'failover/year+three-brokers': { LOCKSTEP_MODE: 'joined', LOCKSTEP_BROKERS: '3', LOCKSTEP_ROUNDS: '4' },
  'failback/primary-side+joined': { LOCKSTEP_EAST_MODE: 'joined' },
  'failback/recopy-guards+joined': { LOCKSTEP_EAST_MODE: 'joined' },
  'joined/forwarding+kafka-3': INTO_KAFKA_3,
  'joined/forwarding+tails': LARGE_BATCH_TAILS,
  'joined/joined-chaos+full-copy': FULL_COPY,
  'joined/joined-differential+full-copy': FULL_COPY,
  'joined/joined-placement+kafka-3': { LOCKSTEP_CLUSTER_VERSION: '3.9.2' },
  'joined/joined-tails+kafka-3': INTO_KAFKA_3,
  'joined/joined-tiered+tails': TAILS,
  'mirroring/incidents+kafka-3': FROM_KAFKA_3,
  'mirroring/kill-loop+kafka-3': FROM_KAFKA_3,
  'mirroring/many-topics+kafka-3': FROM_KAFKA_3,
  'mirroring/shapes+joined-kafka-3': INTO_KAFKA_3,
  'sources/source-brokers+kafka-3': FROM_KAFKA_3,
  'sync/auto-create+kafka-3': FROM_KAFKA_3,
  'sync/group-sync+joined-4-1': {
    LOCKSTEP_SOURCE_VERSION: '4.1.2',
    LOCKSTEP_DESTINATION_VERSION: '4.1.2',
    LOCKSTEP_DESTINATION_SHAPE: 'combined',
    LOCKSTEP_DESTINATION_SECURITY: 'SSL',
  },
  'sync/group-sync+kafka-3': FROM_KAFKA_3,
  'sync/share-group-starts+client': { LOCKSTEP_MODE: 'client' },
  'sync/share-group-starts+joined': { LOCKSTEP_MODE: 'joined' },
}

/** These start no Kafka cluster, so one of them may run beside two suites that do. */
export const WITHOUT_KAFKA: readonly string[] = [
  'broker/broker-crashes',
  'broker/idempotence',
  'broker/many-partitions',
  'broker/protocol-java',
  'broker/share-groups',
  'broker/streams-word-count',
  'broker/transactions',
  'client/client-connections',
  'client/client-standalone',
  'client/client-stops',
  'distribution/container',
  'distribution/deployment',
  'distribution/chart-rendering',
  'distribution/documents',
  'distribution/install',
  'distribution/kubernetes',
  'distribution/package',
  'failback/remote-groups',
  'failback/restore-deleted',
  'failback/restore',
  'failback/reverse-many',
  'failback/reverse',
  'failback/standby-commands',
  'failback/tail-produce',
  'failover/drill',
  'failover/forwarded-handover',
  'failover/sets',
  'interfaces/alerts',
  'interfaces/apply',
  'interfaces/command-results',
  'interfaces/completion',
  'interfaces/config-files',
  'interfaces/rest-contract-plain',
  'mirroring/forwarded-produce',
  'security/authorizer-java',
  'security/hostile-clients',
  'security/parser-fuzz',
  'simulation/client-simulation',
  'simulation/cuts-simulation',
  'simulation/peers-simulation',
  'simulation/recovery-with-sets',
  'simulation/simulation',
  'simulation/tails-simulation',
  'simulation/window-simulation',
  'sources/outgoing-connections',
  'sources/tunnel',
  'storage/batches-java',
  'storage/cleaner-node',
  'storage/cleaner',
  'storage/directory-lock',
  'storage/faults',
  'storage/log-java',
  'storage/log-kafka',
  'storage/metadata-java',
  'sync/schema-link',
  'sync/unselected-groups',
  'web-ui/ui-client',
  'web-ui/ui-cutover',
  'web-ui/ui-login',
  'web-ui/ui-mirrors',
  'web-ui/ui-pair',
  'web-ui/ui-sets',
  'web-ui/ui',
]

export const fileOf = (name: string): string => `test/suites/${name.split('+')[0]}.suite.ts`

export const labelOf = ({ name, short }: PlannedSuite): string => (short ? `${name} (short)` : name)

export const totalSeconds = (labels: readonly string[]): number =>
  labels.reduce((sum, label) => sum + secondsOf(label), 0)

export function allSuites(): string[] {
  const files = globSync(fileOf('*/*'), { cwd: repositoryRoot })
  const names = files.map(file => file.slice('test/suites/'.length, -'.suite.ts'.length))
  return [...names, ...Object.keys(VARIANTS)].sort()
}

export function shortFormOf(name: string): PlannedSuite {
  const short = SHORT_FORMS[name]
  return short ? { name, short } : { name }
}

/** A long suite that starts last would keep the run going on one core. */
export function longestFirst(suites: readonly PlannedSuite[]): PlannedSuite[] {
  return suites.toSorted((a, b) => secondsOf(labelOf(b)) - secondsOf(labelOf(a)) || (a.name < b.name ? -1 : 1))
}
