/** Links that do not sync both retention configs. Each topic has 900 records of a month ago, and 100 new ones. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const DAY_MS = 86_400_000
const WAIT = { timeoutMs: 90_000, intervalMs: 500 }
const TOPICS = ['a.unset', 'a.archive', 'a.short', 'b.year', 'c.copied', 'c.same']
const AT_SOURCE: Record<string, Record<string, string>> = {
  'c.copied': { 'retention.ms': String(DAY_MS) },
  'c.same': { 'retention.ms': String(365 * DAY_MS), 'retention.bytes': '5000' },
}

async function startNode(opened: Opened, mode: string) {
  const properties = { 'log.retention.check.interval.ms': '1000' }
  if (mode === 'standalone') return { node: await opened.add(LockstepNode.start({ properties })) }
  const kafka = await opened.add(KafkaCluster.start({ version: '4.3.1', kafkaDefaults: true }))
  if (mode === 'joined') return { kafka, node: await opened.add(startJoinedNode(kafka, { properties })) }
  const ofClient = {
    'destination.bootstrap.servers': kafka.bootstrap,
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  return { kafka, node: await opened.add(LockstepNode.start({ clusterId: kafka.clusterId, properties: ofClient })) }
}

describe('a setting never deletes records by surprise', { skip: skipWithout('java') }, () => {
  for (const mode of ['client', 'joined', 'standalone'])
    test(`in ${mode} mode`, async t => {
      const opened = new Opened()
      const folder = await mkdtemp(join(tmpdir(), 'lockstep-retention-'))
      t.after(() => opened.close().then(() => rm(folder, { recursive: true })))
      const [source, driver] = await opened.all<[LockstepNode, JavaDriver]>([
        LockstepNode.start(),
        JavaDriver.start({ version: '4.3.1' }),
      ])
      const { node, kafka } = await startNode(opened, mode)
      const there = new TopicSide(driver, source)
      const here = new TopicSide(driver, { bootstrap: (kafka ?? node).bootstrap, dataDirectory: '' })
      const run = async (line: string, expected = 0) => {
        const { code, out, err } = await lockstepAt(node.rest.origin, line.split(' '))
        equal(code, expected, `${line}: ${out}${err}`)
        return (out + err).replace(/\s+/g, ' ')
      }
      const logOf = async (topic: string) => (await here.describe(topic)).partitions[0]
      const starts = () => Promise.all(TOPICS.map(async topic => (await logOf(topic))?.logStart))
      for (const topic of TOPICS)
        await there.createTopic(topic, { configs: AT_SOURCE[topic] ?? { 'retention.ms': '-1' } })
      for (const link of 'abc')
        await run(
          `link create ${link} --source-bootstrap-server ${source.bootstrap} --topics ${link}.* --config consumer.offset.sync.enable=false`.concat(
            link === 'c'
              ? ''
              : ` --config topic.config.sync.include=${link === 'a' ? 'segment.ms' : 'retention.bytes'}`,
          ),
        )
      for (const topic of Object.keys(AT_SOURCE)) await eventually(() => run(`mirror describe ${topic} --link c`), WAIT)
      await run('link update c --config topic.config.sync.include=segment.ms')
      await there.alterConfigs('c.copied', { 'retention.ms': '-1' })
      for (const topic of TOPICS) {
        await there.produce(topic, { generate: { count: 900, timestamp: Date.now() - 30 * DAY_MS } })
        await eventually(async () => equal((await logOf(topic))?.highWatermark, 900), WAIT)
        await there.produce(topic, { generate: { count: 100 } })
        await eventually(async () => equal((await logOf(topic))?.highWatermark, 1000), WAIT)
      }
      for (const topic of ['a.archive', 'b.year', 'c.same']) {
        equal(await run(`mirror update ${topic} --config retention.ms=${365 * DAY_MS}`), `Updated topic "${topic}". `)
        await there.deleteRecords(topic, { 0: 900 })
      }
      match(
        await run('mirror describe b.year --link b'),
        /Retention: The mirror applies its own retention.ms=31536000000, but keeps/,
      )

      const file = join(folder, 'links.json')
      const declare = (configs: object, mirrors: object[] = []) =>
        writeFile(
          file,
          JSON.stringify({
            links: [{ name: 'a', configs: { 'bootstrap.servers': source.bootstrap, ...configs }, mirrors }],
          }),
        )
      await declare({ 'topic.config.sync.include': 'segment.ms' }, [
        { topic: 'a.short', configs: { 'retention.ms': String(DAY_MS) } },
      ])
      const shortened = /deletes about (89\d|90\d) records of mirror "a.short"/
      match(await run(`apply -f ${file}`, 1), shortened)
      await declare({})
      match(await run(`apply -f ${file}`, 1), /deletes about 900 records of mirror "a.archive".*--allow-delete/)
      match(await run(`mirror update a.short --config retention.ms=${DAY_MS}`, 1), /--accept RECORDS_DELETED/)
      match(await run('link update a --reset topic.config.sync.include', 1), /"a.archive".*--accept RECORDS_DELETED/)
      for (const flag of [' --dry-run', ' --accept RECORDS_DELETED'])
        match(await run(`mirror update a.short --config retention.ms=${DAY_MS}${flag}`), shortened)
      await eventually(async () => ok((await starts())[2]), WAIT)
      const report = await run('cutover --link a --dry-run --pattern .*')
      match(report, /Only the source has up to 900 records/)
      deepEqual(await starts(), [0, 0, 900, 0, 0, 0])
      doesNotMatch(await run('export --link c'), / retention.ms: "86400000"| retention.bytes/)
      await run('mirror promote c.same --link c --force --wait')
      await eventually(async () => {
        const { configs } = await here.describe('c.same')
        deepEqual([configs['retention.ms'], configs['retention.bytes']], [String(365 * DAY_MS), '-1'])
      }, WAIT)
      await run('mirror update a.short --reset retention.ms')
      await run('mirror promote a.short --link a --dry-run')

      match(await run('topic delete a.archive --force', 1), /source lacks 900 offsets.*--accept LAST_COPY/)
      await run('mirror promote a.unset --link a --force --wait')
      await eventually(async () => equal((await here.describe('a.unset')).configs['retention.ms'], '-1'), WAIT)
      match(await run(`apply -f ${file} --allow-delete`), /deletes about 900 records of mirror "a.archive"/)
      await eventually(async () => deepEqual(await starts(), [0, 900, 900, 0, 0, 0]), WAIT)
    })
})
