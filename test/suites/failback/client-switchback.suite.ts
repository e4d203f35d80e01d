/**
 * Two secured Kafka clusters in client mode switch back and forth under an exactly-once Java application, and fail back
 * after a disaster. The tests run in order. LOCKSTEP_REGIONS selects other clusters than one broker with one node each.
 * With LOCKSTEP_WITHOUT_FAULTS, the old primary of the disaster keeps running, which saves its restart.
 */
import { after, before, describe, test } from 'node:test'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { SERVICES } from '../../support/managed/services.ts'
import { skipWithout } from '../../support/requirements.ts'
import { disasterAndFailback } from '../../support/switchback/disaster.ts'
import { type RegionPair, type RegionPairOptions, startRegionPair } from '../../support/switchback/region-pair.ts'
import { Switchback, type SwitchKind } from '../../support/switchback/switchback.ts'
import {
  blockWithoutTopic,
  foreignWriteAfterReverse,
  hangingTransaction,
  operatorsDeny,
  transactionWithoutRecords,
} from '../../support/switchback/takeover-hazards.ts'

const OPEN = { service: SERVICES['MSK Provisioned'] }
const REGIONS: Readonly<Record<string, RegionPairOptions>> = {
  open: { east: OPEN, west: OPEN },
  large: { east: { isLarge: true } },
}

const SWITCHES: readonly SwitchKind[] = [
  'reverse-and-start',
  'cutover',
  'cutover',
  'reverse-and-pause',
  'reverse-and-start',
]

let pair: RegionPair
let switchback: Switchback
const diagnosed = diagnosing(() => pair)

describe('client mode on both sides', { skip: skipWithout('java') }, () => {
  before(
    diagnosed(async () => {
      pair = await startRegionPair(REGIONS[process.env['LOCKSTEP_REGIONS'] ?? ''])
      switchback = await Switchback.open(pair, 'shop')
    }),
  )
  after(() => pair?.close())

  for (const [index, kind] of SWITCHES.entries())
    test(
      `switch ${index + 1}, by ${kind}, copies nothing, and the group, the configs and the ACLs follow`,
      diagnosed(() => switchback.switchOver(kind)),
    )

  test(
    'after the switches, no record is lost or repeated, and verify finds both clusters equal [failback: client]',
    diagnosed(() => switchback.assertComplete()),
  )

  describe('the takeover of a topic', { concurrency: true }, () => {
    test(
      'waits for a transaction that has added a partition and has not written to it',
      diagnosed(() => transactionWithoutRecords(pair)),
    )
    test(
      'exports a hanging transaction, and copies its topic again',
      diagnosed(() => hangingTransaction(pair)),
    )
    test(
      "keeps an operator's DENY only if the new primary has it too",
      diagnosed(() => operatorsDeny(pair)),
    )
    test(
      'leaves a mirror that a foreign write fails, and a recopy exports that record',
      diagnosed(() => foreignWriteAfterReverse(pair)),
    )
    test(
      "replaces a cutover's write block that has outlived its topic",
      diagnosed(() => blockWithoutTopic(pair)),
    )
  })

  test(
    'after a disaster, only the diverged topics are copied again, and their stranded records are produced once [failback: client]',
    diagnosed(() => disasterAndFailback(switchback, { kills: !process.env['LOCKSTEP_WITHOUT_FAULTS'] })),
  )
})
