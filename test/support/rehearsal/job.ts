/** A job that turns orders into invoices during the disaster rehearsal, to show what a failover lets it compute again. */
import { ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import { eventually } from '../eventually.ts'
import { Opened } from '../opened.ts'
import { valuesOf } from '../recovery/applications.ts'
import { awaitRecoveryPoint } from '../recovery/await-point.ts'
import { startCopyJob } from '../recovery/copy-job.ts'
import { LINK } from './rehearsal-fixture.ts'
import { committedBy, must, type RunningRehearsal } from './running-rehearsal.ts'

const JOB = { group: 'job', from: 'job-orders', to: 'job-invoices' }
export const JOB_TOPICS = [JOB.from, JOB.to]

/** Resolves when the link's recovery point covers a commit of the job. The caller closes the result. */
export async function startJob({ fixture }: RunningRehearsal): Promise<Opened> {
  const { source, mirror, node } = fixture
  const opened = new Opened()
  try {
    for (const topic of JOB_TOPICS) await source.createTopic(topic)
    await opened.all([startCopyJob(source.bootstrap, JOB), startOrders(source.bootstrap)] as const)
    await eventually(async () => {
      await node.rest.call('POST', `/links/${LINK}/tasks/AutoCreateMirror:run`)
      await mirror.describe(JOB.to)
      ok((await committedBy(mirror, JOB.group))[`${JOB.from}-0`])
    })
    await awaitRecoveryPoint(node.rest, LINK)
    return opened
  } catch (error) {
    await opened.close()
    throw error
  }
}

/** Pauses the mirror of the invoices, and resolves when a commit beyond its end has been synced. */
export async function withholdOutput({ fixture }: RunningRehearsal): Promise<void> {
  await must(fixture, 'mirror', 'pause', JOB.to, '--link', LINK)
  const [invoices] = (await fixture.mirror.describe(JOB.to)).partitions
  await eventually(async () => {
    const committed = (await committedBy(fixture.mirror, JOB.group))[`${JOB.from}-0`] ?? 0
    ok(committed > (invoices?.highWatermark ?? 0) + 100)
  })
}

async function startOrders(bootstrap: string) {
  const producer = retryingKafkaJs(bootstrap, { retry: { retries: 5 } }).producer({ createPartitioner: () => () => 0 })
  await producer.connect()
  let isClosed = false
  const write = async () => {
    for (let serial = 0; !isClosed; serial++) {
      // The source dies under this load.
      await producer.send({ topic: JOB.from, messages: [{ value: `order-${serial}` }] }).catch(() => {})
      await delay(10)
    }
  }
  const written = write()
  const close = async () => {
    isClosed = true
    await written
    await producer.disconnect()
  }
  return { close }
}

/** Runs the job at the mirror until it has worked off its input, and returns its results for the report. */
export async function recomputeAtMirror({ fixture: { mirror }, notes }: RunningRehearsal) {
  const [orders, mirrored] = await Promise.all([valuesOf(mirror, JOB.from), valuesOf(mirror, JOB.to)])
  await mirror.produce(JOB.from, { records: [{ value: 'last' }] })
  const job = await startCopyJob(mirror.bootstrap, JOB)
  const invoices = await eventually(async () => {
    const all = await valuesOf(mirror, JOB.to)
    ok(all.includes('last'))
    return all
  }).finally(job.close)
  const [before, after] = [new Set(mirrored), new Set(invoices)]
  const missing = orders.filter(order => !after.has(order)).length
  notes.expect(missing === 0, `${missing} mirrored orders have no invoice`)
  const recomputed = orders.filter(order => !before.has(order) && after.has(order)).length
  notes.expect(recomputed > 0, 'no invoice was recomputed')
  return {
    'job: mirrored orders': orders.length,
    'job: invoices that were lost and recomputed': recomputed,
    'job: invoices that were repeated': invoices.slice(mirrored.length).filter(order => before.has(order)).length,
    'job: mirrored orders without an invoice': missing,
  }
}
