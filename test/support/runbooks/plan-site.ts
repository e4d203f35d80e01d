/** A directory and a shell in which an operator runs `lockstep plan`, and then follows its runbook as written. */
import { match, strictEqual } from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { blocksOf } from '../documents/command-blocks.ts'
import { DocumentShell } from '../documents/document-shell.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { quickJvm } from '../kafka/class-archive.ts'
import type { KafkaCluster } from '../kafka/cluster.ts'
import { kafkaJars } from '../kafka/jars.ts'

export const WAIT = { timeoutMs: 60_000, intervalMs: 1000 }

/** A node's Kafka listeners take the ports after its REST port. */
const PORTS_PER_NODE = 8

export async function nodeOption(count = 1, flag = '--node', host = '127.0.0.1'): Promise<string> {
  const addresses: string[] = []
  while (addresses.length < count) {
    const ports = await freePorts(PORTS_PER_NODE)
    const [first = 0] = ports
    if (ports.at(-1) === first + PORTS_PER_NODE - 1) addresses.push(`${host}:${first}`)
  }
  return `${flag} ${addresses.join(',')}`
}

export class PlanSite {
  readonly folder: string
  readonly #shell: DocumentShell
  readonly #brokerFile: string
  #nodesStarted = 0

  private constructor(folder: string, shell: DocumentShell, brokerFile: string) {
    this.folder = folder
    this.#shell = shell
    this.#brokerFile = brokerFile
  }

  /** The runbooks take `admin.properties` in the folder as the administrator's file of both clusters. */
  static async open(destination: KafkaCluster, env: NodeJS.ProcessEnv = {}): Promise<PlanSite> {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-plan-'))
    const java = `java ${quickJvm.join(' ')} -cp '${await kafkaJars('4.3.1')}/*'`
    const tools = { 'kafka-acls': 'org.apache.kafka.tools.AclCommand', 'kafka-configs': 'kafka.admin.ConfigCommand' }
    for (const [name, main] of Object.entries(tools))
      await writeFile(join(folder, name), `#!/bin/sh\nexec ${java} ${main} "$@" 2> /dev/null\n`, { mode: 0o755 })
    const shell = await DocumentShell.open(folder, { DESTINATION_ADMIN_FILE: 'admin.properties', ...env })
    return new PlanSite(folder, shell, join(destination.node(1).dataDirectory, '../server.properties'))
  }

  /** Rejects if a command fails. */
  async run(text: string): Promise<string> {
    const { failed, output } = await this.#shell.run({ file: '', line: 0, language: 'sh', flags: [], text })
    strictEqual(failed, '', `${text}\n${output}`)
    return output
  }

  read(path: string): Promise<string> {
    return readFile(join(this.folder, path), 'utf8')
  }

  /** The blocks of the runbook, with the site's files in place of the names in capitals. */
  commandsOf(directory: string): string[] {
    return blocksOf(join(this.folder, directory, 'RUNBOOK.md')).map(({ text }) =>
      text
        .replace(/(?<!\$)(SOURCE|DESTINATION)_ADMIN_FILE/g, 'admin.properties')
        .replace('BROKER_PROPERTIES', this.#brokerFile),
    )
  }

  /** The blocks of a standby's runbook, up to the section that removes Lockstep. */
  cycleOf(directory: string): string[] {
    const commands = this.commandsOf(directory)
    return commands.slice(0, commands.findLastIndex(command => command.startsWith('lockstep switchover')) + 1)
  }

  /** Runs one block, waits where the runbook says so, and consents where a command would ask. */
  async perform(command: string): Promise<void> {
    if (/^(NODE_EXTRA_CA_CERTS=\S+ )?lockstep server \S+ \S+$/.test(command)) {
      const log = `node-${++this.#nodesStarted}.log`
      await this.run(`${command} > ${log} 2>&1 & nodes="$nodes $!"`)
      await eventually(async () => match(await this.read(log), /the node is ready/), { ...WAIT, intervalMs: 200 })
    } else if (/^lockstep (cutover|drill)/.test(command)) await eventually(() => this.run(command), WAIT)
    else if (/^lockstep (failover|failback)/.test(command)) await this.run(`${command} --force`)
    else if (command.startsWith('lockstep switchover')) await this.#switchOver(command)
    else {
      if (command.includes('uninstall')) await this.stopNodes()
      await this.run(command)
    }
  }

  /** Without a terminal, the command needs the name of the standby. It refuses until its drill passes. */
  async #switchOver(command: string): Promise<void> {
    const status = await this.run(`lockstep status ${/--context \S+/.exec(command)?.[0]} -o json || true`)
    const { name } = JSON.parse(status).links[0].directions[0].standby
    await eventually(() => this.run(`${command} --force --to ${name}`), WAIT)
  }

  async stopNodes(): Promise<void> {
    await this.run('for node in $nodes; do kill $node && wait $node; done; nodes=')
  }

  async awaitHealthy(directory: string, mirrors: number): Promise<void> {
    await eventually(async () => {
      const listed = JSON.parse(await this.run(`lockstep mirror list --context ${directory}/context.json -o json`))
      strictEqual(listed.map(({ health }: { health: string }) => health).join(), Array(mirrors).fill('HEALTHY').join())
    }, WAIT)
  }

  async close(): Promise<void> {
    await this.#shell.close()
    await rm(this.folder, { recursive: true, force: true })
  }
}
