/** The number of requests to a source does not grow with the number of topics that are read concurrently. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { SourceCluster } from '../../link/ports/index.ts'
import { ENTRY_BYTES } from './fakes/fake-fetch.ts'
import { startBench } from './fakes/fetch-bench.ts'
import { during, failure } from './fakes/responses.ts'

const latest = { spec: 'latest', isolation: 'read_uncommitted' } as const
const names = Array.from({ length: 100 }, (_, index) => `t${index}`)
const endOf = (name: string): number => 2 + (names.indexOf(name) % 7)

/** Each call returns the end offset of its topic. */
const calls: Record<string, (source: SourceCluster, topic: string) => Promise<number | undefined>> = {
  'ListOffsets ListOffsets Metadata': async (source, topic) => (await source.listOffsets(topic, [0], latest)).get(0),
  'Metadata OffsetForLeaderEpoch OffsetForLeaderEpoch': async (source, topic) =>
    (await source.endOfEpoch(topic, 0, { epoch: 1 })).endOffset,
  'Fetch Fetch Metadata': async (source, topic) =>
    (await source.readBatches(topic, 0, { offset: 0, maxBytes: 1000 })).length / ENTRY_BYTES,
  Metadata: async (source, topic) => endOf((await source.describeTopics([topic])).map(({ name }) => name).join()),
  DescribeConfigs: async (source, topic) =>
    Number((await source.describeTopicConfigs([topic])).get(topic)?.get('end')?.value),
}

for (const [requests, call] of Object.entries(calls))
  test(`100 topics on two brokers and a denied topic take only: ${requests}`, async t => {
    const { kafka, source, until } = await startBench(t, { brokers: 2, clusterId: undefined })
    kafka.addTopic('denied', [1]).errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    for (const [index, name] of names.entries()) {
      const topic = kafka.addTopic(name, [1 + (index % 2)])
      topic.configs = [{ name: 'end', value: String(endOf(name)), configSource: 1 }]
      topic.partitions[0]?.epochEnds.set(1, { epoch: 1, endOffset: endOf(name) })
      kafka.append(name, 0, endOf(name))
    }
    const denied = rejects(call(source, 'denied'), failure('authorization', /denied/))
    deepEqual(await during(until, Promise.all(names.map(name => call(source, name)))), names.map(endOf))
    await denied
    const apis = kafka.requests.map(request => request.split('@')[0])
    equal(apis.sort().join(' '), requests)
  })

test('a cutover reads the log end offsets of 100 topics with one request per broker', async t => {
  const { kafka, source, until } = await startBench(t, { brokers: 2, clusterId: undefined })
  for (const name of names) {
    kafka.addTopic(name, [2, 1])
    kafka.append(name, 1, endOf(name))
  }
  const ends = await during(until, source.admin.logEndOffsets(names, t.signal))
  deepEqual(ends, new Map(names.map(name => [name, [0, endOf(name)]])))
  deepEqual(kafka.requests.toSorted(), ['ListOffsets@1', 'ListOffsets@2', 'Metadata@1'])
})

test('the retries of 100 topics without a leader share their requests', async t => {
  const { kafka, source, until } = await startBench(t, { clusterId: undefined })
  for (const name of names) kafka.addTopic(name, [-1])
  await during(until, Promise.all(names.map(name => rejects(source.listOffsets(name, [0], latest), /has no leader/))))
  deepEqual(kafka.requests, Array(5).fill('Metadata@1'))
})
