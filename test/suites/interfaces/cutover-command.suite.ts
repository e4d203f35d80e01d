/**
 * `lockstep cutover` behind its launcher, between two standalone nodes: signals, and what reports a running cutover.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import type { CutoverData } from '../../../src/rest/schemas/cutover.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { OPEN_AUTHORIZER, startUiFixture, type UiFixture } from '../../support/ui/ui-fixture.ts'

const BINARY = join(repositoryRoot, 'src/bin/lockstep.ts')
/** A parent that forwards signals to the command, as npx does. */
const LAUNCHER = `const child = child_process.spawn(process.execPath, process.argv.slice(1), { stdio: 'inherit' })
  process.on('SIGINT', () => {})
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal))
  child.on('exit', (code, signal) => process.exit(code ?? 128 + os.constants.signals[signal]))`
const STALLING = 'cutover --link west --block-writes --source-allows-everyone true --quiet-period 100s'
let fixture: UiFixture

before(async () => {
  fixture = await startUiFixture(['audit-log'], OPEN_AUTHORIZER)
  await eventually(async () => equal((await fixture.link.describe('audit-log')).health, 'HEALTHY'))
})
after(() => fixture?.close())

const argsOf = (command: string): string[] => [BINARY, ...command.split(' '), `--url=${fixture.node.rest.origin}`]
const run = (command: string) => runTool(process.execPath, argsOf(command))
const stateNow = async () => ((await fixture.node.rest.call('GET', '/links/west/cutover')) as CutoverData).state
const sourceAcls = async () => ((await fixture.source.rest.call('GET', '/acls')) as { data: unknown[] }).data

/** Starts the command in a process group of its own, and waits until it follows a cutover that blocks producers. */
async function following(t: TestContext) {
  const launcher = spawn(process.execPath, ['-e', LAUNCHER, ...argsOf(STALLING)], { detached: true })
  const { pid } = launcher
  ok(pid)
  let stderr = ''
  launcher.stderr.on('data', chunk => (stderr += chunk))
  launcher.stdout.resume()
  const ended = once(launcher, 'close').then(([status]) => ({ status, stderr }))
  t.after(() => launcher.exitCode ?? launcher.signalCode ?? process.kill(-pid, 'SIGKILL'))
  await eventually(() => match(stderr, /cutover: DRAINING/))
  return { pid, ended, stderr: () => stderr }
}

test('SIGTERM to the process group rolls back, however late the launcher forwards its copy', async t => {
  for (const lateMs of [0, 1200]) {
    const { pid, ended, stderr } = await following(t)
    // A stopped node keeps the rollback from ending before the copy arrives.
    await whileNodeIsStopped(async () => {
      process.kill(-pid, 'SIGTERM')
      await eventually(() => match(stderr(), /Rolling back/))
      await delay(lateMs)
      process.kill(pid, 'SIGTERM')
      await delay(100)
    })
    const result = await ended
    equal(result.status, 130, result.stderr)
    match(result.stderr, /The cutover was rolled back/)
    deepEqual([await stateNow(), await sourceAcls()], ['ROLLED_BACK', []])
    if (lateMs > 0) match(result.stderr, /^Warning: The previous cutover.* rolled back.*The operator aborted it/)
  }
})

test('a hangup leaves the cutover running and says so, and every view reports it', async t => {
  const { pid, ended } = await following(t)
  process.kill(-pid, 'SIGHUP')
  const { status, stderr } = await ended
  equal(status, 129)
  match(stderr, /The node continues the cutover/)

  match((await run('cutover --link west --status')).stdout, /DRAINING.*audit-log.*Write Block.*Deadline +\d{4}-/s)
  match((await run('link describe west')).stdout, /DEGRADED.*DRAINING.*set a write block.*rolls back at/s)
  const dry = await run('cutover --link west --dry-run')
  equal(dry.status, 3)
  match(dry.stdout, /FAILED.*audit-log is DRAINING.*set a write block/)
  match((await run('link delete west --fail-over-mirrors')).stderr, /would leave its write block/)
  const metrics = String((await fixture.node.rest.request('GET', '/metrics')).body)
  match(metrics, /^lockstep_cutover_state\{link="west",state="DRAINING"\} 1$/m)
  match(metrics, /^lockstep_cutover_topics\{link="west"\} 1$/m)
  match(metrics, /^lockstep_cutover_write_block_seconds\{link="west"\} (?!0$)[\d.]+$/m)
  match(metrics, /^lockstep_cutover_deadline_seconds\{link="west"\} \d{10}/m)
  equal(await stateNow(), 'DRAINING')
})

test('a second Ctrl-C ends the command at once, and says that the cutover may continue', async t => {
  const { pid, ended, stderr } = await following(t)
  await whileNodeIsStopped(async () => {
    process.kill(-pid, 'SIGINT')
    await eventually(() => match(stderr(), /Rolling back/))
    await delay(1100)
    process.kill(-pid, 'SIGINT')
    const result = await ended
    equal(result.status, 130)
    match(result.stderr, /The node continues the cutover/)
  })
  equal((await run('cutover --link west --abort')).status, 0)
  deepEqual(await sourceAcls(), [])
})

async function whileNodeIsStopped(work: () => Promise<void>): Promise<void> {
  const { pid } = fixture.node
  ok(pid)
  process.kill(pid, 'SIGSTOP')
  try {
    await work()
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}
