/**
 * The migration and disaster recovery runbooks, run as written from the installed package, to their last step and with
 * a live application. Each runs from an open and a closed source, to a standalone and a joined destination.
 */
import { deepStrictEqual, match, ok, rejects } from 'node:assert/strict'
import { after, type TestContext, test } from 'node:test'
import { MODES } from '../../support/cutover/cutover-fixture.ts'
import { RUNBOOKS, runOnTwoNodes } from '../../support/documents/run-document.ts'
import { eventually } from '../../support/eventually.ts'
import { installedPackage } from '../../support/installed-package.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { Opened } from '../../support/opened.ts'
import { awaitRecoveryPoint } from '../../support/recovery/await-point.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { Application } from '../../support/runbooks/application.ts'
import { quotedIn, removalOf, stepsOf } from '../../support/runbooks/runbook-commands.ts'
import {
  aclsOf,
  awaitMirrors,
  awaitUser,
  type Destination,
  deployApplication,
  type Site,
  type SiteOptions,
  startSite,
} from '../../support/runbooks/runbook-site.ts'
import { Credentials } from '../../support/security/credentials.ts'

const MIGRATION = 'docs/migration.md'
const COMMANDS = 'docs/reference/migration-commands.md'
const FORWARDING = 'docs/reference/produce-forwarding.md'
const RECOVERY = 'docs/reference/disaster-recovery.md'
const steps = {
  ...stepsOf(MIGRATION, '1. Prepare', 'createUser'),
  ...stepsOf(MIGRATION, '4. Check readiness', 'checkReadiness'),
  ...stepsOf(MIGRATION, '5. Cut over', 'cutover', 'status'),
  ...stepsOf(MIGRATION, '6. Finish', 'review', 'deleteLink'),
  ...stepsOf(MIGRATION, 'Rolling back', 'unblock', 'mirrorAgain'),
  ...stepsOf(COMMANDS, 'If the source allows access without an ACL', 'grantListed'),
  ...stepsOf(COMMANDS, 'If the source denies it', 'grantAll'),
  ...stepsOf(COMMANDS, 'Permitting the write block', 'checkBlock', 'grantAlter'),
  ...stepsOf(COMMANDS, 'Creating the link', 'createLink'),
  ...stepsOf(COMMANDS, 'Promoting manually', 'promote'),
  ...stepsOf(COMMANDS, 'Denying writes at the source', 'denyWrites'),
  ...stepsOf(FORWARDING, 'Moving clients one at a time', 'forward', 'moveGroup', 'checkMoved', 'cutoverLive'),
  ...stepsOf(FORWARDING, 'Moving back', 'adopt', 'stopForwarding'),
  ...stepsOf(RECOVERY, 'Failing over selected topics', 'failover'),
}
const RESTART = /Stop\s+the\s+clients\s+that\s+still\s+use\s+the\s+source/
const WAIT = { timeoutMs: 45_000, intervalMs: 500 }

const installed = await installedPackage()
const opened = new Opened()
after(() => opened.close())

/** An application on its way to a destination. */
interface Move {
  readonly site: Site
  readonly to: Destination
  readonly app: Application
}

const run = ({ to, app }: Move, commands: string): Promise<string> =>
  to.run(commands, { TOPIC: app.topics, LISTED_TOPIC: app.topics.slice(-1), GROUP: app.group })

const grantsOf = ({ isOpen }: Site): string => (isOpen ? steps.grantListed : steps.grantAll)

const aclsAt = ({ driver }: Site, bootstrap: string): Promise<string[]> =>
  driver.call('admin-security', { op: 'acls', bootstrap, filter: [] })

/** The group's offsets at the destination. */
const offsetsAt = ({ site, to, app }: Move): Promise<Record<string, [offset: number]>> =>
  site.driver.call('admin-groups', { op: 'offsets', bootstrap: to.bootstrap, group: app.group })

async function prepare(move: Move): Promise<void> {
  await run(move, `${steps.createUser}\n${grantsOf(move.site)}`)
  await awaitUser(move.site.driver, move.site.source.bootstrap, 'link')
  await move.app.assertWorks()
}

/** An operator takes longer between two steps than the first ACL sync does. */
async function awaitCopy({ site, to, app }: Move): Promise<void> {
  await awaitMirrors(to, app, 'ACTIVE')
  const isSynced = (acl: string): boolean => acl.includes(`name=${app.topics.at(-1)},`) && acl.includes('User:app')
  await eventually(async () => ok((await aclsAt(site, to.bootstrap)).some(isSynced), 'ACLs are not synced'), WAIT)
}

async function checkReadiness(move: Move): Promise<void> {
  await awaitCopy(move)
  await eventually(() => run(move, steps.checkReadiness), WAIT)
}

/** An open source must need no ACL on the cluster, because the first one would lock out others. */
async function permitBlock(move: Move): Promise<void> {
  if (!move.site.isOpen) {
    await rejects(run(move, steps.checkBlock), /write-block +FAILED.*needs\s+Alter/s)
    await run(move, steps.grantAlter)
  }
  await eventually(() => run(move, steps.checkBlock), WAIT)
}

async function restart(app: Application, bootstrap: string): Promise<void> {
  await app.stopProducer()
  await app.awaitProcessed()
  await app.stopConsumer()
  await app.start(bootstrap)
  await app.assertWorks()
}

const awaitBlocked = (app: Application): Promise<void> =>
  eventually(() => match(app.producerError ?? '', /Authorization/), { ...WAIT, intervalMs: 100 })

/** The application runs at the source until the block ends its producer. */
async function cutOver(move: Move): Promise<void> {
  match(await run(move, steps.cutover), RESTART)
  await awaitBlocked(move.app)
  await restart(move.app, move.to.secure)
  match(await run(move, steps.status), new RegExp(move.app.group))
}

/** The consumer leaves a backlog, which it must find at the destination. */
async function promote(move: Move): Promise<void> {
  const { app, to } = move
  await app.stopConsumer()
  await app.awaitWrites()
  await app.stopProducer()
  match(await run(move, steps.promote), RESTART)
  await app.start(to.secure)
  await app.assertWorks()
}

async function abortCutover(move: Move): Promise<void> {
  await run(move, `${steps.cutover} --quiet-period 100s > /dev/null 2>&1 &`)
  await awaitBlocked(move.app)
  await run(move, quotedIn(MIGRATION, 'Rolling back'))
  await restart(move.app, move.site.source.secure)
}

async function rollBack(move: Move, makeWritable: string): Promise<void> {
  const { app, site } = move
  await app.stopProducer()
  await app.awaitProcessed()
  await app.stopConsumer()
  app.acceptRepeats()
  await run(move, makeWritable)
  const isDeny = (acl: string): boolean => acl.includes(`name=${app.topics[0]},`) && acl.includes('DENY')
  await eventually(async () => deepStrictEqual((await aclsAt(site, site.source.bootstrap)).filter(isDeny), []), WAIT)
  await app.start(site.source.secure)
  await app.assertWorks()
  await run(move, steps.mirrorAgain)
  await checkReadiness(move)
}

const forwardingOf = ({ isOpen }: Site): string =>
  isOpen ? steps.forward.replace("'*'", 'LISTED_TOPIC') : steps.forward

async function moveProducer(app: Application, bootstrap: string): Promise<void> {
  await app.stopProducer()
  await app.startProducer(bootstrap)
  await app.assertWorks()
}

/** The group moves first, and reads from the mirrors what the producer still writes to the source. */
async function moveClients(move: Move): Promise<void> {
  const { app, to } = move
  await run(move, forwardingOf(move.site))
  await app.stopConsumer()
  match(await run(move, steps.moveGroup), /Synced \d+ offsets/)
  await awaitSyncedOffsets(move)
  await app.startConsumer(to.secure)
  await app.assertWorks()
  await moveProducer(app, to.secure)
}

/** After the offsets are set at the source, the group must repeat nothing that it has committed at the destination. */
async function moveBack(move: Move): Promise<void> {
  const { app, site } = move
  await moveProducer(app, site.source.secure)
  await app.stopConsumer()
  const offsets = Object.fromEntries(Object.entries(await offsetsAt(move)).map(([name, [offset]]) => [name, offset]))
  const request = { op: 'alter-offsets', bootstrap: site.source.bootstrap, group: app.group, offsets }
  await site.driver.call('admin-groups', request)
  await app.startConsumer(site.source.secure)
  await run(move, `${steps.adopt}\n${steps.stopForwarding}`)
  await app.assertWorks()
  await awaitSyncedOffsets(move)
}

/** The moved clients are not restarted again. */
async function moveOneAtATime(move: Move): Promise<void> {
  await moveClients(move)
  await moveBack(move)
  await moveClients(move)
  match(await eventually(() => run(move, steps.checkMoved), WAIT), /Forwarded.*^forwarding /ms)
  await run(move, steps.cutoverLive)
  await awaitMirrors(move.to, move.app, 'STOPPED')
  await move.app.assertWorks()
}

/** The application must keep working after ACL sync has seen a change of its last topic's ACLs at the source. */
async function assertWithheld(move: Move, pattern: RegExp): Promise<void> {
  await eventually(async () => {
    await move.to.rest.call('POST', '/links/from-source/tasks/AclSync:run')
    const { withheld_changes: all } = (await move.to.rest.call('GET', '/links/from-source/acls')) as {
      withheld_changes: object[]
    }
    const changes = all.map(change => JSON.stringify(change)).filter(text => text.includes(`${move.app.topics.at(-1)}`))
    match(changes.join('\n'), pattern)
  }, WAIT)
  await move.app.assertWorks()
}

async function denyWrites(move: Move): Promise<void> {
  await run(move, steps.denyWrites)
  await assertWithheld(move, /DENY/)
}

/** The operator also revokes the application's own permissions at the source. */
async function finish(move: Move): Promise<void> {
  const { site, to, app } = move
  const filters = aclsOf(site, app)
  await site.driver.call('admin-security', { op: 'delete-acls', bootstrap: site.source.bootstrap, filters })
  await assertWithheld(move, /User:app/)
  await run(move, `${steps.review}\n${steps.deleteLink}`)
  const [grantDescribe = ''] = steps.denyWrites.split('\n')
  const removal = removalOf([grantsOf(site), forwardingOf(site), steps.grantAlter, grantDescribe].join('\n'))
  for (const { bootstrap } of [site.source, to]) {
    await run(move, removal.replaceAll('SOURCE:9092', bootstrap))
    const left = async (): Promise<string[]> => (await aclsAt(site, bootstrap)).filter(acl => /User:link,/.test(acl))
    await eventually(async () => deepStrictEqual(await left(), []), { timeoutMs: 15_000 })
  }
  await app.assertWorks()
}

/** Each way to switch is rolled back in one mode and finished in the other. The finished cutover has moved clients. */
async function migrate(move: Move, last: 'cutover' | 'promote'): Promise<void> {
  await prepare(move)
  await run(move, steps.createLink)
  await checkReadiness(move)
  // The link's own user exists only at the source, which is no reason for a warning.
  if (!move.site.isOpen && last === 'promote')
    await eventually(() => run(move, `${steps.checkReadiness} --strict`), WAIT)
  await permitBlock(move)
  if (last === 'promote') {
    await abortCutover(move)
    await cutOver(move)
    await rollBack(move, steps.unblock)
    await promote(move)
    await denyWrites(move)
  } else {
    await promote(move)
    await denyWrites(move)
    await rollBack(move, removalOf(steps.denyWrites))
    await moveOneAtATime(move)
  }
  await finish(move)
}

async function awaitSyncedOffsets(move: Move): Promise<void> {
  await eventually(async () => {
    const synced = await offsetsAt(move)
    for (const [partition, offset] of move.app.committed)
      ok((synced[partition]?.[0] ?? -1) >= offset, `${partition} is not at ${offset}: ${JSON.stringify(synced)}`)
  }, WAIT)
}

/** Both destinations mirror the source when it dies. It returns after the failover. */
async function recover(site: Site, own: Opened, name: string): Promise<void> {
  const moves: Move[] = []
  for (const mode of MODES)
    moves.push({ site, to: site.destinations[mode], app: await deployApplication(own, site, `${name}-dr-${mode}`) })
  const forBoth = async (step: (move: Move) => Promise<unknown>): Promise<void> => {
    const results = await Promise.allSettled(moves.map(step))
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
  for (const move of moves) await prepare(move)
  await forBoth(async move => {
    await run(move, steps.createLink)
    await awaitCopy(move)
    await awaitSyncedOffsets(move)
    await awaitRecoveryPoint(move.to.rest, 'from-source', move.app.topics)
  })
  await site.source.process.kill()
  try {
    await forBoth(async move => {
      await move.app.close(0)
      move.app.acceptLoss()
      await run(move, quotedIn(RECOVERY, 'Previewing a failover'))
      match(await run(move, steps.failover), RESTART)
      await run(move, quotedIn(RECOVERY, 'Failing over selected topics'))
      await awaitMirrors(move.to, move.app, 'STOPPED')
      await move.app.start(move.to.secure)
      await move.app.assertWorks()
    })
  } finally {
    await site.source.process.start()
  }
  await forBoth(async move => {
    await denyWrites(move)
    await run(move, quotedIn(RECOVERY, 'After the failover of a one-way link'))
    await move.app.assertWorks()
  })
}

/** Shows that the application notices a lockout, and that an open source needs its own procedure. */
async function lockOut(site: Site, own: Opened): Promise<void> {
  const app = await deployApplication(own, site, 'control')
  await run({ site, to: site.destinations.standalone, app }, steps.grantAll)
  await awaitBlocked(app)
}

async function runRunbooks(t: TestContext, options: SiteOptions): Promise<void> {
  const clusters = new Opened()
  t.after(() => clusters.close())
  const site = await startSite(clusters, options)
  const kind = site.isOpen ? 'open' : 'closed'
  const scenario = (name: string, use: (own: Opened) => Promise<void>): Promise<void> =>
    t.test(`${kind}: ${name}`, async () => {
      const own = new Opened()
      try {
        await use(own)
      } catch (error) {
        for (const [mode, { node, run }] of Object.entries(site.destinations)) {
          console.error(kind, mode, node.output.slice(-3000))
          // The next scenario needs the link's name.
          await run('lockstep link delete from-source --fail-over-mirrors --force || true')
        }
        throw error
      } finally {
        await own.close()
      }
    })
  for (const mode of MODES) {
    const last = site.isOpen === (mode === 'joined') ? 'promote' : 'cutover'
    await scenario(`a migration to a ${mode} destination is rolled back, then finished with a ${last}`, async own => {
      const app = await deployApplication(own, site, `${kind}-${mode}`)
      await migrate({ site, to: site.destinations[mode], app }, last)
    })
  }
  await scenario('both destinations fail over, and the old source returns', own => recover(site, own, kind))
  if (site.isOpen) await scenario('the grants for a closed source lock the application out', own => lockOut(site, own))
}

/** All runbooks run within this one test, so the usual timeout of a test is too short. */
const ALL_RUNBOOKS = { skip: skipWithout('java'), concurrency: true, timeout: 20 * 60_000 }

test('the runbooks harm no application', ALL_RUNBOOKS, async t => {
  const credentials = await opened.add(Credentials.make())
  await credentials.write('users', 'admin: admin-s3cret\n')
  await credentials.write('link.secret', 'password=link-s3cret\n')
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1', heapMb: 384 }))
  const options = { installed, credentials, driver }
  await Promise.all([
    t.test('at an open source', { concurrency: 1 }, t => runRunbooks(t, { ...options, isOpen: true })),
    t.test('at a closed source', { concurrency: 1 }, t => runRunbooks(t, { ...options, isOpen: false })),
  ])
})

for (const file of RUNBOOKS)
  test(`${file} switches back over a bidirectional link`, () => runOnTwoNodes(file, installed))
