/** `lockstep server --check` in client mode: checks permissions, and probes the destination on a scratch topic. */
import { randomBytes } from 'node:crypto'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { systemClock } from '../../../core/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { silentLogger } from '../../../core/logger.ts'
import { systemRandom } from '../../../core/random.ts'
import { SourceError } from '../../../core/source-error.ts'
import { FILL_TRANSACTIONAL_ID_PREFIX } from '../../../destination/client/append/empty-transactions.ts'
import { readClusterFacts } from '../../../destination/client/cache/cluster-facts.ts'
import type { Environment } from '../../../destination/client/members/environment.ts'
import {
  clientInboxTopicName,
  clientStateTopicName,
  nodesGroupId,
  stateTransactionalId,
} from '../../../destination/client/members/names.ts'
import { isRefusal, missingPermission, type NeededPermission } from '../../../metadata/missing-permission.ts'
import { openSecretKeyBox } from '../../secret-key-box.ts'
import type { NodeSettings } from '../../settings.ts'
import { SettingsError } from '../../settings-error.ts'
import { destinationFailure } from '../await-destination.ts'
import type { ClientModeSettings } from '../client-mode-settings.ts'
import { connectToDestination } from '../destination-client.ts'
import { missingOnGroup, missingOnTopic, missingOnTransactionalId } from './missing-permissions.ts'
import { missingSecretKey } from './missing-secret-key.ts'
import { ScratchTopic } from './scratch-topic.ts'
import { WriteProbes } from './write-probes.ts'

export interface DestinationReport {
  readonly facts: string[]
  readonly warnings: string[]
  readonly problems: string[]
  /** True if a start would refuse the configuration, whatever the state of the cluster. */
  readonly isInvalid?: boolean
}

const OWN_TOPIC = ['CREATE', 'READ', 'WRITE', 'DESCRIBE_CONFIGS'] as const
const SCRATCH_TOPIC = ['CREATE', 'READ', 'WRITE', 'ALTER_CONFIGS', 'DELETE'] as const
const MIRROR_TOPIC = [...SCRATCH_TOPIC, 'ALTER'] as const
/** Stands for the topics and groups that a link will name. */
const ANY_NAME = 'any-name-for-lockstep-check'
const LONG_MAX = '9223372036854775807'

/** The values that mirrors need while they are written. */
const MIRROR_CONFIGS: readonly (readonly [string, string])[] = [
  ['message.timestamp.before.max.ms', LONG_MAX],
  ['message.timestamp.after.max.ms', LONG_MAX],
  ['compression.type', 'producer'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
]

/** Never rejects: a failure is a problem in the report. */
export async function checkDestination(settings: NodeSettings, mode: ClientModeSettings): Promise<DestinationReport> {
  const report: DestinationReport = { facts: [], warnings: [], problems: [] }
  const environment = { clock: systemClock, random: systemRandom, logger: silentLogger }
  let client: KafkaClient | undefined
  try {
    const destination = await connectToDestination({ ...settings, client: mode }, environment)
    client = destination.client
    const brokers = client.pool.brokers.map(({ id, host, port }) => `${id} (${host}:${port})`)
    report.facts.push(`The destination is cluster ${destination.clusterId}, with the brokers ${brokers.join(', ')}.`)
    await checkBrokers(client, report)
    await checkPermissions(client, mode, report)
    // Without its brokers or permissions, the state topic cannot be read.
    if (report.problems.length === 0) await checkSecretKey({ ...environment, client }, settings, report)
    await checkAuthorizer(client, report)
    await probe(client, mode, report)
  } catch (error) {
    if (error instanceof SettingsError) return { ...report, problems: [...error.problems], isInvalid: true }
    report.problems.push(destinationFailure(error))
  } finally {
    await client?.close()
  }
  return report
}

async function checkBrokers({ pool }: KafkaClient, { problems }: DestinationReport): Promise<void> {
  await Promise.all(pool.brokers.map(({ id }) => pool.sharedTo(id).catch(error => problems.push(messageOf(error)))))
}

async function checkPermissions(
  client: KafkaClient,
  mode: ClientModeSettings,
  report: DestinationReport,
): Promise<void> {
  const ownTopics = [clientStateTopicName, clientInboxTopicName, mode.statusTopic]
  const own = await Promise.all([
    ...ownTopics.map(topic => missingOnTopic(client, topic, OWN_TOPIC)),
    missingOnGroup(client, nodesGroupId),
    missingOnTransactionalId(client, stateTransactionalId),
  ])
  report.problems.push(...own.flatMap(missing => permissionText(missing) || []))
  const onTopics = await missingOnTopic(client, ANY_NAME, MIRROR_TOPIC)
  if (onTopics.length > 0)
    report.warnings.push(
      `the principal of this node lacks ${operationsOf(onTopics)} on some topics. It needs that on every mirror topic`,
    )
  if ((await missingOnGroup(client, ANY_NAME)).length > 0)
    report.warnings.push(
      'the principal of this node lacks READ on some groups. It needs that on every group whose offsets are synced',
    )
}

const operationsOf = (permissions: readonly NeededPermission[]): string =>
  permissions.map(({ operation }) => operation).join(', ')

/** Words the missing permissions on one resource, or on all resources with a prefix. Empty if none is missing. */
function permissionText([first, ...others]: readonly NeededPermission[], prefix?: string): string {
  if (!first) return ''
  const text =
    prefix === undefined
      ? missingPermission(first)
      : `${missingPermission({ ...first, name: prefix })} --resource-pattern-type prefixed`
  return others.length > 0 ? `${text}. It also lacks ${operationsOf(others)} there` : text
}

async function checkSecretKey(
  environment: Environment,
  { secretKeyFile: file, dataDirectory: directory }: NodeSettings,
  { problems }: DestinationReport,
): Promise<void> {
  const problem = await openSecretKeyBox({ file, directory })
    .then(secrets => missingSecretKey(environment, secrets))
    .catch(error => `the secret key cannot be compared with the link state: ${messageOf(error)}`)
  if (problem !== undefined) problems.push(problem)
}

async function checkAuthorizer(client: KafkaClient, { facts, warnings }: DestinationReport): Promise<void> {
  const unprotected = 'Other clients can then write to a mirror topic, which fails the mirror'
  try {
    if (await client.describeAcls()) facts.push('The destination has an authorizer.')
    else warnings.push(`the destination has no authorizer, so ACLs cannot make mirrors read-only. ${unprotected}`)
  } catch (error) {
    const isDenied = error instanceof SourceError && error.failure === 'authorization'
    const reason = isDenied ? missingPermission({ operation: 'DESCRIBE', resource: 'CLUSTER' }) : messageOf(error)
    warnings.push(`ACLs cannot be read, so they cannot make mirrors read-only. ${unprotected}. Cause: ${reason}`)
  }
}

async function probe(client: KafkaClient, mode: ClientModeSettings, report: DestinationReport): Promise<void> {
  const { facts, warnings, problems } = report
  const topic = new ScratchTopic(client, `__lockstep_check_${randomBytes(6).toString('hex')}`)
  const missing = await missingOnTopic(client, topic.name, SCRATCH_TOPIC)
  // The name is random, so only a prefixed ACL helps.
  if (missing.length > 0)
    return void problems.push(`the scratch topic cannot be used: ${permissionText(missing, '__lockstep')}`)
  await topic.create()
  try {
    await topic.findLeader()
    const unreadable = await failureOf(readClusterFacts({ client, clock: systemClock, referenceTopic: topic.name }))
    if (unreadable !== undefined) problems.push(`a node could not start: ${unreadable}`)
    for (const [name, value] of MIRROR_CONFIGS) {
      const failure = await failureOf(topic.setConfig(name, value))
      if (failure !== undefined) problems.push(`a mirror needs ${name}=${value}, which cannot be set: ${failure}`)
    }
    const probes = new WriteProbes(client, topic)
    const unwritable = await failureOf(probes.idempotence())
    if (unwritable !== undefined) return void problems.push(`records cannot be written exactly once: ${unwritable}`)
    facts.push('Idempotent writes work.')
    const undeletable = await failureOf(probes.deleteRecords())
    if (undeletable === undefined) facts.push('DeleteRecords works, so a mirror can start at any offset.')
    else problems.push(`a mirror cannot follow the log start offset of its source: ${undeletable}`)
    await probeGaps(probes, mode, report)
    const uncompacted = await failureOf(topic.setConfig('cleanup.policy', 'compact,delete'))
    if (uncompacted !== undefined) warnings.push(`compacted topics cannot be mirrored: ${uncompacted}`)
  } finally {
    await topic.delete().catch(error => warnings.push(`delete the scratch topic ${topic.name}: ${messageOf(error)}`))
  }
}

async function probeGaps(
  probes: WriteProbes,
  { appender: { fillPolicy } }: ClientModeSettings,
  report: DestinationReport,
): Promise<void> {
  const property = 'lockstep.client.gap.fill'
  if (fillPolicy.gaps === 'none')
    return void report.warnings.push(`${property} is none, so transactional and compacted topics cannot be mirrored`)
  const name = `${FILL_TRANSACTIONAL_ID_PREFIX}check`
  const methods = {
    markers: () => failureOf(probes.marker(), missingPermission({ operation: 'ALTER', resource: 'CLUSTER' })),
    transactions: () =>
      failureOf(
        probes.emptyTransaction(name),
        permissionText([{ operation: 'WRITE', resource: 'TRANSACTIONAL_ID' }], FILL_TRANSACTIONAL_ID_PREFIX),
      ),
  }
  const failure = await methods[fillPolicy.gaps]()
  if (failure === undefined) return void report.facts.push(`Offset gaps can be filled with ${fillPolicy.gaps}.`)
  const other = fillPolicy.gaps === 'markers' ? 'transactions' : 'markers'
  const alternative =
    (await methods[other]()) === undefined ? `${other}, which works here` : 'none, for topics without gaps'
  report.problems.push(
    `offset gaps cannot be filled with ${fillPolicy.gaps}: ${failure}. Alternatively, set ${property} to ${alternative}`,
  )
}

/** Undefined if the probe succeeds. `whenDenied` replaces the message of an authorization error. */
function failureOf(probing: Promise<unknown>, whenDenied?: string): Promise<string | undefined> {
  return probing.then(
    () => undefined,
    error => (error instanceof BrokerError && isRefusal(error.errorCode) && whenDenied) || messageOf(error),
  )
}
