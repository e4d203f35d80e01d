// Complete Apache Kafka distributions as jars, resolved with Maven once per version; used by clusters and the driver.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { cached } from '../cache.ts'
import { skipWithout } from '../requirements.ts'

/** Any release that Maven resolves, from 3.9 on. */
export type KafkaVersion = `${number}.${number}.${number}`

/** The release that the protocol tables are generated from. */
export const NEWEST_KAFKA: KafkaVersion = '4.4.0'

/** The release that the tables of the API versions that Kafka 4 has removed are generated from. */
export const LAST_KAFKA_3: KafkaVersion = '3.9.2'

/** Throws on a malformed version, so that a typing error cannot silently test the default version. */
export function parseKafkaVersion(text: string): KafkaVersion {
  if (!/^\d+\.\d+\.\d+$/.test(text)) throw new Error(`"${text}" is not a Kafka version such as ${NEWEST_KAFKA}`)
  return text as KafkaVersion
}

export const isAtLeast = (version: KafkaVersion, oldest: KafkaVersion): boolean =>
  version.localeCompare(oldest, 'en', { numeric: true }) >= 0

function versionIn(variable: string): KafkaVersion | undefined {
  const text = process.env[variable]
  return text ? parseKafkaVersion(text) : undefined
}

/** The version of the source in suites that run once for each: LOCKSTEP_SOURCE_VERSION, or 4.3.1. */
export const sourceVersion = (): KafkaVersion => versionIn('LOCKSTEP_SOURCE_VERSION') ?? '4.3.1'

/** For a suite that takes several sources in one run: LOCKSTEP_SOURCE_VERSION names them, separated by commas. */
export const sourceVersions = (): readonly KafkaVersion[] =>
  (process.env['LOCKSTEP_SOURCE_VERSION'] || '4.3.1').split(',').map(parseKafkaVersion)

/**
 * The version of the cluster that the destination joins: LOCKSTEP_DESTINATION_VERSION; undefined = a standalone node.
 */
export const destinationVersion = (): KafkaVersion | undefined => versionIn('LOCKSTEP_DESTINATION_VERSION')

/**
 * Folder with every jar of that Kafka version (use `${folder}/*` as class path); downloads it the first time. One Maven
 * at a time: its local repository is not made for several that download.
 */
export function kafkaJars(version: KafkaVersion): Promise<string> {
  return cached(`kafka/${version}`, folder => copyDependencies('pom.xml', version, folder), { lock: 'maven' })
}

/** Folder with the jar of Kafka Streams, to be used beside those of `kafkaJars`. */
export function kafkaStreamsJars(version: KafkaVersion): Promise<string> {
  return cached(`kafka-streams/${version}`, folder => copyDependencies('streams.xml', version, folder), {
    lock: 'maven',
  })
}

/** Folder with Kafka's file-based tiered storage plugin. */
export function tieredStorageJars(version: KafkaVersion): Promise<string> {
  return cached(`kafka-tiered/${version}`, folder => copyDependencies('tiered-storage.xml', version, folder), {
    lock: 'maven',
  })
}

/** Folder with the file connectors of Kafka Connect. */
export function fileConnectorJars(version: KafkaVersion): Promise<string> {
  return cached(`connect-file/${version}`, folder => copyDependencies('connect-file.xml', version, folder), {
    lock: 'maven',
  })
}

/** Versions that need ZooKeeper; 2.1 is the oldest that a source may be. */
export type OldKafkaVersion = '2.1.1' | '2.8.2'

/** Folder with the jars of a broker of that version, and of a ZooKeeper. */
export function oldKafkaJars(version: OldKafkaVersion): Promise<string> {
  return cached(`kafka/${version}`, folder => copyDependencies('old-kafka.xml', version, folder), { lock: 'maven' })
}

async function copyDependencies(file: string, version: string, folder: string): Promise<void> {
  const pom = fileURLToPath(new URL(file, import.meta.url))
  const goal = ['dependency:copy-dependencies', `-Dkafka.version=${version}`, `-DoutputDirectory=${folder}`]
  await promisify(execFile)('mvn', ['-q', '-B', '-f', pom, ...goal], { timeout: 280_000, maxBuffer: 16 << 20 })
}

/** Value for the `skip` option of a test that needs Java: false, or why it is skipped (never where all is required). */
export const skipWithoutJava = (): string | false => skipWithout('java')
