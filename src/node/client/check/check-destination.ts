/** `lockstep server --check` in client mode: checks permissions, and then tries a scratch mirror. */
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { systemClock } from '../../../core/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { silentLogger } from '../../../core/logger.ts'
import { systemRandom } from '../../../core/random.ts'
import { SourceError } from '../../../core/source-error.ts'
import type { Environment } from '../../../destination/client/members/environment.ts'
import {
  clientInboxTopicName,
  clientStateTopicName,
  nodesGroupId,
  stateTransactionalId,
} from '../../../destination/client/members/names.ts'
import { missingPermission } from '../../../metadata/missing-permission.ts'
import { proposalSignatures } from '../../calls/node-signatures.ts'
import { openSecretKeyBox } from '../../secret-key-box.ts'
import type { NodeSettings } from '../../settings.ts'
import { SettingsError } from '../../settings-error.ts'
import { destinationFailure } from '../await-destination.ts'
import type { ClientModeSettings } from '../client-mode-settings.ts'
import { connectToDestination } from '../destination-client.ts'
import type { DestinationReport } from './destination-report.ts'
import {
  missingOnGroup,
  missingOnTopic,
  missingOnTransactionalId,
  operationsOf,
  permissionText,
} from './missing-permissions.ts'
import { stateRefusal } from './state-refusal.ts'
import { tryMirroring } from './try-mirroring.ts'

const OWN_TOPIC = ['CREATE', 'READ', 'WRITE', 'DESCRIBE_CONFIGS'] as const
const MIRROR_TOPIC = ['CREATE', 'READ', 'WRITE', 'ALTER_CONFIGS', 'DELETE', 'ALTER'] as const
/** Stands for the topics and groups that a link will name. */
const ANY_NAME = 'any-name-for-lockstep-check'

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
    if (report.problems.length === 0)
      await checkSecretKey({ ...environment, client }, { ...settings, client: mode }, report)
    await checkAuthorizer(client, report)
    await tryMirroring({ ...environment, client }, mode, report)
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

async function checkSecretKey(
  environment: Environment,
  {
    secretKeyFile: file,
    dataDirectory: directory,
    client: { unsignedPolicy },
  }: NodeSettings & { readonly client: ClientModeSettings },
  { problems }: DestinationReport,
): Promise<void> {
  const problem = await openSecretKeyBox({ file, directory })
    .then(secrets => stateRefusal(environment, secrets, { signatures: proposalSignatures(secrets), unsignedPolicy }))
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
