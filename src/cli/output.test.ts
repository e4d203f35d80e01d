/** Errors and reports on a screen of 80 columns, and in a pipe. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { CommandContext } from './context.ts'
import { fakeTerminal } from './fakes/fake-terminal.ts'
import { printError, printReport } from './output.ts'

test('an error is wrapped only on a screen, and never inside a command', () => {
  const cause = 'Error: the source keeps the write block of an earlier cutover. Lift it with'
  const command = 'lockstep cutover orders --link west --unblock'
  for (const columns of [80, undefined]) {
    const terminal = fakeTerminal({ columns })
    printError(terminal, `${cause} ${command}\n`)
    equal(terminal.written.err, `${cause}${columns ? '\n' : ' '}${command}\n`)
  }
})

test('a report does not break a long value', () => {
  const terminal = fakeTerminal({ columns: 80 })
  const line = `"acl.filters"="${'{"name":"orders"},'.repeat(6)}"`
  printReport({ terminal, format: 'human' } as Partial<CommandContext> as CommandContext, { lines: [line], data: {} })
  equal(terminal.written.out, `${line}\n`)
})
