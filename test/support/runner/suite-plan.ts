/** Which suites a run takes, in which form and in which order. Used by scripts/test.ts. */
import { createHash } from 'node:crypto'
import { globSync } from 'node:fs'
import { repositoryRoot } from '../cache.ts'
import { secondsOf } from './suite-seconds.ts'

/** The part of a rotating suite that CI runs for every commit. */
export interface ShortForm {
  /** Selects tests by name. Default: all of them. */
  readonly tests?: RegExp
  /** Leaves out tests by name, at any depth. No remaining test may depend on what they do. */
  readonly without?: RegExp
  readonly env?: Readonly<Record<string, string>>
}

export interface PlannedSuite {
  /** `SUBJECT/NAME` of `test/suites/SUBJECT/NAME.suite.ts`. */
  readonly name: string
  readonly short?: ShortForm
}

/** The end-to-end suites of a plain `npm test`. They need nothing but Node. */
export const QUICK_SET: readonly string[] = [
  'distribution/documents',
  'failback/restore',
  'failback/reverse',
  'interfaces/command-results',
  'interfaces/cutover-command',
  'interfaces/rest-contract-plain',
  'storage/faults',
]

/** Each subject of the rotation has an entry here, or a suite that does not rotate. */
export const SHORT_FORMS: Readonly<Record<string, ShortForm>> = {
  'broker/broker-crashes': { env: { LOCKSTEP_ROUNDS: '3' } },
  'client/client-chaos': { env: { LOCKSTEP_ROUNDS: '10' } },
  'client/client-differential': { env: { LOCKSTEP_ROUNDS: '6', LOCKSTEP_WITHOUT_FAULTS: '1' } },
  'distribution/runbooks': { without: /at an open source/ },
  'failback/failback': { tests: /a source is lost under load/ },
  'failback/failback-joined': { tests: /a source is lost under load/ },
  'failback/joined-restore': { tests: /a topic of Java brokers is cut/ },
  'failback/joined-reverse': { without: /killed at which step/ },
  'failover/applications': { tests: /^joined mode/ },
  'failover/cutover': { without: /SYNCED only while/ },
  'failover/degraded-handover': {
    without: /death of the coordinator|a node and a broker are down|after the kill switch/,
  },
  'failover/joined-failover': {
    without: /survives a broker restart|Lockstep's own topics|a replacement node|although the Kafka leader/,
  },
  'failover/migration': { without: /^joined: / },
  'failover/rehearsals': { tests: /a migration of everything/ },
  'joined/joined-chaos': { env: { LOCKSTEP_ROUNDS: '4', LOCKSTEP_JAVA_READERS_ONLY: '1' } },
  'joined/joined-damage': { tests: /^after a kill|restarts at once with an empty volume/ },
  'joined/joined-differential': { env: { LOCKSTEP_ROUNDS: '6', LOCKSTEP_WITHOUT_FAULTS: '1' } },
  'joined/joined-lifecycle': { without: /SIGTERM hands|a Java broker is shut down/ },
  'joined/joined-many-partitions': { env: { LOCKSTEP_JOINED_PARTITIONS: '100' } },
  'joined/joined-outages': { tests: /nodes that the brokers cannot reach|a node takes over although/ },
  'joined/joined-peers': { without: /either node is killed/ },
  'joined/joined-recovery': { without: /whose only node is dead/ },
  'joined/joined-rolling': { tests: /restarted one by one/, env: { LOCKSTEP_ROUNDS: '1' } },
  'joined/mirror-joined': {
    without: /killed while it copies|kills and DeleteRecords|become a hole|a source that dies/,
  },
  'mirroring/kill-loop': { tests: /killed again and again/, env: { LOCKSTEP_ROUNDS: '3' } },
  'mirroring/shapes-joined-kafka-3': { tests: /a chain of three clusters/ },
  'simulation/peers-simulation': { env: { SEEDS: '30' } },
  'sources/old-sources': { tests: /Kafka 2\.1\.1/ },
  'sources/slow-line': { without: /delete\.retention\.ms=100/ },
  'sources/source-brokers': { env: { LOCKSTEP_ROUNDS: '1' } },
  'sources/source-incidents': { without: /longer than every timeout/ },
  'storage/kafka-cleaner': { without: /^Kafka 3\./ },
}

/** Long runs, and repeats of a suite with another Kafka version or mode. CI runs one group of them per commit. */
export const ROTATING: readonly string[] = [
  ...Object.keys(SHORT_FORMS),
  'broker/many-partitions',
  'client/client-chaos-kafka-3',
  'client/client-demo',
  'client/client-differential-kafka-3',
  'client/client-migration-kafka-3',
  'client/client-mode-kafka-3',
  'conformance/admin-calls',
  'conformance/conformance-consumer-protocol',
  'conformance/conformance-others',
  'failback/failback-from-joined',
  'failback/failback-to-joined',
  'failback/joined-retry-window',
  'failback/remote-groups',
  'failover/migration-full',
  'failover/promote-joined',
  'failover/promote-kafka-3',
  'interfaces/import-mirror-maker',
  'joined/forwarding-kafka-3',
  'joined/joined-cordon',
  'joined/joined-leaving',
  'joined/joined-placement-kafka-3',
  'joined/joined-upgrade',
  'mirroring/incidents-kafka-3',
  'mirroring/kill-loop-kafka-3',
  'mirroring/many-topics',
  'mirroring/many-topics-kafka-3',
  'mirroring/mirror-kafka-3',
  'sources/source-brokers-kafka-3',
  'storage/directory-interop',
  'sync/auto-create-kafka-3',
  'sync/group-sync-joined-4-1',
  'sync/group-sync-kafka-3',
  'sync/share-group-sync-joined',
]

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
  'distribution/deployment',
  'distribution/chart-rendering',
  'distribution/documents',
  'distribution/install',
  'distribution/package',
  'failback/remote-groups',
  'failback/restore-deleted',
  'failback/restore',
  'failback/reverse-many',
  'failback/reverse',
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
  'simulation/peers-simulation',
  'simulation/simulation',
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
  'web-ui/ui-client',
  'web-ui/ui-cutover',
  'web-ui/ui-login',
  'web-ui/ui-mirrors',
  'web-ui/ui-pair',
  'web-ui/ui',
]

/** The time that one group of the rotation may add to a run. A suite that adds more forms a group by itself. */
export const ROTATION_SECONDS_MAX = 300

export const fileOf = (name: string): string => `test/suites/${name}.suite.ts`

export const labelOf = ({ name, short }: PlannedSuite): string => (short ? `${name} (short)` : name)

export const totalSeconds = (labels: readonly string[]): number =>
  labels.reduce((sum, label) => sum + secondsOf(label), 0)

/** What these rotating suites add to a run, in which they replace their short forms. */
export const addedSeconds = (names: readonly string[]): number =>
  totalSeconds(names) -
  totalSeconds(names.filter(name => name in SHORT_FORMS).map(name => labelOf({ name, short: {} })))

export function allSuites(): string[] {
  const files = globSync(fileOf('*/*'), { cwd: repositoryRoot })
  return files.map(file => file.slice('test/suites/'.length, -'.suite.ts'.length)).sort()
}

/** Every rotating suite is in exactly one group, so each of them runs equally often. */
export function rotationGroups(): string[][] {
  const groups: string[][] = []
  for (const name of ROTATING.toSorted((a, b) => addedSeconds([b]) - addedSeconds([a]))) {
    const group = groups.find(names => addedSeconds([...names, name]) <= ROTATION_SECONDS_MAX)
    if (group) group.push(name)
    else groups.push([name])
  }
  return groups
}

/** The number of the group to run, from 1: the requested one (`LOCKSTEP_ROTATION`), or else that of the commit. */
export function chooseGroup(commit: string, requested: string | undefined): number {
  const count = rotationGroups().length
  if (!requested) return 1 + (createHash('sha256').update(commit).digest().readUInt32BE() % count)
  if (/^[1-9]\d*$/.test(requested) && Number(requested) <= count) return Number(requested)
  throw new Error(`LOCKSTEP_ROTATION must be a group from 1 to ${count}, not "${requested}". --list shows the groups.`)
}

/** The suites that do not rotate, the given rotating ones in full, and the short forms of the others. */
export function suitesOfCi(rotated: readonly string[]): PlannedSuite[] {
  return allSuites().flatMap((name): PlannedSuite[] => {
    if (!ROTATING.includes(name) || rotated.includes(name)) return [{ name }]
    const short = SHORT_FORMS[name]
    return short ? [{ name, short }] : []
  })
}

/** A long suite that starts last would keep the run going on one core. */
export function longestFirst(suites: readonly PlannedSuite[]): PlannedSuite[] {
  return suites.toSorted((a, b) => secondsOf(labelOf(b)) - secondsOf(labelOf(a)) || (a.name < b.name ? -1 : 1))
}
