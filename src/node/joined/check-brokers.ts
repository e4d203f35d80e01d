/**
 * The part of `--check` that is about the other brokers: can this node log in to them, and would it judge clients as
 * they do?
 */

import type { ControllerRequests } from '../../broker/controller/joined/controller-requests.ts'
import { isActiveBroker, javaBrokers } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { systemClock } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import { type Finding, findingsOf } from '../../core/vocabulary/findings.ts'
import type { NodeSettings } from '../settings.ts'
import { brokerAuthorizerProblem, controllerAuthorizerProblem } from './authorizer-check.ts'
import { readBrokerFile } from './broker-file.ts'
import { fileDifferences } from './check-broker-files.ts'
import { permissionProblems } from './check-own-topics.ts'
import { clusterConnections } from './cluster-connections.ts'
import type { JoinedSettings } from './joined-settings.ts'

/**
 * Connects to brokers that are alive, and checks this node's permissions if the cluster has ACLs. Rejects with
 * TlsMaterialError.
 */
export async function checkBrokers(
  settings: Pick<NodeSettings, 'nodeId' | 'kafka' | 'credentials'>,
  joined: JoinedSettings,
  image: MetadataImage,
  controllerRequests: Pick<ControllerRequests, 'send'>,
): Promise<Finding[]> {
  const { failures, reached, problems, differences, verdicts } = await reach(settings, joined, image)
  const ofAuthorizer =
    verdicts.length > 0 ? verdicts.find(Boolean) : await controllerAuthorizerProblem(settings.kafka, controllerRequests)
  const unreached = failures.map(
    ({ id, reason }) => `broker ${id} cannot be reached on its listener ${joined.brokers.name}: ${reason}`,
  )
  // One that is down, or about to be, keeps nobody from joining.
  return [
    ...findingsOf(reached > 0 ? 'WARNING' : 'FAILED', 'brokers', unreached),
    ...findingsOf('FAILED', 'permissions', problems),
    ...findingsOf('FAILED', 'authorizer', [ofAuthorizer ?? []].flat()),
    ...findingsOf('WARNING', 'brokers', differences),
  ]
}

async function reach(
  { nodeId, kafka: file, credentials }: Pick<NodeSettings, 'nodeId' | 'kafka' | 'credentials'>,
  joined: JoinedSettings,
  image: MetadataImage,
) {
  const connections = await clusterConnections({
    nodeId,
    joined,
    credentials,
    image: () => image,
    clock: systemClock,
  })
  const failures: { id: number; reason: string }[] = []
  const others = javaBrokers(image).filter(broker => isActiveBroker(broker) && broker.id !== nodeId)
  try {
    await Promise.all(
      others.map(({ id }) => connections.to(id).catch(error => failures.push({ id, reason: messageOf(error) }))),
    )
    const reached = others.filter(({ id }) => failures.every(failure => failure.id !== id))
    const [first] = reached
    const problems = first && image.acls.size > 0 ? await permissionProblems(await connections.to(first.id)) : []
    const differences = await Promise.all(
      reached.map(async ({ id }) => readBrokerFile(await connections.to(id), id)),
    ).then(
      files => fileDifferences(file, joined.brokers.name, files),
      error => [`the brokers' settings cannot be compared with this node's: ${messageOf(error)}`],
    )
    const judged = await Promise.allSettled(
      reached.map(async ({ id }) =>
        brokerAuthorizerProblem(file, { connection: await connections.to(id), brokerId: id }, image),
      ),
    )
    const verdicts = judged.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
    return { failures: failures.sort((a, b) => a.id - b.id), reached: reached.length, problems, differences, verdicts }
  } finally {
    await connections.close()
  }
}
