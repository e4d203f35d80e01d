/** The files that a standalone node keeps beside its logs: the users file, and the tails that a restore has exported. */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { repositoryRoot } from '../cache.ts'
import { runTool } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { RestClient } from '../rest-client.ts'
import { fill, type Peer } from '../scenarios/peers-fixture.ts'

/** Lets the release in `root` write a users file, and returns the node's properties for it. */
export async function withUsersFile(opened: Opened, root: string): Promise<Record<string, string>> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-users-'))
  await opened.add(Promise.resolve({ close: () => rm(folder, { recursive: true }) }))
  const file = join(folder, 'users')
  await writeFile(file, await runCommand(root, ['user', 'hash', 'alice'], 's3cret\n'))
  return { 'rest.users': file, 'rest.allow.anonymous': 'true' }
}

export async function assertUserKnown({ rest, clusterId }: LockstepNode): Promise<void> {
  const asUser = (password: string) => new RestClient(rest.origin, clusterId, `alice:${password}`)
  await asUser('s3cret').call('GET', '/links')
  await rejects(asUser('wrong').call('GET', '/links'), /401/)
}

/** Gives the old source a divergent tail, restores it, and returns the exported files. */
export async function exportTails(old: Peer, topic: string): Promise<string[]> {
  await fill(old, topic, 'stranded')
  const restore = () => old.link.restore(topic, { export_divergent: true })
  await eventually(async () => strictEqual((await restore())?.error_message, null))
  await old.link.waitForStatus(topic, 'ACTIVE')
  const [entry] = await old.link.history(topic)
  return /exported to (.*)$/.exec(entry?.reason ?? '')?.[1]?.split(', ') ?? []
}

/** This version reads the same records from the files as the release in `root`. */
export async function assertTailsReadable(root: string, files: readonly string[]): Promise<void> {
  const read = async (version: string): Promise<unknown[]> =>
    JSON.parse(await runCommand(version, ['tail', 'read', '-o', 'json', ...files]))
  const [exported, current] = await Promise.all([read(root), read(repositoryRoot)])
  ok(exported.length > 0)
  deepStrictEqual(current, exported)
}

/** Runs the CLI of the source tree in `root`, which must exit with 0. */
export async function runCommand(root: string, args: readonly string[], input = ''): Promise<string> {
  const entry = join(root, 'src/bin/lockstep.ts')
  const { status, stdout, stderr } = await runTool(process.execPath, [entry, ...args], { input })
  strictEqual(status, 0, `exit ${status}: ${stdout}${stderr}`)
  return stdout
}
