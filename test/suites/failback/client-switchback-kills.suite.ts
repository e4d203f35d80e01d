/**
 * The node of each client-mode cluster is killed after every durable step of a reverse, a restore and a recopy, and is
 * started again. The tests run in order.
 */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, type TestContext, test } from 'node:test'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { MirrorData } from '../../support/scenarios/mirror-link.ts'
import { disasterAndFailback } from '../../support/switchback/disaster.ts'
import { LINK, type Region, type RegionShape } from '../../support/switchback/region.ts'
import { type RegionPair, startRegionPair } from '../../support/switchback/region-pair.ts'
import { cutOver, Switchback } from '../../support/switchback/switchback.ts'

const HOOK = new URL('../../support/switchback/step-hook.ts', import.meta.url)
/** After each kill, a node waits for the session and the late requests of its predecessor. */
const LONG_WAIT = { timeoutMs: 600_000, intervalMs: 500 }

let folder: string
let pair: RegionPair
let switchback: Switchback
const diagnosed = diagnosing(() => pair)

const shapeOf = (name: string): RegionShape => ({
  nodeProperties: { 'lockstep.client.session.timeout.ms': '3000', 'destination.request.timeout.ms': '5000' },
  nodeEnv: { NODE_OPTIONS: `--import=${HOOK}`, LOCKSTEP_STEPS_FILE: join(folder, name) },
})

describe('a node is killed at every step', { skip: skipWithout('java') }, () => {
  before(
    diagnosed(async () => {
      folder = await mkdtemp(join(tmpdir(), 'lockstep-steps-'))
      pair = await startRegionPair({ east: shapeOf('east'), west: shapeOf('west') })
      switchback = await Switchback.open(pair, 'shop')
    }),
  )
  after(async () => {
    await pair?.close()
    if (folder) await rm(folder, { recursive: true, force: true })
  })

  test('of a reverse', t =>
    diagnosed(async () => {
      const { shop, primary, standby } = switchback
      const reverse = async (): Promise<void> => {
        if ((await topicsIn(standby, 'ACTIVE')).length > 0)
          await standby.attempt(`mirror reverse-and-start ${shop.topics.join(' ')} --together --force`)
        deepStrictEqual(await topicsIn(primary, 'ACTIVE'), shop.topics)
      }
      await switchback.switchOver('reverse-and-start', async () => {
        const [ofSource, ofMirror] = await withKills(t, [primary, standby], reverse)
        assertIncludes(
          ofSource,
          'PENDING_MIRROR, leaving',
          'ACLs created',
          'PENDING_MIRROR, refused, closed',
          'adopted',
        )
        assertIncludes(ofMirror, 'PENDING_SYNCHRONIZE', 'finished', 'ACLs of User:app deleted', 'STOPPED')
      })
      await switchback.assertComplete()
    })())

  test('of a restore after a cutover', t =>
    diagnosed(async () => {
      const { shop, primary, standby } = switchback
      await switchback.switchOver('cutover', async () => {
        await cutOver(standby, primary, shop.topics)
        await shop.stop()
        const [steps] = await withKills(t, [primary], () => restore(primary, '--force'))
        assertIncludes(steps, 'PENDING_SETUP_FOR_RESTORE', 'PENDING_RESTORE', 'adopted', 'ACLs of User:* deleted')
      })
      await switchback.assertComplete()
    })())

  test('of a recopy', t =>
    diagnosed(() => {
      const { primary } = switchback
      const recopy = async (flags: string): Promise<void> => {
        const [steps] = await withKills(t, [primary], () => restore(primary, `${flags} --force`))
        assertIncludes(steps, 'PENDING_SETUP_FOR_RESTORE', 'replacement recorded', 'topic deleted', 'topic created')
      }
      return disasterAndFailback(switchback, { kills: false, restore: recopy })
    })())
})

/** The shop's topics that have this status. A topic without a mirror counts as STOPPED. */
async function topicsIn({ node }: Region, status: string): Promise<string[]> {
  const { data } = (await node.rest.call('GET', `/links/${LINK}/mirrors`)) as { data: MirrorData[] }
  const statuses = new Map(data.map(mirror => [mirror.mirror_topic_name, mirror.mirror_status]))
  return switchback.shop.topics.filter(topic => (statuses.get(topic) ?? 'STOPPED') === status)
}

/** Repeats the command for the topics whose restore a kill has prevented or cancelled. */
async function restore(region: Region, flags: string): Promise<void> {
  // A topic that is fenced for its export waits for the command, also after a restart.
  const fenced = flags.includes('--recopy') ? await topicsIn(region, 'PENDING_SETUP_FOR_RESTORE') : []
  const left = [...new Set([...fenced, ...(await topicsIn(region, 'STOPPED'))])]
  const result = left.length > 0 && (await region.attempt(`mirror truncate-and-restore ${left.join(' ')} ${flags}`))
  deepStrictEqual(await topicsIn(region, 'ACTIVE'), switchback.shop.topics, result ? result.output : undefined)
}

/** Repeats `attempt` until it succeeds, and restarts the killed nodes. Resolves to the steps of each region. */
async function withKills(
  t: TestContext,
  regions: readonly Region[],
  attempt: () => Promise<void>,
): Promise<string[][]> {
  const files = regions.map(({ name }) => join(folder, name))
  await Promise.all(files.map(file => writeFile(file, '')))
  let isKilling = true
  const restart = ({ node }: Region) =>
    eventually(
      async () => {
        if (node.pid === undefined) await node.start()
        ok(!isKilling && node.pid !== undefined)
      },
      { ...LONG_WAIT, timeoutMs: 2 * LONG_WAIT.timeoutMs, intervalMs: 100 },
    )
  const restarts = Promise.all(regions.map(restart))
  try {
    await eventually(attempt, LONG_WAIT)
    const steps = await Promise.all(files.map(async file => (await readFile(file, 'utf8')).trim().split('\n')))
    for (const [index, { name }] of regions.entries()) t.diagnostic(`${name}: ${steps[index]?.join(' | ')}`)
    return steps
  } finally {
    await Promise.all(files.map(file => rm(file)))
    isKilling = false
    await restarts
  }
}

function assertIncludes(steps: readonly string[] | undefined, ...wanted: readonly string[]): void {
  deepStrictEqual(
    wanted.filter(step => !steps?.includes(step)),
    [],
    `the node was killed only at: ${steps?.join(' | ')}`,
  )
}
