/** Progress output on a screen, and where standard error is not a terminal. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { fakeTerminal } from './fakes/fake-terminal.ts'
import { ProgressLines } from './progress-lines.ts'

test('a blocked wait that alternates between two states prints each of them once', () => {
  const terminal = fakeTerminal({})
  const lines = new ProgressLines(terminal)
  for (const text of ['waiting', 'blocked', 'waiting', 'blocked', 'waiting', 'STOPPED'])
    lines.show([{ name: 'orders', text }])
  equal(terminal.written.err, 'orders: waiting\norders: blocked\norders: STOPPED\n')
})

test('a last state that did not fit the screen is repeated in full', () => {
  const terminal = fakeTerminal({ columns: 40 })
  const lines = new ProgressLines(terminal)
  const text = 'STOPPED (nodes lead the topic for up to 300 s. Keep a node running)'
  lines.show([{ name: 'orders', text }])
  lines.finish()
  match(terminal.written.err.replace(/\s+/g, ' '), /orders: STOPPED .* Keep a node running\) $/)
})
