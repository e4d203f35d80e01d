/** Nodes of client mode and two brokers in memory: one way, back and forth, and under a careless operator. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { simulateClient } from '../../support/simulation/client/simulate-client.ts'
import { testHistories } from '../../support/simulation/histories.ts'

testHistories('applications see an exact mirror or a failure with a cause, and every action ends', 'client', {
  kept: [
    1008, 3031, 3337, 10412, 100000039, 100000043, 100000062, 100001094, 100001263, 100002069, 100002077, 100002763,
    100002944, 400001192, 400001657, 400002098, 400002367, 400004051, 400005011, 47000068, 47000562, 471837527,
    737678532, 236801413, 625016169, 1, 2, 7, 18, 23, 43,
  ],
  exercises: [
    'records',
    'markers',
    'caught-up mirrors',
    'exact mirrors',
    'promotes',
    'failovers',
    'refused application writes',
    'accepted application writes',
    'HEALTHY reports',
    'SYNCED reports',
    'lost requests and responses',
    'delayed requests and responses',
    'faults with a write in flight',
    'kills',
    'stops',
    'freezes',
    'leader changes',
    'broker restarts',
    'expired producers',
    'denied permissions',
    'commits of deposed coordinators',
    'overtaken writes',
    'markers of failovers',
    'batches behind foreign writes',
  ],
})

test('a seed gives the same history every time', async () => {
  deepEqual(await simulateClient(14), await simulateClient(14))
})

testHistories('two sites switch back and forth, and lose no record that is not exported', 'failback', {
  kept: [1, 3, 7, 770_005, 496_183_087, 628_348_760, 820_002_001],
  exercises: [
    'records',
    'promote',
    'failover',
    'reverse-and-start-mirror',
    'reverse-and-pause-mirror',
    'replaced topics',
    'exported stranded records',
    'exported history records',
    'refused exports',
    'fenced transactions',
    'markers behind a fence',
    'interruptions',
    'HEALTHY reports',
  ],
})

testHistories(
  'a careless operator loses no record, no group skips one, and access follows the administrators',
  'careless',
  {
    kept: [
      1, 3, 4, 7, 8, 10, 13, 16, 26, 36, 404351622, 404351632, 446978665, 601753398, 615144640, 804404491, 933410495,
      977437328, 789874405, 800012586, 146527055, 139758710, 321463608, 12, 47, 49, 80, 30464, 911133135, 8952044,
    ],
    exercises: [
      'moves',
      'remedies',
      'offers to accept a loss',
      'records that only an export has',
      'expired records',
      'lostSites',
      'emptyCoordinators',
      'hiddenResources',
      'lost disks',
      'revocations',
      'DENY entries',
      'green switches',
      'green drills',
      'retired topics',
      'failovers from an empty primary',
    ],
  },
)
