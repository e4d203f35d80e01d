/** A failback exports and deletes the new records of the cluster that it chooses, so it must never choose the primary. */
import { deepEqual, equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { isComplete, previewOf, returnedOf } from './failback.ts'

/** By topic: the status, or the time of a stop. A negative time stands for a topic that was deleted since. */
function halfOf(name: string, topics: Record<string, string | number>) {
  const mirrors = Object.entries(topics).map(([topic, state]) => ({
    mirror_topic_name: topic,
    mirror_status: typeof state === 'number' ? 'STOPPED' : state,
    // A cancelled restore enters STOPPED again.
    state_time_ms: name === 'east' ? 99 : 0,
    stop_points: typeof state === 'number' ? [{ stop_time_ms: Math.abs(state) }] : [],
    is_topic_deleted: typeof state === 'number' && state < 0,
  }))
  const link = { mirror_status_counts: mirrors.map(({ mirror_status }) => ({ mirror_status, count: 1 })) }
  const side = { endpoint: { name, flags: {} }, clusterId: `${name}-id`, link }
  return { side, mirrors: new Map(mirrors.map(mirror => [mirror.mirror_topic_name, mirror])) }
}

function chosen(east: Record<string, string | number>, west: Record<string, string | number>, named?: string) {
  const halves = [halfOf('east', east), halfOf('west', west)]
  const pair = { name: 'twin', sides: halves.map(({ side }) => side), silent: [] }
  return returnedOf(pair as never, halves as never, named).side.endpoint.name
}

test('the cluster that has taken over last stays the primary, also after a cancelled restore', () => {
  equal(chosen({}, { a: 5 }), 'east')
  equal(chosen({ a: 7 }, { a: 5 }), 'west')
  equal(chosen({ a: 1, b: 'ACTIVE' }, { a: 5, b: 5 }), 'east')
})

test('a topic that the primary has deleted makes neither cluster the primary', () => {
  equal(chosen({ a: 3, b: 3 }, { a: 5, b: -5 }), 'east')
  equal(chosen({ a: 3, b: -1 }, { a: 5 }), 'east')
})

test('a repeated command chooses the same cluster', () => {
  equal(chosen({ a: 'PENDING_SETUP_FOR_RESTORE' }, { a: 5 }), 'east')
  equal(chosen({ a: 'ACTIVE' }, { a: 5 }), 'east')
})

test('the operator chooses if each cluster is the primary of a topic', () => {
  throws(() => chosen({ a: 5 }, { b: 5 }), /--standby east or --standby west/)
  throws(() => chosen({ a: 7, b: 'ACTIVE' }, { a: 5, b: 5 }), /--standby/)
  equal(chosen({}, { a: 5 }, 'west-id'), 'west')
})

const stillMirrored = { mirror_topic_name: 'a', error_code: 400, error_name: 'STILL_MIRRORED' }
const accepted = { mirror_topic_name: 'a', error_code: null, error_message: null }

function previewed(west: Record<string, string | number>, first: object) {
  const responses = [[first], [accepted]]
  return previewOf(
    halfOf('east', {}).side as never,
    halfOf('west', west) as never,
    async () => responses.shift() as never,
  )
}

test('a failback just after a failover waits until the stop is published', async () => {
  deepEqual(await previewed({ a: 5 }, stillMirrored), [accepted])
})

test('any other refusal is final', async () => {
  deepEqual(await previewed({ a: 'ACTIVE' }, stillMirrored), [stillMirrored])
  const other = { ...stillMirrored, error_name: 'MIRROR_CANNOT_RESTORE' }
  deepEqual(await previewed({ a: 5 }, other), [other])
})

test('a failback is incomplete while the new standby is denied its group offsets', () => {
  const completeWith = (code: string) => {
    const { side } = halfOf('east', { a: 'ACTIVE' })
    const link = { ...side.link, tasks: [{ task_name: 'ConsumerOffsetSync', errors: [{ error_code: code }] }] }
    return isComplete({ causes: [{ code: 'TASK_FAILING', protection: 'AT_RISK' }] } as never, [{ link }] as never)
  }
  deepEqual([completeWith('AUTHORIZATION_ERROR'), completeWith('INTERNAL_ERROR')], [false, true])
})
