/** What the swarm's oracle accepts after a log's first records are gone, each beside a case that it must refuse. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { lossText } from '../../src/core/vocabulary/lost-range.ts'
import { unknownKeysMessage } from '../../src/link/mirror/gaps/gap-incidents.ts'
import {
  differences,
  digestOf,
  type Evidence,
  type Row,
  rememberAudit,
  rememberHeld,
  violations,
} from '../support/differential/swarm/oracle.ts'

const rowAt = (offset: number): Row => [offset, 'key', digestOf('value'), 1000 + offset]

/** Offset 2 is the marker of a transaction. Both logs begin at `start`, and the mirror has its own retention. */
function evidence(mode: Evidence['mode'], start: number): Evidence {
  const offsets = [0, 1, 3, 4]
  const written = { key: 'key', value: 'value', producer: 0, transaction: { outcome: 'committed' } }
  return {
    mode,
    history: { configs: {}, mirrorConfigs: {}, link: { configs: { 'topic.config.sync.include': 'segment.ms' } } },
    ledger: new Map(offsets.map(offset => [offset, { ...written, timestamp: 1000 + offset }])),
    past: { firstOffset: 0, held: new Set() },
    source: { start, end: 5 },
    mirror: { start, end: 5, rows: offsets.filter(offset => offset >= start).map(rowAt) },
    isLedByKafka: true,
    times: [1004],
    replicas: new Map(),
    events: [],
    nowMs: 2000,
  } as unknown as Evidence
}

const kindsOf = (seen: Evidence) => Array.from(violations(seen), ({ kind }) => kind)

const findingNothing = (seen: Evidence) => kindsOf({ ...seen, mirror: { ...seen.mirror, found: [-1] } })

// Seed 1016435721, with 25 histories in client mode.
test('a mirror may delete a filler that a consumer has read, but not a record', () => {
  const afterReading = (row: Row) => {
    const seen = evidence('client', 3)
    rememberHeld({ ...seen, mirror: { ...seen.mirror, rows: [row] } })
    return kindsOf(seen)
  }
  deepEqual([afterReading([0, null, null, 0]), afterReading(rowAt(0))], [[], ['deleted']])
})

// Seed 864701096, with 25 histories in joined mode.
test("only a Kafka leader may end a search at the source's deleted marker", () => {
  deepEqual(findingNothing(evidence('joined', 3)), [])
  for (const seen of [evidence('joined', 2), evidence('client', 3), { ...evidence('joined', 3), isLedByKafka: false }])
    deepEqual(findingNothing(seen), ['search'])
})

test('a deleted marker excuses a search only until an audit has seen that its segment is gone', () => {
  const twoAudits = (base: number) => {
    const seen = { ...evidence('joined', 3), replicas: new Map([[1, { base, end: 5, rows: [3, 4].map(rowAt) }]]) }
    const first = findingNothing(seen)
    rememberAudit(seen)
    return [first, findingNothing(seen)]
  }
  deepEqual(twoAudits(2), [[], []])
  deepEqual(twoAudits(3), [[], ['search']])
})

// Seed 912536125, with 25 histories in joined mode.
test('a search may miss a record that the brokers have lost, but only in the first audit after the loss', () => {
  const twoAudits = (to: number) => {
    const reason = `partition 0: ${lossText({ from: 3, to } as never)}`
    const events = [{ event: 'lost_replicas', mirror_status: 'ACTIVE', reason, time_ms: 1500 }]
    const seen = { ...evidence('joined', 0), events }
    const first = findingNothing(seen)
    rememberAudit(seen)
    return [first, findingNothing(seen)]
  }
  deepEqual(twoAudits(5), [[], ['search']])
  deepEqual(twoAudits(4), [['search'], ['search']])
})

// Seeds 959695328 and 495752681, with 25 histories in client mode.
test('fillers may end an early search only before a marker, with a short segment.ms, and while they are stored', () => {
  const searched = ({ segmentMs = '2000', outcome = 'aborted', time = 2, base = 0, first = 3 }) => {
    const seen = evidence('client', 3)
    const ledger = new Map([...seen.ledger].filter(([offset]) => offset >= first))
    ledger.set(3, { ...ledger.get(3), transaction: { outcome } } as never)
    const rows = (outcome === 'aborted' ? [4] : [3, 4]).map(rowAt)
    return findingNothing({
      ...seen,
      ledger,
      history: { ...seen.history, mirrorConfigs: { 'segment.ms': segmentMs } },
      past: { ...seen.past, base },
      mirror: { ...seen.mirror, rows },
      replicas: new Map([[1, { base, end: 5, rows }]]),
      times: [time],
    })
  }
  deepEqual([searched({}), searched({ first: 0, time: 1002 })], [[], []])
  for (const other of [{ segmentMs: '3600000' }, { outcome: 'committed' }, { time: 1003 }, { base: 3 }])
    deepEqual(searched(other), ['search'])
})

// Seed 447029986, with 25 histories in client mode.
test("a value may outlive a tombstone that never arrived, but only below the source's reported log start", () => {
  const isRevived = (sourceStart: number, held: number[]) => {
    const seen = evidence('client', 0)
    const tombstone = { key: 'key', value: null, timestamp: 1005, transaction: { outcome: 'committed' } }
    const findings = differences({
      ...seen,
      history: { ...seen.history, configs: { 'cleanup.policy': 'compact,delete' } },
      ledger: new Map<number, unknown>([...seen.ledger, [5, tombstone]]),
      past: { firstOffset: 0, held: new Set(held) },
      source: { start: sourceStart, end: 6 },
      mirror: { ...seen.mirror, isr: [1], replicas: [1] },
      replicas: new Map([[1, { base: 0, end: 6, rows: [rowAt(4)] }]]),
      events: [{ event: 'lost_tombstone', reason: unknownKeysMessage(sourceStart) }],
    } as unknown as Evidence)
    return findings.some(({ kind }) => kind === 'revived')
  }
  deepEqual([isRevived(5, []), isRevived(4, []), isRevived(5, [5])], [false, true, true])
})
