/** Lets each release in turn add a link and a mirror to one cluster, whose state and logs this version then opens. */
import { deepStrictEqual, doesNotMatch } from 'node:assert/strict'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { eventually } from '../eventually.ts'
import { JavaDriver } from '../java/driver.ts'
import { type Opened, settled } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { type Mode, startSite } from '../scenarios/site.ts'
import { previousRelease, type Release, startUpgraded } from './previous-release.ts'
import { missingFrom, servedSurface } from './public-surface.ts'

const WAIT = { intervalMs: 300 }

/** `releases` has the oldest first. */
export async function assertChainOpens(opened: Opened, mode: Mode, releases: readonly Release[]): Promise<void> {
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const root = await previousRelease(releases[0])
  const [{ side: there }, { side: here, node }] = await settled([
    startSite(opened, driver, { mode: 'standalone' }),
    startSite(opened, driver, { mode, root }),
  ])
  const assertMirroring = async (topic: string): Promise<void> => {
    await there.produce(topic, { generate: { count: 20, keys: 20 } })
    const written = await readCommitted(there, topic)
    await eventually(() => assertHoldsExactly(here, topic, written), WAIT)
  }
  const routes: string[] = []
  for (const release of releases) {
    node.root = await previousRelease(release)
    if (node.pid === undefined) await node.start()
    const name = `of-${release}`
    await there.createTopic(name, { partitions: 2 })
    const link = await eventually(() => MirrorLink.create(node, name, { bootstrap: there.bootstrap }), WAIT)
    await link.mirror(name)
    await assertMirroring(name)
    routes.push(...(await servedSurface(node, [])).filter(item => item.startsWith('openapi ')))
    await node.stop()
  }
  await startUpgraded(node)
  await settled(releases.map(release => assertMirroring(`of-${release}`)))
  deepStrictEqual(missingFrom(await servedSurface(node, []), routes), [])
  doesNotMatch(node.output, /state record cannot be read/)
}
