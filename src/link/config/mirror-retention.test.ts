/** The retention of a mirror for each combination of synced, set and inherited limits. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { mirrorRetention } from './mirror-retention.ts'

const [MS, BYTES] = ['retention.ms', 'retention.bytes']
const DEFAULTS: Record<string, string> = { [MS]: '7', [BYTES]: '-1', 'cleanup.policy': 'delete' }

const cases: [synced: string[], own: Record<string, string>, more: object, expected: string][] = [
  [[MS, BYTES], { [MS]: '1' }, {}, 'SOURCE -1 -1 true'],
  [[BYTES], {}, {}, 'SOURCE -1 -1 true'],
  [[BYTES], { [MS]: '365', [BYTES]: '9' }, {}, 'MIRROR 365 9 true'],
  [[BYTES], { [MS]: '365' }, { copied: new Map([[MS, '365']]) }, 'SOURCE -1 -1 true'],
  [[BYTES], { [MS]: '365', 'cleanup.policy': 'compact' }, {}, 'SOURCE -1 -1 true'],
  [[MS], { [BYTES]: '9' }, { keys: [MS] }, 'SOURCE -1 -1 true'],
  [[], {}, {}, 'DEFAULT 7 -1 true'],
  [[], {}, { knowsDefaults: false }, 'DEFAULT -1 -1 true'],
  [[], { [MS]: '3' }, { knowsDefaults: false, copied: new Map([[MS, '3']]) }, 'DEFAULT 3 -1 true'],
  [[], { [MS]: '1' }, { copied: new Map([[MS, '3']]) }, 'MIRROR 1 -1 false'],
  [[], { [BYTES]: '9' }, {}, 'MIRROR -1 9 false'],
  [[], { [MS]: '1', 'cleanup.policy': 'compact' }, {}, 'MIRROR -1 -1 true'],
  [[BYTES], {}, { configOf: () => undefined }, 'UNKNOWN -1 -1 true'],
]

test('only a limit that the operator has set deletes what the source has', () => {
  for (const [index, [synced, own, more, expected]] of cases.entries()) {
    const { origin, retentionMs, retentionBytes, keepsSourceRecords } = mirrorRetention({
      synced: new Set(synced),
      configOf: key => ({ value: own[key] ?? DEFAULTS[key] ?? null, overridden: key in own }),
      copied: undefined,
      keys: [MS, BYTES],
      knowsDefaults: true,
      ...more,
    })
    equal(`${origin} ${retentionMs} ${retentionBytes} ${keepsSourceRecords}`, expected, `case ${index}`)
  }
})
