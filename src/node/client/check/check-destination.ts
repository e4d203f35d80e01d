/** `lockstep server --check` in client mode: checks permissions, and then tries a scratch mirror. */

import type { Environment } from '../../../adapters/destination/client/members/environment.ts'
import {
  clientInboxTopicName,
  clientStateTopicName,
  nodesGroupId,
  stateTransactionalId,
} from '../../../adapters/destination/client/members/names.ts'
import { missingPermission } from '../../../broker/metadata/missing-permission.ts'
import { systemClock } from '../../../core/async/clock.ts'
import { systemRandom } from '../../../core/async/random.ts'
import { messageOf } from '../../../core/errors.ts'
import { silentLogger } from '../../../core/logger.ts'
import { probeName } from '../../../core/probe-names.ts'
import { CONFIGURATION, type Finding, finding, findingsOf, messagesOf } from '../../../core/vocabulary/findings.ts'
import { SourceError } from '../../../core/vocabulary/source-error.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { proposalSignatures } from '../../calls/node-signatures.ts'
import { openSecretKeyBox } from '../../secret-key-box.ts'
import type { NodeSettings } from '../../settings.ts'
import { SettingsError } from '../../settings-error.ts'
import { destinationFailure } from '../await-destination.ts'
import type { ClientModeSettings } from '../client-mode-settings.ts'
import { connectToDestination } from '../destination-client.ts'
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
const ANY_NAME = probeName('')

/** Never rejects: a failure is a finding. `isReadOnly` leaves out the scratch mirror. */
export async function checkDestination(
  settings: NodeSettings,
  mode: ClientModeSettings,
  { isReadOnly = false } = {},
): Promise<Finding[]> {
  const report: Finding[] = []
  const environment = { clock: systemClock, random: systemRandom, logger: silentLogger }
  let client: KafkaClient | undefined
  try {
    const destination = await connectToDestination({ ...settings, client: mode }, environment)
    client = destination.client
    const brokers = client.pool.brokers.map(({ id, host, port }) => `${id} (${host}:${port})`)
    report.push(
      finding(
        'INFO',
        'destination',
        `The destination is cluster ${destination.clusterId}, with the brokers ${brokers.join(', ')}.`,
      ),
    )
    await checkBrokers(client, report)
    await checkPermissions(client, mode, report)
    // Without its brokers or permissions, the state topic cannot be read.
    if (messagesOf(report, 'FAILED').length === 0)
      await checkSecretKey({ ...environment, client }, { ...settings, client: mode }, report)
    await checkAuthorizer(client, report)
    if (!isReadOnly) await tryMirroring({ ...environment, client }, mode, report)
  } catch (error) {
    if (error instanceof SettingsError) return [...report, ...findingsOf('FAILED', CONFIGURATION, error.problems)]
    report.push(finding('FAILED', 'destination', destinationFailure(error)))
  } finally {
    await client?.close()
  }
  return report
}

async function checkBrokers({ pool }: KafkaClient, report: Finding[]): Promise<void> {
  await Promise.all(
    pool.brokers.map(({ id }) =>
      pool.sharedTo(id).catch(error => report.push(finding('FAILED', 'destination', messageOf(error)))),
    ),
  )
}

async function checkPermissions(client: KafkaClient, mode: ClientModeSettings, report: Finding[]): Promise<void> {
  const ownTopics = [clientStateTopicName, clientInboxTopicName, mode.statusTopic]
  const own = await Promise.all([
    ...ownTopics.map(topic => missingOnTopic(client, topic, OWN_TOPIC)),
    missingOnGroup(client, nodesGroupId),
    missingOnTransactionalId(client, stateTransactionalId),
  ])
  report.push(
    ...findingsOf(
      'FAILED',
      'destination',
      own.flatMap(missing => permissionText(missing) || []),
    ),
  )
  const onTopics = await missingOnTopic(client, ANY_NAME, MIRROR_TOPIC)
  if (onTopics.length > 0)
    report.push(
      finding(
        'INFO',
        'destination',
        `The principal of this node has ${operationsOf(onTopics)} on selected topics at most. Each mirror topic needs that.`,
      ),
    )
  if ((await missingOnGroup(client, ANY_NAME)).length > 0)
    report.push(
      finding(
        'INFO',
        'destination',
        'The principal of this node has READ on selected groups at most. Each synced group needs that.',
      ),
    )
}

async function checkSecretKey(
  environment: Environment,
  {
    secretKeyFile: file,
    dataDirectory: directory,
    client: { unsignedPolicy },
  }: NodeSettings & { readonly client: ClientModeSettings },
  report: Finding[],
): Promise<void> {
  const problem = await openSecretKeyBox({ file, directory })
    .then(secrets => stateRefusal(environment, secrets, { signatures: proposalSignatures(secrets), unsignedPolicy }))
    .catch(error => `the secret key cannot be compared with the link state: ${messageOf(error)}`)
  if (problem !== undefined) report.push(finding('FAILED', 'destination', problem))
}

async function checkAuthorizer(client: KafkaClient, report: Finding[]): Promise<void> {
  const unprotected = 'Other clients can then write to a mirror topic, which fails the mirror'
  try {
    if (await client.describeAcls()) report.push(finding('INFO', 'destination', 'The destination has an authorizer.'))
    else
      report.push(
        finding(
          'WARNING',
          'destination',
          `the destination has no authorizer, so ACLs cannot make mirrors read-only. ${unprotected}`,
        ),
      )
  } catch (error) {
    const isDenied = error instanceof SourceError && error.failure === 'authorization'
    const reason = isDenied ? missingPermission({ operation: 'DESCRIBE', resource: 'CLUSTER' }) : messageOf(error)
    report.push(
      finding(
        'WARNING',
        'destination',
        `ACLs cannot be read, so they cannot make mirrors read-only. ${unprotected}. Cause: ${reason}`,
      ),
    )
  }
}
