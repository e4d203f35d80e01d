/**
 * Before it joins a node learns whether it could log in to the other brokers, and that it would not keep to the
 * cluster's ACLs.
 */

import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { ControllerRequests } from '../../broker/controller/joined/controller-requests.ts'
import { javaBroker } from '../../broker/metadata/fakes/joined-images.ts'
import { type BrokerImage, emptyImage, type MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { sortedFindings } from '../../core/fakes/sorted-findings.ts'
import { respondToApiVersions, startRaw } from '../../kafka/network/fakes/raw-server.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { NodeCredentials } from '../security/node-credentials.ts'
import { checkBrokers } from './check-brokers.ts'
import { joinedSettings } from './joined-settings.ts'

const brokerAt = (id: number, port: number, name = 'PLAINTEXT'): BrokerImage =>
  javaBroker(id, { listeners: new Map([[name, { name, host: '127.0.0.1', port, securityProtocol: 0 }]]) })

const imageOf = (...brokers: readonly BrokerImage[]): MetadataImage => ({
  ...emptyImage('c'),
  brokers: new Map(brokers.map(broker => [broker.id, broker])),
})

/** `errorCode` is the controller's response to DescribeAcls. */
function check(image: MetadataImage, errorCode: number = ErrorCode.SECURITY_DISABLED) {
  const kafka = new Map(
    Object.entries({
      'node.id': '1001',
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      'controller.quorum.bootstrap.servers': 'a:9093',
    }),
  )
  const joined = joinedSettings(kafka, [])
  const credentials = new NodeCredentials({ kafka, joined, client: undefined })
  const controller = { send: async () => ({ response: { errorCode } }) } as unknown as ControllerRequests
  return checkBrokers({ nodeId: 1001, kafka, credentials }, joined, image, controller).then(sortedFindings)
}

test('a broker that answers is enough, and those that do not are named', async t => {
  const port = await startRaw(t, respondToApiVersions)
  const alone = await check(imageOf(brokerAt(1, port)))
  deepStrictEqual([alone.problems, alone.warnings.length], [[], 1])
  match(alone.warnings[0] ?? '', /settings cannot be compared .*DescribeConfigs/)
  const { problems, warnings } = await check(imageOf(brokerAt(1, port), brokerAt(2, 1)))
  deepStrictEqual([problems, warnings.length], [[], 2])
  match(warnings[0] ?? '', /^broker 2 cannot be reached on its listener PLAINTEXT: .*refused/)
})

test('where no broker can be reached, or none has the listener, nobody could be followed', async () => {
  const { problems } = await check(imageOf(brokerAt(1, 1), brokerAt(2, 1, 'INTERNAL')))
  strictEqual(problems.length, 2)
  match(problems.join('\n'), /broker 1 .*refused.*\nbroker 2 .*has no listener PLAINTEXT/)
  deepStrictEqual(await check(imageOf()), sortedFindings([]))
})

test('without a response of a broker, a node without an authorizer passes only if the controller has none', async () => {
  for (const [errorCode, expected] of [
    [ErrorCode.NONE, /^the controller has an authorizer, but this node has no authorizer/],
    [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, /^the controller has an authorizer/],
    [ErrorCode.UNKNOWN_SERVER_ERROR, /^the cluster may have an authorizer/],
  ] as const)
    match((await check(imageOf(), errorCode)).problems.join(), expected)
})
