/** Dry runs and errors name the permissions whose lack would stall a mirror or its stop. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { AclPermission } from '../../../../broker/metadata/acl.ts'
import { AclOperation } from '../../../../broker/metadata/authorizer.ts'
import { textsOf } from '../../../../core/vocabulary/warnings.ts'
import { OPERATIONS_OMITTED } from '../../../../kafka/client/metadata-request.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { MetadataApi, type MetadataResponse } from '../../../../kafka/protocol/messages/03-metadata.ts'
import {
  DescribeClusterApi,
  type DescribeClusterResponse,
} from '../../../../kafka/protocol/messages/60-describe-cluster.ts'
import { ClientBench, createMirror } from '../fakes/client-bench.ts'
import { denyWrite } from '../fence/fence-rules.ts'

function reportOnTopics(bench: ClientBench, topicAuthorizedOperations: number): void {
  bench.interceptions.set(MetadataApi.key, (response: MetadataResponse) => ({
    ...response,
    topics: response.topics.map(topic => ({ ...topic, topicAuthorizedOperations })),
  }))
}

const allBut = (operation: number): number => 0xffff & ~(1 << operation)

test('the dry run of a mirror names a missing permission on its topic', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const warnings = async () =>
    textsOf(await destination.previewMirror({ topic: 'orders', configs: new Map(), source: undefined }))
  deepEqual(await warnings(), [])
  reportOnTopics(bench, OPERATIONS_OMITTED)
  deepEqual(await warnings(), [])
  reportOnTopics(bench, allBut(AclOperation.DELETE))
  match(String(await warnings()), /^Mirroring "orders" .* lacks DELETE on the topic orders; grant it/)
})

test('a stop is blocked while the configs or the ACLs of the fence could not be removed', async t => {
  const bench = await ClientBench.start(t)
  const [destination, operator] = [await bench.open(), await bench.open()]
  const grant = (topic: string) => ({ ...denyWrite(topic, 'User:app'), permissionType: AclPermission.ALLOW })
  await destination.createAcls([grant('orders')])
  const [fenced, unfenced] = [await createMirror(destination, 'orders'), await createMirror(destination, 'clicks')]
  const blocker = async (topicId = fenced) => (await destination.handOver.preview(topicId, 'promote')).blockers.get(0)
  equal(await blocker(), undefined)

  reportOnTopics(bench, allBut(AclOperation.ALTER_CONFIGS))
  match(String(await blocker()), /lacks ALTER_CONFIGS on the topic orders/)
  equal((await destination.handOver.preview(fenced, 'failover')).blockers.size, 0)
  bench.interceptions.clear()

  bench.interceptions.set(DescribeClusterApi.key, (response: DescribeClusterResponse) => ({
    ...response,
    clusterAuthorizedOperations: allBut(AclOperation.ALTER),
  }))
  await operator.createAcls([grant('other')])
  await destination.poll()
  match(String(await blocker()), /lacks ALTER on the cluster/)
  equal(await blocker(unfenced), undefined)
})

test("a refused ACL change names the missing permission instead of Kafka's dump of the request", async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const results = [{ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, errorMessage: 'Request Request(processor=2' }]
  t.mock.method(bench.node.controller.acls, 'createAcls', async () => results)
  const [refusal] = await destination.createAcls([denyWrite('orders', 'User:app')])
  match(String(refusal?.message), /'orders': the principal of this node lacks ALTER on the cluster/)
})
