/** What the creation of a mirror topic costs of the mutation quota, and what it does when that is used up. */
import { deepEqual, match } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { CreateTopicsApi, type CreateTopicsRequest } from '../../../kafka/protocol/messages/19-create-topics.ts'
import type { CreateTopicOptions } from '../../../link/ports/index.ts'
import { ClientBench } from './fakes/client-bench.ts'

const THROTTLED = { errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED, errorMessage: null }

async function start(t: TestContext) {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const requests: string[] = []
  bench.interceptions.set(CreateTopicsApi.key, (_response, _broker, { topics, validateOnly }: CreateTopicsRequest) => {
    requests.push(`${validateOnly ? 'validate' : 'create'} ${topics[0]?.numPartitions}`)
  })
  const create = (options: CreateTopicOptions) =>
    destination.createTopic({ name: 'orders', partitions: 6, replicationFactor: 1, configs: new Map() }, options)
  return { bench, requests, create }
}

test('a creation validates single partitions, and repeats only itself while it is throttled', async t => {
  const { bench, requests, create } = await start(t)
  bench.policy = () => THROTTLED
  const messages: string[] = []
  const result = await create({
    validateOnly: false,
    async onThrottled({ message }) {
      if (messages.push(message) === 2) bench.policy = () => undefined
      return true
    },
  })
  deepEqual([result.ok, requests], [true, ['validate 1', 'validate 1', 'create 6', 'create 6', 'create 6']])
  match(messages[0] ?? '', /controller_mutation_rate/)
})

test('a dry run validates the real partition count once, and passes if it is throttled', async t => {
  const { bench, requests, create } = await start(t)
  bench.policy = () => THROTTLED
  deepEqual([(await create({ validateOnly: true })).ok, requests], [true, ['validate 1', 'validate 1', 'validate 6']])
})

test('a policy that refuses a single partition does not refuse the mirror', async t => {
  const { bench, requests, create } = await start(t)
  bench.policy = () => (requests.length === 0 ? { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage: '' } : undefined)
  const result = await create({ validateOnly: false })
  deepEqual([result.ok, requests], [true, ['validate 1', 'validate 6', 'validate 6', 'create 6']])
})

test('a throttled creation loses its fence if it is given up, and keeps it if it is interrupted', async t => {
  const { bench, create } = await start(t)
  bench.policy = () => THROTTLED
  const outcomeOf = async (onThrottled: () => Promise<boolean>) => {
    const result = await create({ validateOnly: false, onThrottled })
    return [result.ok || result.reason, [...bench.stored.keys()]]
  }
  deepEqual(await outcomeOf(async () => false), ['failed', []])
  deepEqual(await outcomeOf(() => Promise.reject(new Error('stopping'))), ['unknown', ['fence/orders']])
})
