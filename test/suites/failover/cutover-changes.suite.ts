/**
 * The source keeps changing while a cutover waits. Every change is made once, and one outage. LOCKSTEP_SEED
 * selects their states and destinations.
 * A super user stands in for an identity that ACLs do not bind, as with Amazon MSK's IAM.
 */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { after, before, describe, type TestContext, test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { allowEveryone, denyWrites } from '../../../src/link/ports/write-block-acls.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { CHANGE_NAMES, nameOf, OUTAGES, runHistory, STATES } from '../../support/cutover/change-history.ts'
import { ChangingKafka, type Clusters, connect } from '../../support/cutover/changing-kafka.ts'
import { MODES, type Mode, startDestination, startSource } from '../../support/cutover/cutover-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { shortSession } from '../../support/kafka/cluster.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { pick } from '../../support/scenarios/chance.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'

const skip = skipWithout('java')
const seed = chosenSeed()
const random = seededRandom(seed)
const BLOCK = ['--block-writes', '--source-allows-everyone=true', '--max-lag=1m', '--force']
/** Nothing is killed here, and concurrent histories can starve a broker until it is fenced. */
const LONG_SESSION = { ...shortSession, 'broker.session.timeout.ms': '30000' }

const opened = new Opened()
const clusters = new Map<Mode, Clusters>()
let sites = 0

before(async () => {
  if (skip) return
  const starts = [
    startSource(opened, ['first'], 60),
    ...MODES.map(mode => startDestination(opened, mode, repositoryRoot, LONG_SESSION)),
  ] as const
  await Promise.allSettled(starts)
  const [source, ...destinations] = await Promise.all(starts)
  const root = await connect(opened, source.rootBootstrap, { isRoot: true })
  const application = await connect(opened, source.bootstrap)
  for (const [index, { node, bootstrap }] of destinations.entries())
    clusters.set(MODES[index] as Mode, {
      source,
      root,
      application,
      node,
      destination: await connect(opened, bootstrap),
    })
})
after(() => opened.close())

async function openSite(t: TestContext, mode: Mode) {
  const of = clusters.get(mode)
  ok(of)
  const site = new ChangingKafka(of, `site-${sites++}`)
  t.after(() => site.close())
  await site.start()
  const cutover = (...flags: string[]) => lockstep(of.node, ['cutover', `--link=${site.link.name}`, ...flags])
  return { site, cutover, node: of.node }
}

describe('the write block', { skip, concurrency: true }, () => {
  test('steady producers confirm a block, its loss is noticed, and --unblock lifts it', async t => {
    // A busy machine can make a producer pause, which rightly leaves the block unconfirmed.
    const confirmed = async () => {
      const opening = await openSite(t, 'standalone')
      // The site has just written to both topics, so each needs a steady producer.
      for (const topic of opening.site.topics) await opening.site.keepWriting('application', topic, 100)
      const { status, stdout, stderr } = await opening.cutover(...BLOCK)
      equal(status, 0, stdout + stderr)
      match(stdout.replaceAll(/\s+/g, ' '), /acks=0.*Writes stay blocked at the source/)
      return opening
    }
    const { site, cutover } = await eventually(confirmed, { timeoutMs: 60_000 })
    const result = await site.describe()
    t.diagnostic(`quiet period ${result.quiet_period_ms} ms, ${result.time_without_writers_ms} ms without writers`)
    ok(result.quiet_period_ms <= 3000)
    await site.deleteAcls([denyWrites(site.topics[1])])
    await eventually(async () => equal((await site.describe()).write_block, 'MISSING'), { timeoutMs: 30_000 })
    equal(await site.isWritable('source', site.topics[0]), false)
    const { status, stdout, stderr } = await cutover('--unblock', '--force')
    equal(status, 0, stdout + stderr)
    deepEqual([(await site.describe()).write_block, await site.isWritable('source', site.topics[0])], ['LIFTED', true])
  })

  test('a rare producer that the block does not bind causes a rollback, also beside steady ones', async t => {
    const { site, cutover } = await openSite(t, 'joined')
    await site.keepWriting('application', site.topics[0], 100)
    await site.keepWriting('root', site.topics[1], 4000)
    const { status, stdout, stderr } = await cutover(...BLOCK)
    equal(status, 1, stdout + stderr)
    match((await site.describe()).rollback_reason ?? '', /bypassed the write block/)
    equal(await site.isWritable('source', site.topics[0]), true)
  })

  for (const [command, mode] of [
    ['cutover', 'joined'],
    ['mirror promote --wait', 'standalone'],
  ] as const)
    test(`${command} blocks a producer by default if its topic has an ACL`, async t => {
      const { site, node } = await openSite(t, mode)
      const [topic] = site.topics
      await site.createAcls([allowEveryone(topic)])
      await eventually(async () => ok((await site.sourceAcls()).some(acl => acl.resourceName === topic)))
      await site.keepWriting('application', topic, 100)
      const args = [...command.split(' '), topic, `--link=${site.link.name}`, '--force']
      const { status, stdout, stderr } = await lockstep(node, args)
      equal(status, 0, stdout + stderr)
      const result = await eventually(async () => {
        const cutover = await site.describe()
        equal(cutover.state, 'COMPLETED')
        return cutover
      })
      deepEqual([result.blocked_topics, await site.isWritable('source', topic)], [[topic], false])
      deepEqual(result.topics[0]?.end_offsets, await site.sourceEnds(topic))
    })
})

for (const [title, changes, concurrency] of [
  ['changes', CHANGE_NAMES.filter(name => !OUTAGES.includes(name)), 9],
  ['an outage', [pick(OUTAGES, random)], 1],
] as const)
  describe(`${title} during a cutover (LOCKSTEP_SEED=${seed})`, { skip, concurrency }, () => {
    for (const change of changes) {
      const [mode, history] = [pick(MODES, random), { state: pick(STATES, random), changes: [change] }]
      test(`${mode}, ${nameOf(history)}`, async t => {
        const { site, node } = await openSite(t, mode)
        try {
          t.diagnostic(await runHistory(site, history))
        } catch (error) {
          const lines = node.output.split('\n').filter(line => new RegExp(`${site.link.name}\\b`).test(line))
          t.diagnostic(lines.slice(-20).join('\n'))
          throw error
        }
      })
    }
  })
