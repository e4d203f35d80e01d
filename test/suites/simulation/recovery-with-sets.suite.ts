/** Every scenario of the recovery points again, with a complete set and with one that lacks the job's output. */
import { ok } from 'node:assert/strict'
import { test } from 'node:test'
import { outcomesOf, recoveryScenarios } from '../../support/recovery/scenarios-with-sets.ts'

const seen = { atCut: 0, fallbacks: 0, losses: 0 }

for (const [name, scenario] of await recoveryScenarios())
  test(`a set is no worse: ${name}`, async t => {
    const without = await outcomesOf(t, scenario, undefined)
    seen.losses += without.filter(({ skipped }) => skipped > 0).length
    for (const topics of [['orders', 'invoices'], ['orders']])
      for (const [index, outcome] of (await outcomesOf(t, scenario, topics)).entries()) {
        // A sweep has more side effects with a set.
        const control = without[index] ?? { skipped: 0, isWarned: false }
        const about = JSON.stringify({ topics, index, outcome, control })
        ok(outcome.skipped <= control.skipped, about)
        ok(outcome.skipped === 0 || outcome.isWarned || !control.isWarned, about)
        seen[outcome.isConsistent ? 'atCut' : 'fallbacks']++
      }
  })

test('the scenarios end at cuts, fall back and lose output', t => {
  t.diagnostic(JSON.stringify(seen))
  ok(Object.values(seen).every(count => count >= 10))
})
