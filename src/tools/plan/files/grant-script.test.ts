/** What happens when `grants.sh` plans again. */
import { deepStrictEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { Grant } from '../../../core/grant-options.ts'
import type { PlanDraft } from '../plan.ts'
import { keepingEdits } from './edited-files.ts'
import { grantScript, ineffectiveGrants } from './grant-script.ts'

const read = (name: string, more: Partial<Grant> = {}): Grant => ({
  resource: 'TOPIC',
  name,
  patternType: 'LITERAL',
  operations: ['READ'],
  ...more,
})

const planWith = (source: readonly Grant[], script?: string): PlanDraft =>
  ({
    request: { again: 'lockstep plan --force', granted: script && { script } },
    source: { access: { bootstrapServers: 'old:9092' } },
    choice: { mode: 'client' },
    grants: { source, destination: [] },
  }) as unknown as PlanDraft

test('the script passes on the mode, and a principal that the operator had to name', () => {
  match(grantScript(planWith([read('a')])), /^exec .* --source-principal "\$SOURCE_PRINCIPAL" --granted-for client$/m)
})

test('only a grant that the script has made can have had no effect', () => {
  const script = grantScript(planWith([read('orders'), read('a b'), read('shop', { patternType: 'PREFIXED' })]))
  const made = [read('a b'), read('shop', { patternType: 'PREFIXED' })]
  const others = [
    read('order'),
    read('shop'),
    read('orders', { resource: 'GROUP' }),
    read('orders', { operations: ['ALTER'] }),
  ]
  deepStrictEqual(ineffectiveGrants(planWith([...made, ...others], script), 'source'), made)
  deepStrictEqual(ineffectiveGrants(planWith(made), 'source'), [])
})

test("an edited file stays, and the plan's version goes beside it only if that has changed", () => {
  const first = keepingEdits(new Map(Object.entries({ same: '1', changed: '1', gone: '1', untouched: '1' })), new Map())
  let earlier = new Map([...first.files, ['same', 'mine'], ['changed', 'mine'], ['gone', 'mine']])
  for (let round = 0; round < 2; round++) {
    const { files, kept } = keepingEdits(new Map(Object.entries({ same: '1', changed: '2', untouched: '2' })), earlier)
    deepStrictEqual(kept, ['same', 'changed', 'gone'])
    deepStrictEqual([...files.keys()], ['changed.new', 'untouched', '.checksums'])
    earlier = new Map([...earlier, ...files])
  }
})
