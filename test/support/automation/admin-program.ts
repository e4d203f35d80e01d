/** A user's program. The automation suite copies it to another project, where it imports `lockstep` instead. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import {
  AdminClient,
  CutoverFailed,
  type MirrorData,
  type MirrorStatus,
  MirrorWaitFailed,
  RestFailure,
} from '../../../src/admin/index.ts'

const [url = '', bootstrap = '', link = '', topic = ''] = process.argv.slice(2)
const admin = new AdminClient({ url })

await rejects(admin.describeLink(link), error => error instanceof RestFailure && error.errorCode === 40403)
await admin.createLink(link, { configs: { 'bootstrap.servers': bootstrap } })
const { warnings } = await admin.createMirror(link, topic)
deepEqual(
  warnings.filter(warning => warning.includes('loop')),
  [],
)

const onOpen = (): void => void admin.alterMirrors(link, 'pause', { pattern: '.*' })
for await (const event of admin.events({ link, types: ['state'], onOpen }))
  if (event.type === 'state' && event.mirror_status === 'PAUSED') break
await rejects(admin.waitForMirrors(link, 'resume', [topic], { timeoutMs: 1 }), MirrorWaitFailed)
// @ts-expect-error: only a failover has this option.
await admin.alterMirrors(link, 'resume', [topic], { keepRetention: true })

while (!(await admin.checkCutover(link)).ready) await setTimeout(200)
while ((await admin.describeMirror(link, topic)).max_lag !== 0) await setTimeout(200)
const verification = await admin.waitForVerification(await admin.startVerification(link, [topic], { fromOffset: 1 }))
deepEqual([verification.outcome, verification.topics[0]?.partitions[0]?.from_offset], ['EQUAL', 1])
equal((await admin.listVerifications(link))[0]?.verification_id, verification.verification_id)
// @ts-expect-error: states are literal types.
equal(verification.outcome === 'SAME', false)
deepEqual(await admin.listGroups(link), [])
await rejects(admin.adoptGroup(link, 'no/such group'), RestFailure)

const aborted = await admin.startCutover(link, { topics: [topic], quietPeriodMs: 60_000, timeoutMs: 120_000 })
await admin.abortCutover(link)
await rejects(admin.waitForCutover(aborted), CutoverFailed)

const [row] = await admin.alterMirrors(link, 'promote', [topic], { together: true })
equal(row?.error_message, null)
const stopped: MirrorData[] = await admin.waitForMirrors(link, 'promote', [topic])
// @ts-expect-error: results are typed.
equal(stopped[0]?.status, undefined)
deepEqual(
  stopped[0]?.stop_points.map(point => point.stop_offset),
  [3],
)
// Programs written for earlier releases treat a status as any string.
const status: MirrorData['mirror_status'] = String('STOPPED' satisfies MirrorStatus)
equal((await admin.listMirrors(link, { status })).length, 1)

const [refused] = await admin.alterMirrors(link, 'pause', ['absent'])
equal(refused?.error_name, 'MIRROR_NOT_FOUND')

await admin.createMirror(link, `${topic}-cutover`)
while (!(await admin.checkCutover(link)).ready) await setTimeout(200)
const cutover = await admin.waitForCutover(await admin.startCutover(link, { quietPeriodMs: 200 }))
deepEqual(cutover.topics, [{ mirror_topic_name: `${topic}-cutover`, end_offsets: [3] }])
deepEqual(await admin.listCutoverGroups(link), [])
await admin.deleteLink(link)
process.stdout.write('promoted')
