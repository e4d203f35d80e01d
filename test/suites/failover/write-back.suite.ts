/**
 * A Java application commits receipts with a second transactional producer, also to a partition of its first producer.
 * After the source's death, the command that the failover prints must restore the receipts that fit into no cut.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool } from '../../support/child-process.ts'
import { committedIn, POLL } from '../../support/consistency/meter.ts'
import { SteppedBank } from '../../support/consistency/stepped-bank.ts'
import { eventually } from '../../support/eventually.ts'
import { FEW_THREADS, startDriver, startSource } from '../../support/exactly-once/site.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { Opened, settled } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { startKafka } from '../../support/scenarios/site.ts'
import { TransactionalProducer } from '../../support/scenarios/transactional-producer.ts'

const RECEIPTS = 'bank-receipts'
const numbered = (length: number, prefix = ''): string[] => Array.from({ length }, (_, index) => prefix + index)

test('the printed command restores the transactions of a second producer', { skip: skipWithout('java') }, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  const [source, { cluster, side }] = await settled([
    startSource(opened, seededRandom(1)),
    startDriver(opened).then(driver => startKafka(opened, driver, { brokerProperties: FEW_THREADS })),
  ])
  const node = await opened.add(startJoinedNode(cluster))
  const options = { topics: { receipts: {} }, link: { 'bootstrap.servers': source.bootstrap } }
  const bank = await SteppedBank.open('bank', source.side, { side, node }, options)
  await bank.catchUp()
  const { driver, bootstrap } = source.side
  const second = await TransactionalProducer.open(driver, { bootstrap, transactionalId: 'receipts' })
  let receipts = 0
  const beginReceipt = async (): Promise<void> => {
    await second.begin()
    await second.send(RECEIPTS, 0, [`receipt ${receipts}`])
  }
  // Each receipt begins below one reading, and ends behind the marker of a transfer that this reading lacks.
  const step = async (): Promise<void> => {
    await source.side.produce(bank.inputs, { records: [{ value: 'input' }, { value: 'input' }] })
    await bank.transfer(2)
    await second.send(bank.debits, 0, [`receipt ${receipts++}`])
    await second.commit()
    await beginReceipt()
  }
  let working = beginReceipt()
  source.skew.beforeResponse = () => {
    working = working.then(step)
    return working
  }
  await eventually(async () => ok((await committedIn(side, bank.credits)).length > 8), POLL)
  source.line.withheld.add(`${(await source.side.describe(bank.credits)).id}-0`)
  const beforeLag = receipts
  await eventually(async () => ok(receipts > beforeLag + 3), POLL)
  source.skew.beforeResponse = undefined
  await working
  await source.kill()

  const failover = await lockstep(node, [
    'mirror',
    'failover',
    ...bank.topics,
    '--link',
    'bank',
    '--force',
    '--require-cut',
  ])
  const printed = failover.stdout + failover.stderr
  equal(failover.status, 0, printed)
  match(printed, /ended at its consistent cut/)
  const [, command = '', named = ''] = /lockstep (tail produce .* --except (\S+) .*)/.exec(printed) ?? []
  ok(command, printed)
  const offsets = await side.call<Record<string, number[]>>('admin-groups', { op: 'offsets', group: 'bank' })
  const transfers = offsets[`${bank.inputs}-0`]?.[0] ?? 0
  const kept = (await committedIn(side, RECEIPTS)).length
  const expected = numbered(kept + named.split(',').length, 'receipt ')
  ok(expected.length >= transfers / 2 - 1, `${expected.length} receipts for ${transfers} transfers`)
  const words = command.replace('HOST:PORT', side.bootstrap).split(' ')
  for (const run of ['first run', 'second run']) {
    const { status, stdout, stderr } = await runTool(process.execPath, [
      join(repositoryRoot, 'src/bin/lockstep.ts'),
      ...words,
    ])
    equal(status, 0, `${run}: ${stdout}${stderr}`)
    await eventually(async () => {
      const shared = Map.groupBy(await committedIn(side, bank.debits), value => value.startsWith('receipt'))
      deepEqual([await committedIn(side, RECEIPTS), shared.get(true)], [expected, expected])
      deepEqual([await committedIn(side, bank.credits), shared.get(false)], [numbered(transfers), numbered(transfers)])
    }, POLL)
  }
})
