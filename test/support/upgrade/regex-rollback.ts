// Rolls a standalone node with REGEX filters back to a release that lacks them, and upgrades it again.
import { deepStrictEqual, match, rejects, strictEqual } from 'node:assert/strict'
import { Partitioners } from 'kafkajs'
import { repositoryRoot } from '../cache.ts'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import { eventually } from '../eventually.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'

const TOPIC_FILTERS = 'auto.create.mirror.topics.filters'

/** Includes the names with the prefix, except those that end in `.secret`. */
export const regexFilters = (kind: 'topicFilters' | 'groupFilters', prefix: string): string =>
  JSON.stringify({
    [kind]: [
      { name: prefix, patternType: 'PREFIXED', filterType: 'INCLUDE' },
      { name: '.*\\.secret', patternType: 'REGEX', filterType: 'EXCLUDE' },
    ],
  })

async function connect(opened: Opened, { bootstrap }: LockstepNode) {
  const kafka = retryingKafkaJs(bootstrap)
  const admin = kafka.admin()
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry: { retries: 0 } })
  await Promise.all([admin.connect(), producer.connect()])
  const close = async () => void (await Promise.all([admin.disconnect(), producer.disconnect()]))
  return await opened.add(
    Promise.resolve({
      close,
      create: (...topics: string[]) => admin.createTopics({ topics: topics.map(topic => ({ topic })) }),
      write: (topic: string) => producer.send({ topic, messages: [{ value: 'v' }] }),
      /** The log end offset of each topic. */
      async ends(): Promise<Record<string, number>> {
        const ends: Record<string, number> = {}
        for (const topic of await admin.listTopics())
          if (!topic.startsWith('_')) ends[topic] = Number((await admin.fetchTopicOffsets(topic))[0]?.high)
        return ends
      },
    }),
  )
}

export async function assertRegexRollback(opened: Opened, olderRoot: string): Promise<void> {
  const [source, node] = await Promise.all([opened.add(LockstepNode.start()), opened.add(LockstepNode.start())])
  const restart = async (root: string) => {
    await node.stop()
    node.root = root
    await node.start()
    return await connect(opened, node)
  }
  const atSource = await connect(opened, source)
  await atSource.create('plain', 'created', 'created.secret', 'altered')
  const create = (name: string, filters: string) =>
    MirrorLink.create(node, name, {
      bootstrap: source.bootstrap,
      configs: {
        'auto.create.mirror.topics.enable': 'true',
        'auto.create.mirror.topics.interval.ms': '1000',
        [TOPIC_FILTERS]: filters,
      },
    })
  const prefixed = (name: string) =>
    JSON.stringify({ topicFilters: [{ name, patternType: 'PREFIXED', filterType: 'INCLUDE' }] })
  // The older release can read the first record of `altered`, whose filter is wider, and no record of `created`.
  const links = [
    await create('created', regexFilters('topicFilters', 'created')),
    await create('altered', prefixed('altered')),
    await create('plain', prefixed('plain')),
  ]
  for (const link of links) await link.waitForStatus(link.name, 'ACTIVE')
  await links[1]?.alter({ [TOPIC_FILTERS]: regexFilters('topicFilters', 'altered') })

  await node.stop()
  await atSource.create('altered.secret', 'plain-new')
  for (const topic of ['created', 'altered', 'plain-new']) await atSource.write(topic)
  const older = await restart(olderRoot)
  const rolledBack = { plain: 0, 'plain-new': 1, created: 0, altered: 0 }
  await eventually(async () => deepStrictEqual(await older.ends(), rolledBack))
  match(node.output, /unknown mode DESTINATION\/REGEX/)
  for (const topic of ['created', 'altered']) await rejects(older.write(topic), { name: /^KafkaJS/ })
  await older.close()

  const upgraded = await restart(repositoryRoot)
  await eventually(async () => deepStrictEqual(await upgraded.ends(), { ...rolledBack, created: 1, altered: 1 }))
  for (const link of links) strictEqual((await link.describeLink()).link_state, 'ACTIVE')
}
