/** The CLI of 0.4.0 cannot send `--allow-lockout`, and must still cut over an application that is a super user. */
import { rejects } from 'node:assert/strict'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { eventually } from '../eventually.ts'
import { JavaDriver } from '../java/driver.ts'
import { type Opened, settled } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { type Mode, startSite } from '../scenarios/site.ts'
import { previousRelease } from './previous-release.ts'
import { runCommand } from './stored-files.ts'

export async function assertSuperUsersMove(opened: Opened, mode: Mode): Promise<void> {
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const [root, { side: there }, { side: here, node }] = await settled([
    previousRelease('0.4.0'),
    startSite(opened, driver, { mode: 'standalone' }),
    startSite(opened, driver, { mode, security: 'SASL_PLAINTEXT' }),
  ])
  const run = (line: string): Promise<string> => runCommand(root, [...line.split(' '), '--url', node.rest.origin])
  await there.createTopic('orders')
  await there.produce('orders', { generate: { count: 10 } })
  await (await MirrorLink.create(node, 'main', { bootstrap: there.bootstrap })).mirror('orders')
  const cutover = 'cutover --link main --force --quiet-period 1s'
  await rejects(run(cutover), /exit 3.*cutover\.allow\.lockout=true/s)
  await run('link update main --config cutover.allow.lockout=true')
  await eventually(() => run('cutover --link main --dry-run'), { intervalMs: 1000 })
  await run(cutover)
  await assertHoldsExactly(here, 'orders', await readCommitted(there, 'orders'))
  await here.produce('orders', { records: [{ value: 'new' }] })
}
