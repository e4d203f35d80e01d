// A joined Lockstep node whose volume and network a test controls.
import { strictEqual } from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemCode } from '../../../src/broker/log/log-error.ts'
import { runTool } from '../child-process.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { JoinedFixture } from '../scenarios/joined-fixture.ts'

/** `npm run chaos` sets this in a private mount namespace. The volume is then a small tmpfs that really fills up. */
const mayMount = process.env['LOCKSTEP_PRIVATE_MOUNTS'] === '1'
const VOLUME_BYTES = 96 * 1024 * 1024
const injections = ['./partition-injection.ts', ...(mayMount ? [] : ['../hostile/fault-injection.ts'])]

export class ChaosNode {
  readonly id: number
  readonly process: LockstepNode
  readonly #folder: string

  private constructor(id: number, node: LockstepNode, folder: string) {
    this.id = id
    this.process = node
    this.#folder = folder
  }

  static async join(fixture: JoinedFixture, nodeId: number, properties: Record<string, string>): Promise<ChaosNode> {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-chaos-'))
    const volume = join(folder, 'volume')
    await mkdir(volume)
    if (mayMount) await run('mount', ['-t', 'tmpfs', '-o', `size=${VOLUME_BYTES}`, 'tmpfs', volume])
    await writeFile(join(folder, 'blocked-ports'), '')
    const preloads = injections.map(path => `--import=${import.meta.resolve(path)}`)
    const node = await fixture.join({
      nodeId,
      properties,
      deadlineMs: 180_000,
      data: { directory: join(volume, 'data'), clusterId: fixture.cluster.clusterId },
      env: { LOCKSTEP_FAULTS: folder, NODE_OPTIONS: preloads.join(' ') },
    })
    return new ChaosNode(nodeId, node, folder)
  }

  get snapshotDirectory(): string {
    return join(this.#folder, 'snapshot')
  }

  /** Copies the data directory. The node must be stopped or frozen. */
  async takeSnapshot(): Promise<void> {
    await rm(this.snapshotDirectory, { recursive: true, force: true })
    await cp(this.process.dataDirectory, this.snapshotDirectory, { recursive: true })
  }

  /** Restores the files in place, so that the node cannot notice it from the directory. */
  async restoreSnapshot(): Promise<void> {
    await this.emptyVolume()
    await cp(this.snapshotDirectory, this.process.dataDirectory, { recursive: true })
  }

  async emptyVolume(): Promise<void> {
    const { dataDirectory } = this.process
    for (const name of await readdir(dataDirectory)) await rm(join(dataDirectory, name), { recursive: true })
  }

  async fillDisk(): Promise<void> {
    await writeFile(this.#filler, Buffer.alloc(mayMount ? VOLUME_BYTES : 0)).catch(error => {
      if (systemCode(error) !== 'ENOSPC') throw error
    })
  }

  async freeDisk(): Promise<void> {
    await rm(this.#filler, { force: true })
  }

  /** Blocks the connections of these `host:port` addresses, the node's own or those of others. None heals it. */
  async partitionFrom(addresses: readonly string[]): Promise<void> {
    await writeFile(join(this.#folder, 'blocked-ports'), addresses.map(address => address.split(':').at(-1)).join())
  }

  async close(): Promise<void> {
    await this.process.kill()
    if (mayMount) await run('umount', [join(this.#folder, 'volume')])
    await rm(this.#folder, { recursive: true, force: true })
  }

  get #filler(): string {
    return join(this.#folder, mayMount ? 'volume/filler' : 'disk-full')
  }
}

async function run(command: string, args: readonly string[]): Promise<void> {
  const { status, stderr } = await runTool(command, args)
  strictEqual(status, 0, `${command}: ${stderr}`)
}
