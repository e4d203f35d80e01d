/** Lets each release in turn add a link and a mirror to one cluster, whose state and logs this version then opens. */
import { doesNotMatch, rejects } from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { eventually } from '../eventually.ts'
import { JavaDriver } from '../java/driver.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import { type Opened, settled } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { type Mode, type Site, startSite } from '../scenarios/site.ts'
import { previousRelease, type Release, startUpgraded } from './previous-release.ts'

const WAIT = { intervalMs: 300 }

/** `releases` has the oldest first. */
export async function assertChainOpens(opened: Opened, mode: Mode, releases: readonly Release[]): Promise<void> {
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const root = await previousRelease(releases[0])
  const [{ side: there }, site] = await settled([
    startSite(opened, driver, { mode: 'standalone' }),
    startSite(opened, driver, { mode, root }),
  ])
  const { side: here, node } = site
  const assertMirroring = async (topic: string): Promise<void> => {
    await there.produce(topic, { generate: { count: 20, keys: 20 } })
    const written = await readCommitted(there, topic)
    await eventually(() => assertHoldsExactly(here, topic, written), WAIT)
  }
  for (const release of releases) {
    node.root = await previousRelease(release)
    if (node.pid === undefined) await node.start()
    const name = `of-${release}`
    await there.createTopic(name, { partitions: 2 })
    const link = await eventually(() => MirrorLink.create(node, name, { bootstrap: there.bootstrap }), WAIT)
    await link.mirror(name)
    await assertMirroring(name)
    if (mode !== 'standalone' && release === releases.at(-1)) {
      await rejects(opened.add(startBeside(site)), /cannot work with this release: upgrade to [\d.]+ first/)
      await assertMirroring(name)
    }
    await node.stop()
  }
  await startUpgraded(node)
  await settled(releases.map(release => assertMirroring(`of-${release}`)))
  doesNotMatch(node.output, /state record cannot be read/)
}

/** Starts a node of this version as the second one of the site. */
async function startBeside({ mode, node, cluster }: Site): Promise<LockstepNode> {
  if (mode === 'joined' && cluster) {
    const properties = { 'lockstep.secret.key.file': join(node.dataDirectory, 'lockstep-secret.key') }
    return await startJoinedNode(cluster, { nodeId: 1002, properties })
  }
  const file = await readFile(join(node.dataDirectory, '..', 'server.properties'), 'utf8')
  const shared = file.matchAll(/^((?:destination|lockstep\.client|lockstep\.secret)\..+?)=(.*)$/gm)
  const properties = Object.fromEntries(shared.map(([, name = '', value = '']) => [name, value]))
  return await LockstepNode.start({ clusterId: node.clusterId, properties })
}
