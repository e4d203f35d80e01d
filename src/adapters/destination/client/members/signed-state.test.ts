/** Only nodes change the link state, whatever other clients append, and whatever compaction then removes. */
import { deepEqual, equal, ok, throws } from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { test } from 'node:test'
import { chosenSeeds } from '../../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../../core/fakes/seeded-random.ts'
import type { StateRecord } from '../../../../link/ports/index.ts'
import type { ProposalSignatures } from '../../internal-topics/proposal-codec.ts'
import { decodeSigned, encodeSigned } from './assignment.ts'
import { SignedState, type UnsignedPolicy } from './signed-state.ts'
import { ROSTER_KEY, storeRecord } from './store-records.ts'

type Log = (readonly StateRecord[])[]

const hmac = (key: string, bytes: Buffer) => createHmac('sha256', key).update(bytes).digest()
const keysOf = (keys: readonly string[]): ProposalSignatures => ({
  sign: bytes => hmac(keys[0] ?? '', bytes),
  isGenuine: (bytes, signature) => keys.some(key => hmac(key, bytes).equals(signature)),
})
const record = (key: string, value?: string): StateRecord => ({
  key: Buffer.from(key),
  value: value === undefined ? null : Buffer.from(value),
})
const roster = storeRecord(ROSTER_KEY, Buffer.from('{}'))

/** A node that loads the log, and is a member from then on. A batch's offset is its index. */
function start(log: Log, keys = ['one'], unsignedPolicy: UnsignedPolicy = 'refuse') {
  const values: Record<string, string> = {}
  let position = 0
  let isMember = false
  const state = new SignedState({ signatures: keysOf(keys), unsignedPolicy, isMember: () => isMember }, records => {
    for (const { key, value } of records.filter(({ key }) => !key.equals(roster.key)))
      if (value) values[String(key)] = String(value)
      else delete values[String(key)]
  })
  const read = () => {
    for (; position < log.length; position++) state.take(log[position] ?? [], position)
    return values
  }
  read()
  state.endLoad()
  isMember = true
  const write = (records: readonly StateRecord[], { between = [] as Log } = {}) => {
    read()
    log.push(...between, state.sign(records, position))
    read()
  }
  return { state, read, write }
}

function compact(log: Log, belowOffset: number): void {
  const seen = new Set<string>()
  for (let offset = belowOffset - 1; offset >= 0; offset--) {
    const batch = log[offset] ?? []
    log[offset] = batch.filter(({ key }) => !seen.has(key.toString('latin1')))
    for (const { key } of batch) seen.add(key.toString('latin1'))
  }
}

test('foreign records, copied batches, compaction and new keys leave every node with what the nodes wrote', () => {
  for (const seed of chosenSeeds(200)) {
    const random = seededRandom(seed)
    const below = (bound: number) => Math.floor(random() * bound)
    const anyRecord = (value: string) => record(`k${below(5)}`, below(4) === 0 ? undefined : value)
    const log: Log = []
    const written: Log = []
    const expected: Record<string, string> = {}
    let keys = ['first']
    let node = start(log, keys)
    node.write([roster])
    for (let step = 0; step < 30; step++) {
      const choice = below(6)
      if (choice === 0) log.push([anyRecord('foreign')])
      else if (choice === 1) log.push(written[below(written.length)] ?? [])
      else if (choice === 2) {
        node.write([])
        compact(log, below(log.length + 1))
      } else if (choice === 3) {
        node.write([])
        start(log, [`key ${step}`, ...keys]).write([roster])
        keys = [`key ${step}`]
        node = start(log, keys)
      } else {
        const own = anyRecord(`step ${step}`)
        node.write([own], { between: below(2) === 0 ? [[anyRecord('foreign')]] : [] })
        written.push(log.at(-1) ?? [])
        if (own.value) expected[String(own.key)] = String(own.value)
        else delete expected[String(own.key)]
      }
      deepEqual([node.read(), start(log, keys).read()], [expected, expected], `seed ${seed}, step ${step}`)
    }
  }
})

test('the state of 0.3.0, and one whose key is lost, count as they are until the next signature', () => {
  const log: Log = [[roster, record('a', '1')]]
  const node = start(log)
  log.push([record('b', '2')])
  node.write([record('c', '3')])
  const successor = start(log, ['new'])
  successor.write([roster])
  log.push([record('a')])
  for (const values of [successor.read(), start(log, ['new']).read()]) deepEqual(values, { a: '1', b: '2', c: '3' })
})

test('stored state opens whole if a node of 0.3.0 has continued it after a signature that allowed that', () => {
  const log: Log = []
  const node = start(log)
  node.write([record('a', '1')])
  node.write([roster])
  const [stored, ...signed] = log.pop()?.toReversed() ?? []
  const signature = stored?.value && decodeSigned('state', stored.value, keysOf(['one']))
  ok(stored && signature)
  log.push([
    ...signed,
    { ...stored, value: encodeSigned('state', { ...signature, isEnforced: false }, keysOf(['one'])) },
  ])
  log.push([roster, record('a', '2')])
  deepEqual(start(log).read(), { a: '2' })
  compact(log, log.length)
  deepEqual(start(log).read(), { a: '2' })
})

test("what may be a node's work is undone only if the operator says so", () => {
  const log: Log = []
  start(log).write([record('a', '1')])
  const [rolledBack, withOtherKey] = [[...log, [roster], [record('a', '2')]], [...log]]
  start(withOtherKey, ['two']).write([record('a', '2')])
  for (const tail of [rolledBack, withOtherKey]) {
    throws(() => start(tail).write([roster]), /lockstep.client.unsigned.state.policy/)
    for (const [policy, a] of [
      ['accept', '2'],
      ['discard', '1'],
    ] as const) {
      const copy = [...tail]
      start(copy, ['one'], policy).write([roster])
      deepEqual(start(copy).read(), { a })
    }
  }
})

test('a flood of foreign keys is repaired in batches of bounded size', () => {
  const log: Log = []
  const node = start(log)
  node.write([record('a', '1')])
  for (let index = 0; index < 20; index++) log.push([record(String(index).padEnd(100_000, '.'), 'foreign')])
  log.push([record('a'), record('k'.repeat(8_000_000), 'foreign')])
  node.write([])
  equal(node.state.foreignKeys, 15)
  while (node.state.foreignKeys > 0) node.write([])
  compact(log, log.length)
  deepEqual(start(log).read(), { a: '1' })
})
