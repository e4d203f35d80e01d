/** `npm run explore`: looks for faults with new seeds, which no other test command draws. */
import { randomInt } from 'node:crypto'
import { EXPLORATIONS, explore } from '../test/support/runner/exploration.ts'
import { prepareForJobs } from '../test/support/runner/job.ts'
import { exitWithUsage, integerOrUsage, parsedOrUsage } from '../test/support/usage.ts'

const usage = `usage: npm run explore -- [NAME...] [options]
  --minutes N      start new histories for this long (default 10)
  --concurrency N  the number of histories at a time (default 2)
Each NAME runs at least once, and a history that has begun runs to its end.
The default is all of them:
  ${EXPLORATIONS.map(({ name }) => name).join('\n  ')}`

const { positionals: names, ...options } = parsedOrUsage(
  usage,
  { minutes: { type: 'string', default: '10' }, concurrency: { type: 'string', default: '2' } },
  { allowPositionals: true },
)
const durationMs = integerOrUsage(usage, '--minutes', options.minutes) * 60_000
const concurrency = integerOrUsage(usage, '--concurrency', options.concurrency)
for (const given of names)
  if (EXPLORATIONS.every(({ name }) => name !== given)) exitWithUsage(usage, `"${given}" is not one of the names`)
const chosen = EXPLORATIONS.filter(({ name }) => names.length === 0 || names.includes(name))
for (const { name, missing } of chosen) {
  const tools = missing?.()
  if (tools) exitWithUsage(usage, `${name} is one of ${tools}. Install them, or name the others.`)
}

prepareForJobs()
const { passed, replays } = await explore(chosen, {
  durationMs,
  concurrency,
  nowMs: () => performance.now(),
  newSeed: () => randomInt(2 ** 30),
  print: console.log,
})
if (replays.length > 0) console.log(`\nReplay the failures with:\n${replays.join('\n')}`)
console.log(`${passed} passed, ${replays.length} failed`)
process.exitCode = replays.length > 0 ? 1 : 0
