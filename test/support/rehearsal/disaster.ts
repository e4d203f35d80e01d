// The disaster rehearsal: the source is killed under load, and clients go on at the mirror; run by `npm run rehearse`
// and the suite of rehearsals.
import { ok, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import type { Opened } from '../opened.ts'
import { batchField, dumpLog } from '../scenarios/logs.ts'
import { checkAccess, goOnAtMirror, judge, type Outcome } from './aftermath.ts'
import type { Deliveries } from './deliveries.ts'
import { JOB_TOPICS, recomputeAtMirror, startJob, withholdOutput } from './job.ts'
import { LINK } from './rehearsal-fixture.ts'
import type { Report } from './report.ts'
import {
  allGroups,
  boundsOf,
  committedBy,
  mirrorsOf,
  must,
  type RehearsalOptions,
  type RunningRehearsal,
  readBy,
  recordsOf,
  rehearse,
  runLoad,
  SESSIONS,
} from './running-rehearsal.ts'

/** Throws where the rehearsal itself cannot go on; promises that were not kept are in the report. */
export const rehearseDisaster = (options: RehearsalOptions): Promise<Report> =>
  rehearse(options, async rehearsal => {
    // The load leaves a transaction open, which holds the recovery point back from then on.
    const job = await rehearsal.notes.phase('a job starts', () => startJob(rehearsal))
    return loseSource(rehearsal, job).finally(() => job.close())
  })

async function loseSource(rehearsal: RunningRehearsal, job: Opened): Promise<Report> {
  const { fixture, notes, producers, options } = rehearsal
  await notes.phase('load', () => runLoad(rehearsal))
  await notes.phase("the job's output falls behind", () => withholdOutput(rehearsal))
  const open = (await producers.summary(SESSIONS.load)).transactions.OPEN ?? 0
  ok(open > 0, 'a transaction is open')
  await notes.phase('a failover is tried dry', async () => {
    await must(fixture, 'link', 'describe', LINK)
    await must(fixture, 'mirror', 'failover', '--link', LINK, '--pattern', '.*', '--dry-run')
  })
  const killedMs = Date.now()
  await Promise.all(fixture.cluster.nodes.map(node => node.kill()))
  // Clients of the dead cluster end by themselves; nobody waits for them.
  const clientsEnded = Promise.all([producers.abandon(SESSIONS.load), readBy(fixture, 'source', 'stop'), job.close()])
  clientsEnded.catch(() => {})
  await notes.phase('failover', () => failOver(rehearsal))
  const stoppedMs = Date.now()
  const inspected = await notes.phase('offsets are looked at', () => poll(rehearsal))
  const inspectedMs = Date.now() - stoppedMs
  await notes.phase('clients begin at the mirror', () => goOnAtMirror(rehearsal))
  const [load, before] = await notes.phase('clients of the source have ended', () => clientsEnded)
  const recomputed = await notes.phase('the job continues at the mirror', () => recomputeAtMirror(rehearsal))
  await notes.phase('ACLs are tried', () => checkAccess(rehearsal))
  await must(fixture, 'mirror', 'list', '--link', LINK, '--mirror-status', 'active')
  await must(fixture, 'group', 'list', '--link', LINK)
  const ends = Object.fromEntries(inspected.stops)
  const outcome = await judge(rehearsal, before, { ends, sourceEndedMs: killedMs })
  checkGroups(rehearsal, inspected, before)
  await notes.phase('markers and producer ids are looked at', () => checkBarrier(rehearsal, inspected))
  const after = await producers.summary(SESSIONS.after)
  const seeded = await producers.summary(SESSIONS.before)
  Object.assign(notes.figures, sizes(rehearsal), {
    'records acknowledged at the source': recordsOf(seeded, load),
    ...recoveryPoint(outcome),
    ...recomputed,
    ...transactions(rehearsal, outcome, open),
    'failover done after the kill, ms': stoppedMs - killedMs,
    'RTO: first record acknowledged at the mirror after the kill, ms': after.firstAckMs - killedMs - inspectedMs,
    ...consumersGoOn(outcome, killedMs + inspectedMs),
    'own look at offsets in between, left out of both, ms': inspectedMs,
    'records written on at the mirror': after.records,
    'records read again': sum(outcome.groups.map(row => row.reread)),
    'of those committed at the source, after the recovery point': sum(outcome.groups.map(row => row.rereadCommitted)),
  })
  const { phases, figures: results, faults } = notes
  const { topics, groups } = outcome
  return {
    rehearsal: 'disaster',
    source: options.source,
    seed: options.seed,
    ...{ phases, figures: results, topics, groups, faults },
    commands: fixture.ran,
  }
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)

const sizes = ({ topics, groups, options }: RunningRehearsal) => ({
  topics: topics.length,
  partitions: sum(topics.map(({ partitions }) => partitions)),
  groups: allGroups({ groups }).length + groups.set.length,
  ACLs: options.size.acls,
})

/** What was acknowledged and is not here. */
function recoveryPoint({ topics }: Outcome) {
  const losing = topics.filter(({ lost }) => lost > 0)
  return {
    'RPO: acknowledged records that are lost': sum(topics.map(({ lost }) => lost)),
    'RPO: how long before the kill the oldest of them was acknowledged, ms': Math.max(
      0,
      ...losing.map(row => row.lostMs ?? 0),
    ),
    'topics that lost records': losing.length,
  }
}

function transactions({ notes }: RunningRehearsal, { check }: Outcome, open: number) {
  const fates = check.transactions[SESSIONS.load] ?? {}
  notes.expect((check.transactions[SESSIONS.after]?.torn ?? 0) === 0, 'transactions of the mirror are visible in part')
  return {
    'transactions open right before the kill': open,
    'committed transactions that are here as a whole': fates.whole ?? 0,
    'committed transactions that are lost as a whole': fates.lost ?? 0,
    'transactions cut: some of their partitions had the commit, others not yet': fates.torn ?? 0,
  }
}

function consumersGoOn({ groups }: Outcome, sinceMs: number) {
  const firsts = groups.flatMap(({ firstMs }) => (firstMs === null ? [] : [firstMs - sinceMs])).sort((a, b) => a - b)
  return {
    'groups that read on at the mirror': firsts.length,
    'RTO: first record of a consumer after the kill, ms': firsts[0] ?? null,
    'RTO: until every group has had one, ms': firsts.at(-1) ?? null,
  }
}

/** One command for all topics. */
async function failOver(rehearsal: RunningRehearsal): Promise<void> {
  const { fixture, notes, options } = rehearsal
  const command = ['mirror', 'failover', '--link', LINK, '--pattern', '.*', '--force', '--wait=180']
  const first = fixture.run(...command)
  if (options.nodeKill) {
    const stopped = await eventually(
      async () => {
        const count = (await stoppedMirrors(rehearsal)).length
        ok(count > 0)
        return count
      },
      { intervalMs: 5 },
    )
    await fixture.node.kill()
    notes.figures['topics that were STOPPED when the Lockstep node was killed'] = stopped
    await Promise.all([first, fixture.node.start()])
    // What was accepted is finished by the node itself; asking again is for what had not been.
    const again = await fixture.run(...command)
    notes.expect(again.status === 0 || again.status === 3 || again.status === 1, again.stderr.slice(-1_000))
  } else {
    const { status, stderr } = await first
    notes.expect(status === 0, `failover ended with ${status}: ${stderr.slice(-2_000)}`)
  }
  const mirrors = rehearsal.names.length + JOB_TOPICS.length
  await eventually(async () => strictEqual((await stoppedMirrors(rehearsal)).length, mirrors))
}

const stoppedMirrors = async ({ fixture }: RunningRehearsal) =>
  (await mirrorsOf(fixture)).filter(({ mirror_status: status }) => status === 'STOPPED')

/** The mirror before anybody writes to it. */
interface Inspection {
  /** Where each mirror stopped: below is the source's. */
  readonly stops: ReadonlyMap<string, number>
  readonly bounds: ReadonlyMap<string, { readonly start: number; readonly end: number; readonly stable: number }>
  readonly committed: ReadonlyMap<string, Readonly<Record<string, number>>>
}

async function poll({ fixture, names, groups }: RunningRehearsal): Promise<Inspection> {
  const ids = [...allGroups({ groups }), ...groups.set].map(({ id }) => id)
  const [bounds, mirrors, offsets] = await Promise.all([
    boundsOf(fixture.mirror, names),
    mirrorsOf(fixture),
    Promise.all(ids.map(async id => [id, await committedBy(fixture.mirror, id)] as const)),
  ])
  const stops = mirrors.flatMap(({ mirror_topic_name: topic, stop_points: points }) =>
    points.map(({ partition, stop_offset: offset }) => [`${topic}-${partition}`, offset] as const),
  )
  return { stops: new Map(stops), bounds, committed: new Map(offsets) }
}

function checkGroups({ notes }: RunningRehearsal, { stops, bounds, committed }: Inspection, before: Deliveries): void {
  for (const [partition, { end, stable }] of bounds)
    notes.expect(end === stable, `${partition}: readers of committed records stop at ${stable} of ${end}`)
  let count = 0
  for (const [group, offsets] of committed)
    for (const [partition, position] of Object.entries(offsets)) {
      count++
      const stop = stops.get(partition) ?? 0
      // A failover moves a group from the stop offset past its markers.
      const offset = position === bounds.get(partition)?.end ? Math.min(position, stop) : position
      notes.expect(offset <= stop, `${group} ${partition}: offset ${offset} is above the data, which ends at ${stop}`)
      const place = before[group]?.[partition]
      const read = Math.max(place?.committed ?? 0, ...(place?.runs.map(([, last]) => last + 1) ?? []))
      // Behind a transaction a position is beyond its marker, which nobody is given.
      const exact = !/^(transactional|held)-/.test(partition)
      notes.expect(
        !place || !exact || offset <= read,
        `${group} ${partition}: offset ${offset}, but it had read only to ${read}`,
      )
    }
  notes.figures['group offsets at the mirror, none above the data'] = count
}

/** Kafka's own tool shows the markers of what was open, and that new producers have ids of their own. */
async function checkBarrier({ fixture, notes }: RunningRehearsal, { stops }: Inspection): Promise<void> {
  const topic = 'held-000'
  for (const partition of [0, 1]) {
    const stop = stops.get(`${topic}-${partition}`) ?? 0
    const batches = await dumpLog(fixture.mirror, topic, { partition })
    const old = batches.filter(batch => batch.lastOffset < stop)
    const added = batches.filter(batch => batch.baseOffset >= stop)
    const isOf = (type: string) => (batch: (typeof batches)[number]) =>
      new RegExp(`endTxnMarker: ${type}`).test(batch.lines[1] ?? '')
    const last = old.filter(batch => batchField(batch, 'isTransactional') === 'true').at(-1)
    const wasOpen = last !== undefined && batchField(last, 'isControl') === 'false'
    const [marker] = added
    if (wasOpen) notes.expect(marker !== undefined && isOf('ABORT')(marker), `${topic}-${partition}: no ABORT marker`)
    const id = (batch: (typeof batches)[number]) => Number(batchField(batch, 'producerId'))
    const highest = Math.max(-1, ...old.map(id))
    const reused = added.slice(wasOpen ? 1 : 0).filter(batch => id(batch) <= highest)
    notes.expect(reused.length === 0, `${topic}-${partition}: producer ids of the source are used again`)
  }
}
