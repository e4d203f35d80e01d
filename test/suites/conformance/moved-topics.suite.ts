/**
 * Eight clients read topics that have moved in each mode, and must read what they read at the source. The only
 * permitted differences are the markers in test/support/moved-topics/expectations.ts.
 */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { Isolation, RecordsByTopic, TopicsReader } from '../../support/clients/client-record.ts'
import { type AddedMarkers, CLIENTS, type Client, MODES, TOPIC_KINDS } from '../../support/moved-topics/expectations.ts'
import { type MovedTopics, moveTopics, topicOf, topicsOf } from '../../support/moved-topics/moved-topics.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { Consumed, TopicSide } from '../../support/scenarios/topic-side.ts'

type Message = RecordsByTopic[string][number]
type Logs = Readonly<Record<string, Consumed[string]>>

/** The key of a control record is its version and its type, and both are 0 in an ABORT marker. */
const ABORT_KEY = '\0\0\0\0'
const ALL_TOPICS = [...new Set(MODES.flatMap(topicsOf))]

const opened = new Opened()
let moved: MovedTopics
/** The committed records of each cluster, as Java reads them. */
const logs = new Map<TopicSide, Logs>()

describe('clients read a moved topic like its source', { skip: skipWithout('java'), concurrency: 2 }, () => {
  before(async () => {
    moved = await moveTopics(opened)
    await Promise.all([
      readLogs(moved.source, ALL_TOPICS),
      ...MODES.map(mode => readLogs(moved.destinations[mode].side, topicsOf(mode))),
    ])
  })
  after(() => opened.close())

  for (const client of CLIENTS)
    for (const isolation of client.isolations)
      test(`${client.name} ${client.version}, ${isolation}`, { skip: skipWithout(client.tool) }, async t => {
        const reader = client.reader(moved.source.driver)
        const originals = await read(reader, moved.source, isolation)
        assertReadsSource(client, originals)
        for (const mode of MODES)
          await t.test(`in ${mode} mode`, async () => {
            const copies = await read(reader, moved.destinations[mode].side, isolation)
            const differences = TOPIC_KINDS.flatMap(kind => {
              const [topic, markers] = [topicOf(kind, mode), kind.markers[mode]]
              if (markers === undefined) return []
              const lineOf = markers === 'none' ? exactLine : markerOrExactLine
              const expected = withMarkers(client, topic, originals[topic] ?? [], markers)
              return firstDifference(topic, (copies[topic] ?? []).map(lineOf), expected.map(lineOf))
            })
            deepStrictEqual(differences, [])
          })
      })
})

async function readLogs(side: TopicSide, topics: readonly string[]): Promise<void> {
  const readLog = async (topic: string) => [topic, (await side.consume(topic, { isolation: 'read_committed' }))[0]]
  logs.set(side, Object.fromEntries(await Promise.all(topics.map(readLog))))
}

function read(reader: TopicsReader, side: TopicSide, isolation: Isolation): Promise<RecordsByTopic> {
  const lastOffsets = Object.entries(logs.get(side) ?? {}).map(([topic, { end }]) => [topic, end - 1])
  return reader({ bootstrap: side.bootstrap, isolation, lastOffsets: Object.fromEntries(lastOffsets) })
}

function sourceLog(topic: string): { start: number; end: number; committed: Set<number> } {
  const log = logs.get(moved.source)?.[topic]
  ok(log)
  return { ...log, committed: new Set(log.records.map(([offset]) => offset)) }
}

/** The control: the client reads every committed record at the source, and treats Kafka's own markers as expected. */
function assertReadsSource({ deliversMarkers }: Client, originals: RecordsByTopic): void {
  for (const topic of ALL_TOPICS) {
    const { committed } = sourceLog(topic)
    const offsets = (originals[topic] ?? []).map(({ offset }) => offset).filter(offset => committed.has(offset))
    deepStrictEqual(offsets, [...committed], `${topic} at the source`)
  }
  deepStrictEqual(
    originals['transactional']?.some(({ key }) => key === ABORT_KEY),
    deliversMarkers,
  )
}

/** What the client must read at the destination, if it has read `original` at the source. */
function withMarkers(client: Client, topic: string, original: readonly Message[], markers: AddedMarkers): Message[] {
  const { start, end, committed } = sourceLog(topic)
  const markerAt = (offset: number): Message[] =>
    client.deliversMarkers ? [{ offset, key: ABORT_KEY, value: null, timestamp: 0, headers: [] }] : []
  switch (markers) {
    case 'none':
      return [...original]
    case 'gaps':
      return Array.from({ length: end - start }, (_, index) => start + index).flatMap(offset =>
        committed.has(offset) ? original.filter(message => message.offset === offset) : markerAt(offset),
      )
    case 'reset':
      return original.flatMap(message =>
        message.offset < end - 1 ? message : [...markerAt(end - 1), { ...message, offset: end }],
      )
  }
}

function firstDifference(topic: string, actual: readonly string[], expected: readonly string[]): string[] {
  for (let index = 0; index < Math.max(actual.length, expected.length); index++)
    if (actual[index] !== expected[index]) return [`${topic} has ${actual[index]} in place of ${expected[index]}`]
  return []
}

const exactLine = ({ offset, timestamp, key, value, headers }: Message): string =>
  JSON.stringify([offset, timestamp, key, value, headers])

/** An added marker has the destination's clock and coordinator epoch. */
const markerOrExactLine = (message: Message): string =>
  message.key === ABORT_KEY ? `marker at ${message.offset}` : exactLine(message)
