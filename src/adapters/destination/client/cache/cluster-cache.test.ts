/** What the polled cache shows while brokers lag, refuse or lose responses, and what it costs. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock } from '../../../../core/async/clock.ts'
import { ConnectionError } from '../../../../kafka/network/connection-error.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { MetadataApi, type MetadataResponse } from '../../../../kafka/protocol/messages/03-metadata.ts'
import { CreateTopicsApi } from '../../../../kafka/protocol/messages/19-create-topics.ts'
import { DescribeAclsApi, type DescribeAclsResponse } from '../../../../kafka/protocol/messages/29-describe-acls.ts'
import {
  DescribeConfigsApi,
  type DescribeConfigsResponse,
} from '../../../../kafka/protocol/messages/32-describe-configs.ts'
import { DescribeUserScramCredentialsApi } from '../../../../kafka/protocol/messages/50-describe-user-scram-credentials.ts'
import { conditionOf } from '../../../../link/ports/index.ts'
import { ClientBench, createMirror, release } from '../fakes/client-bench.ts'

function hideOrders(bench: ClientBench, errorAt: (brokerId: number) => number): void {
  bench.interceptions.set(MetadataApi.key, (response: MetadataResponse, brokerId) => ({
    ...response,
    topics: response.topics.map(topic =>
      topic.name === 'orders' ? { ...topic, errorCode: errorAt(brokerId) } : topic,
    ),
  }))
}

// The engine removes the mirror of a topic that the adapter does not show.
test('a mirror is present until every broker denies that it exists, also on a node that has never seen it', async t => {
  const bench = await ClientBench.start(t)
  const [creator, other] = [await bench.open(), await bench.open()]
  const topicId = await createMirror(creator, 'orders')
  const shown = async () => {
    const names = [creator, other].map(destination => destination.topicById(topicId)?.name)
    await Promise.all([creator.poll(), other.poll()])
    return [...names, creator.topicById(topicId)?.name, other.topicById(topicId)?.name]
  }
  hideOrders(bench, () => ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  deepEqual(await shown(), Array(4).fill('orders'))
  hideOrders(bench, id => (id === 1 ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.LEADER_NOT_AVAILABLE))
  deepEqual(await shown(), Array(4).fill('orders'))
  hideOrders(bench, () => ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  deepEqual(await shown(), ['orders', 'orders', undefined, undefined])
})

test('a recreated topic replaces its predecessor', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const oldId = await createMirror(destination, 'orders')
  await bench.deleteTopic('orders')
  const newId = await createMirror(destination, 'orders')
  ok(newId !== oldId)
  deepEqual([destination.topicById(oldId), destination.topic('orders')?.topicId], [undefined, newId])
})

test('a change waits for a broker that lags, and a poll that began earlier does not undo it', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const [arrived, resume] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let outdated: DescribeConfigsResponse | undefined
  let lagging = 2
  bench.interceptions.set(DescribeConfigsApi.key, (response: DescribeConfigsResponse, brokerId) => {
    if (outdated) return brokerId === 2 && lagging-- > 0 ? outdated : response
    outdated = response
    arrived.resolve()
    return resume.promise
  })
  const poll = destination.poll()
  await arrived.promise
  await destination.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']]))
  resume.resolve()
  await poll
  deepEqual([lagging, destination.topicConfig(topicId, 'segment.ms')?.value], [-1, '5000'])
})

test("a refresh shows another administrator's config before the next poll", async t => {
  const bench = await ClientBench.start(t)
  const [destination, other] = [await bench.open(), await bench.open()]
  const topicId = await createMirror(destination, 'orders')
  await other.poll()
  await other.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']]))
  equal(destination.topicConfig(topicId, 'segment.ms')?.overridden, false)
  await destination.refreshTopicConfigs(topicId)
  equal(destination.topicConfig(topicId, 'segment.ms')?.value, '5000')
})

for (const [errorCode, reason] of [
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, /lacks DESCRIBE_CONFIGS on the topic orders; grant it/],
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, /DescribeConfigs for topic orders failed: UNKNOWN_TOPIC_OR_PARTITION/],
] as const)
  test(`a refresh rejects with error ${errorCode} of its topic, which does not block the release`, async t => {
    const bench = await ClientBench.start(t)
    const destination = await bench.open()
    const [topicId, otherId] = [await createMirror(destination, 'orders'), await createMirror(destination, 'other')]
    bench.interceptions.set(DescribeConfigsApi.key, (response: DescribeConfigsResponse) => ({
      ...response,
      results: response.results.map(each => (each.resourceName === 'orders' ? { ...each, errorCode } : each)),
    }))
    await Promise.all([
      rejects(destination.refreshTopicConfigs(topicId), reason),
      destination.refreshTopicConfigs(otherId),
    ])
    await release(destination, topicId)
    bench.interceptions.clear()
    await destination.refreshTopicConfigs(topicId)
    equal(destination.topicConfig(topicId, 'retention.ms')?.overridden, false)
  })

test('configs that may not be described lower the health, and a release overwrites foreign values', async t => {
  const bench = await ClientBench.start(t)
  const [destination, other] = [await bench.open(), await bench.open()]
  const topicId = await createMirror(destination, 'orders')
  await other.poll()
  await other.alterTopicConfigs(topicId, new Map([['retention.ms', '60000']]))
  const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  bench.interceptions.set(DescribeConfigsApi.key, (response: DescribeConfigsResponse) => ({
    ...response,
    results: response.results.map(each => (each.resourceName === 'orders' ? { ...each, errorCode } : each)),
  }))
  const codes = async () => {
    await destination.poll()
    return destination.conditions({ topicId, name: 'orders', isStopped: false }).map(({ code }) => code)
  }
  deepEqual(await codes(), ['CONFIGS_UNREADABLE'])
  match(
    (await release(destination, topicId, { 'retention.ms': '-1' })).join('\n'),
    /^Check the retention of "orders".*DENY of it$/,
  )
  bench.interceptions.clear()
  deepEqual([await codes(), destination.topicConfig(topicId, 'retention.ms')?.value], [[], '-1'])
})

/** Holds the response to the next DescribeConfigs request. */
function holdNextConfigs(bench: ClientBench) {
  const [arrived, resume] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  bench.interceptions.set(DescribeConfigsApi.key, () => {
    bench.interceptions.clear()
    arrived.resolve()
    return resume.promise
  })
  return { arrived: arrived.promise, resume: resume.resolve }
}

for (const first of ['poll', 'refresh'])
  test(`a refresh prevails over a poll that began earlier, if the ${first} ends first`, async t => {
    const bench = await ClientBench.start(t)
    const [destination, other] = [await bench.open(), await bench.open()]
    const topicId = await createMirror(destination, 'orders')
    await other.poll()
    const ofPoll = holdNextConfigs(bench)
    const poll = destination.poll()
    await ofPoll.arrived
    await other.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']]))
    const ofRefresh = holdNextConfigs(bench)
    const refresh = destination.refreshTopicConfigs(topicId)
    await ofRefresh.arrived
    const reads = [[ofPoll, poll] as const, [ofRefresh, refresh] as const]
    for (const [held, read] of first === 'poll' ? reads : reads.reverse()) {
      held.resume()
      await read
    }
    equal(destination.topicConfig(topicId, 'segment.ms')?.value, '5000')
  })

test("a refresh that overlaps this node's change shows that change and another administrator's", async t => {
  const bench = await ClientBench.start(t)
  const [destination, other] = [await bench.open(), await bench.open()]
  const topicId = await createMirror(destination, 'orders')
  await other.poll()
  await other.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']]))
  const held = holdNextConfigs(bench)
  const refresh = destination.refreshTopicConfigs(topicId)
  await held.arrived
  await destination.alterTopicConfigs(topicId, new Map([['segment.bytes', '2000000']]))
  held.resume()
  await refresh
  deepEqual(
    ['segment.ms', 'segment.bytes'].map(key => destination.topicConfig(topicId, key)?.value),
    ['5000', '2000000'],
  )
})

test('a creation whose response was lost has an unknown outcome, and stays fenced', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  let responses = 0
  bench.interceptions.set(CreateTopicsApi.key, (_response, _broker, { validateOnly }: { validateOnly: boolean }) => {
    if (!validateOnly && responses++ === 0) throw new ConnectionError('closed', 'the connection was closed')
  })
  const request = { name: 'orders', partitions: 1, replicationFactor: 1, configs: new Map() }
  const result = await destination.createTopic(request, { validateOnly: false })
  deepEqual([result.ok || result.reason, [...bench.stored.keys()]], ['unknown', ['fence/orders']])
})

// The engine withdrew the creation, and the topic of the first attempt stayed behind its fence without a mirror.
test('a repeated creation whose validation has no response is still unknown', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const reasonOf = async (name: string) => {
    const request = { name, partitions: 1, replicationFactor: 1, configs: new Map() }
    const result = await destination.createTopic(request, { validateOnly: false })
    return result.ok || result.reason
  }
  let isDown = false
  bench.interceptions.set(CreateTopicsApi.key, (_response, _broker, { validateOnly }: { validateOnly: boolean }) => {
    isDown ||= !validateOnly
    if (isDown) throw new ConnectionError('closed', 'the connection was closed')
  })
  deepEqual(
    [await reasonOf('orders'), await reasonOf('orders'), await reasonOf('new')],
    ['unknown', 'unknown', 'failed'],
  )
})

// The adapter removed the fence of a topic that the engine then made a mirror.
test('a repeated creation keeps the fence if the request of the first one overtakes it', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const request = { name: 'orders', partitions: 1, replicationFactor: 1, configs: new Map() }
  bench.stored.set('fence/orders', Buffer.from('[]'))
  bench.interceptions.set(CreateTopicsApi.key, async () => {
    bench.interceptions.clear()
    await bench.node.createTopic('orders')
  })
  const result = await destination.createTopic(request, { validateOnly: false })
  deepEqual([result.ok || result.reason, [...bench.stored.keys()]], ['exists', ['fence/orders']])
})

test('a refusal after a lost response does not prove that the topic is absent', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  bench.interceptions.set(CreateTopicsApi.key, (_response, _broker, { validateOnly }: { validateOnly: boolean }) => {
    if (validateOnly) return
    bench.interceptions.clear()
    bench.policy = () => ({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: null })
    throw new ConnectionError('closed', 'the connection was closed')
  })
  const request = { name: 'orders', partitions: 1, replicationFactor: 1, configs: new Map() }
  const result = await destination.createTopic(request, { validateOnly: false })
  deepEqual([result.ok || result.reason, [...bench.stored.keys()]], ['unknown', ['fence/orders']])
})

test('a link coordinator that is deposed during a creation does not create the topic', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  bench.interceptions.set(CreateTopicsApi.key, () => {
    bench.leadership.term = undefined
  })
  const request = { name: 'orders', partitions: 1, replicationFactor: 1, configs: new Map() }
  const result = await destination.createTopic(request, { validateOnly: false })
  deepEqual([result.ok || result.reason, bench.node.controller.image.topicIds.has('orders')], ['unknown', false])
})

test('defaults come from the brokers, and one that differs calls for an override', async t => {
  const bench = await ClientBench.start(t)
  bench.interceptions.set(DescribeConfigsApi.key, ({ results: [first] }: DescribeConfigsResponse, brokerId) => {
    const config = first?.configs.find(({ name }) => name === 'segment.ms')
    if (config && brokerId === 2) Object.assign(config, { value: '1' })
  })
  const destination = await bench.open()
  const needs = (key: string) => destination.needsOverride(key, destination.defaultTopicConfig(key) ?? '')
  equal(destination.defaultTopicConfig('cleanup.policy'), 'delete')
  deepEqual(['segment.ms', 'segment.bytes', 'retention.ms'].map(needs), [true, false, true])
})

test('ACLs that may not be described are not reported as none', async t => {
  const bench = await ClientBench.start(t)
  const errorCode = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
  bench.interceptions.set(DescribeAclsApi.key, (response: DescribeAclsResponse) => ({ ...response, errorCode }))
  const reason = "does not let the link's principal describe ACLs"
  deepEqual((await bench.open()).acls(), { kind: 'security-disabled', reason })
})

test('the cache reports that it is outdated until a poll succeeds', async t => {
  let skippedMs = 0
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs }
  const destination = await (await ClientBench.start(t)).open({ clock })
  skippedMs = 61_000
  ok(conditionOf(destination, 'STALE_METADATA')?.includes('for 61 s'))
  await destination.poll()
  equal(conditionOf(destination, 'STALE_METADATA'), undefined)
})

test('the number of requests does not grow with the topics', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const requestsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const before = bench.sent.length
    await work()
    return bench.sent.length - before
  }
  const names = Array.from({ length: 20 }, (_, index) => `topic-${index}`)
  const topicIds = () => names.flatMap(name => destination.topic(name)?.topicId ?? [])
  const counts = [
    await requestsOf(() => Promise.all(names.map(name => createMirror(destination, name)))),
    await requestsOf(() => destination.poll()),
    await requestsOf(() => Promise.all(topicIds().map(topicId => destination.fence?.restore(topicId)))),
    await requestsOf(() => Promise.all(topicIds().map(topicId => release(destination, topicId)))),
  ]
  deepEqual(counts, [5, 3, 0, 4])
})

test('a node starts without Describe on the cluster, where Kafka does not respond to a null list of users', async t => {
  const bench = await ClientBench.start(t)
  bench.interceptions.set(
    DescribeUserScramCredentialsApi.key,
    (_response, _brokerId, { users }: { users: unknown }) => {
      if (users === null) throw new ConnectionError('timeout', 'no response')
      return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, results: [] }
    },
  )
  equal((await bench.open()).hasLogin?.('app'), false)
})

test('a writer follows max.message.bytes, whichever node changes it', async t => {
  const bench = await ClientBench.start(t)
  const [writing, other] = [await bench.open(), await bench.open()]
  const topicId = await createMirror(writing, 'orders')
  const log = await writing.appender.open(topicId, 0)
  const append = async (bytes: number) => {
    const offset = log.state().logEndOffset
    const records = [{ timestamp: BigInt(Date.now()), key: null, value: Buffer.alloc(bytes) }]
    const result = await log.append(buildBatch({ baseOffset: offset, records }), { expectedEndOffset: offset })
    return result.kind === 'fatal' ? /max.message.bytes is (\d+)/.exec(result.reason)?.[1] : result.kind
  }
  const limit = (destination: typeof other, bytes: number) =>
    destination.alterTopicConfigs(topicId, new Map([['max.message.bytes', String(bytes)]]))
  equal(await append(1000), 'appended')
  await limit(writing, 100_000)
  const own = writing.topicConfig(topicId, 'max.message.bytes')?.value
  equal(await append(200_000), own)
  await other.poll()
  await limit(other, 300_000)
  await writing.poll()
  equal(await append(200_000), 'appended')
})
