/**
 * Follows the runbooks of a release with this version. Both Kafka clusters deny access without an ACL, and Lockstep has
 * only the permissions that the release needed.
 */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import type { ReadinessData } from '../../../src/rest/schemas/cutover.ts'
import { repositoryRoot } from '../cache.ts'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { javaProperties } from '../clients/client-security.ts'
import { installLauncher } from '../documents/document-shell.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { JavaDriver } from '../java/driver.ts'
import { type Opened, settled } from '../opened.ts'
import { writeProperties } from '../properties-file.ts'
import { nodeOption, PlanSite, WAIT } from '../runbooks/plan-site.ts'
import { type KafkaSite, type Mode, startKafka } from '../scenarios/site.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { authOf, grant } from '../security/plain-cluster.ts'
import { allow } from '../security/secured-cluster.ts'
import { isBefore, previousRelease, type Release } from './previous-release.ts'

export interface RunbookRun {
  readonly mode: Mode
  readonly purpose: 'migration' | 'disaster-recovery'
  /** As a script does, this version writes the files again, without `--node`. The commands stay those of the release. */
  readonly isScript?: true
}

/** One for each mode. The recovery is last, because the runbook of 0.4.0 does not remove its nodes. */
export const RUNBOOK_RUNS: readonly RunbookRun[] = [
  { mode: 'standalone', purpose: 'migration' },
  { mode: 'client', purpose: 'migration' },
  { mode: 'joined', purpose: 'disaster-recovery' },
]

const COMMITTED = 7

const aclsOf = (name: string): Acl[] => [
  ...allow('app', ['TOPIC', name], 'READ', 'WRITE'),
  ...allow('app', ['GROUP', name], 'READ'),
]

interface Parts {
  readonly release: Release
  readonly source: KafkaSite
  readonly destination: KafkaSite
  readonly site: PlanSite
}

/** A run's mode is also the name of its directory, its topic and its group. */
export class ReleasedRunbooks {
  readonly #parts: Parts

  private constructor(parts: Parts) {
    this.#parts = parts
  }

  static async start(opened: Opened, release: Release): Promise<ReleasedRunbooks> {
    const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
    const start = (): Promise<KafkaSite> => startKafka(opened, driver, { security: 'SASL_PLAINTEXT' })
    const [source, destination] = await settled([start(), start()])
    // A strict check of 0.4.0 needs this permission, which its manual lists but its plan does not grant.
    if (isBefore(release, '0.5.0'))
      await grant(source.cluster, source.side, allow('peer', ['TOPIC', '__consumer_offsets'], 'DESCRIBE'))
    // The upgrade step of 0.7.0: a cutover must see whether the groups of the other runs read its topics.
    if (isBefore(release, '0.6.0')) await grant(source.cluster, source.side, allow('peer', ['GROUP', '*'], 'DESCRIBE'))
    const site = await opened.add(PlanSite.open(destination.cluster))
    for (const user of ['admin', 'peer', 'lockstep'] as const)
      await writeProperties(join(site.folder, `${user}.properties`), javaProperties(authOf(user)))
    return new ReleasedRunbooks({ release, source, destination, site })
  }

  async follow(run: RunbookRun): Promise<void> {
    const { source, site } = this.#parts
    const { mode } = run
    await this.#addApplication(mode)
    const commands = await this.#plan(run)
    const move = commands.findIndex(command => /^lockstep (cutover|switchover|mirror failover .*--wait)/.test(command))
    ok(move > 0, commands.join('\n'))
    // The later steps of a standby's runbook need a disaster.
    const end = commands[move]?.startsWith('lockstep switchover') ? move + 1 : commands.length
    try {
      for (const [index, command] of commands.slice(0, end).entries()) {
        await site.perform(command)
        if (command.startsWith('lockstep apply')) await this.#assertReady(mode)
        if (index === move) await this.#assertMoved(mode)
      }
    } finally {
      await site.stopNodes()
      // The next run would warn that the application loses this group.
      await source.side.call('admin-security', { op: 'delete-acls', filters: aclsOf(mode) })
    }
  }

  async #addApplication(name: string): Promise<void> {
    const { cluster, side } = this.#parts.source
    await side.createTopic(name, { partitions: 2 })
    // A producer id would lead to reset markers in joined mode, which fail a strict check in these releases too.
    for (const partition of [0, 1])
      await side.produce(name, { partition, idempotent: false, generate: { count: 10 + partition } })
    await side.call('admin-groups', { op: 'alter-offsets', group: name, offsets: { [`${name}-0`]: COMMITTED } })
    await grant(cluster, side, aclsOf(name))
  }

  /** Plans and grants with the release, and then installs this version. Resolves to the runbook's other commands. */
  async #plan({ mode, purpose, isScript }: RunbookRun): Promise<string[]> {
    const { release, source, destination, site } = this.#parts
    // Only an administrator can read the brokers' configs, which a joined node needs.
    const user = mode === 'joined' ? 'admin' : 'lockstep'
    const plan = [
      `lockstep plan --for ${purpose} --mode ${mode} --topics ${mode} --groups ${mode} --directory ${mode} --sample 200ms`,
      `--source-bootstrap-server ${source.side.bootstrap} --source-command-config peer.properties`,
      mode === 'standalone'
        ? ''
        : `--destination-bootstrap-server ${destination.side.bootstrap} --destination-command-config ${user}.properties`,
      isScript ? '' : await nodeOption(),
      purpose === 'disaster-recovery' && !isBefore(release, '0.6.0') ? await nodeOption(1, '--source-node') : '',
    ].join(' ')
    await installLauncher(site.folder, await previousRelease(release))
    await site.run(plan)
    const [granting = ''] = site.commandsOf(mode)
    match(granting, /grants(-both-ways)?\.sh/)
    await site.run(granting)
    const commands = site.commandsOf(mode)
    doesNotMatch(commands.join('\n'), /grants(-both-ways)?\.sh/)
    await installLauncher(site.folder, repositoryRoot)
    if (isScript) {
      await site.run(`${plan} --force`)
      // Another process may listen on the default ports.
      const [first, second] = await freePorts(2)
      await site.run(
        `sed -i 's/:8090\\b/:${first}/; s/:8190\\b/:${second}/' ${mode}/node*.properties ${mode}/context.json`,
      )
    }
    return commands
  }

  async #assertReady(mode: Mode): Promise<void> {
    const { release, site } = this.#parts
    await site.awaitHealthy(mode, 1)
    // The standalone node of a plan has no authorizer, of which every release warns.
    const strict = mode === 'standalone' ? '' : '--strict'
    const check = `lockstep cutover --link from-source --dry-run ${strict} -o json --context ${mode}/context.json`
    const { checks }: ReadinessData = JSON.parse(await eventually(() => site.run(check), WAIT))
    const unknown = checks.flatMap(({ findings }) => findings).filter(({ code }) => code === 'GROUP_CONFIGS_UNKNOWN')
    deepStrictEqual([...new Set(unknown.map(({ status }) => status))], isBefore(release, '0.5.0') ? ['INFO'] : [])
  }

  /** The application finds its records and its offset at the destination, and can write there. */
  async #assertMoved(mode: Mode): Promise<void> {
    const { source, destination, site } = this.#parts
    const place =
      mode === 'standalone'
        ? { bootstrap: /^listeners=\w+:\/\/(.*)/m.exec(await site.read(`${mode}/node.properties`))?.[1] ?? '' }
        : { bootstrap: destination.side.bootstrap, auth: authOf('app') }
    const application = new TopicSide(source.side.driver, { ...place, dataDirectory: '' })
    await assertHoldsExactly(application, mode, await readCommitted(source.side, mode))
    const offsets = await application.call<Record<string, number[]>>('admin-groups', { op: 'offsets', group: mode })
    strictEqual(offsets[`${mode}-0`]?.[0], COMMITTED)
    await application.produce(mode, { records: [{ value: 'new' }] })
  }
}
