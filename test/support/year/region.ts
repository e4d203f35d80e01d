/** One of a company's two regions: a secured Kafka cluster, its administrator, and the nodes of a plan's directory. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type RunningProcess, runTool, startProcess, type ToolResult } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { AUTHORIZER, passwordOf } from '../security/secured-cluster.ts'
import { type Certificates, replaceFile } from './certificates.ts'

export const WAIT = { timeoutMs: 90_000, intervalMs: 500 }
export const LINK = 'from-source'
const MECHANISM = 'SCRAM-SHA-256'

/** What both regions share. */
export interface Premises {
  readonly folder: string
  readonly driver: JavaDriver
  readonly certificates: Certificates
  /** The environment in which `lockstep` is the version that the company has installed. */
  env: NodeJS.ProcessEnv
}

const jaasOf = (user: string, password = passwordOf(user)): string =>
  `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`

export function startKafka(
  certificates: Certificates,
  brokers: number,
  superUsers: readonly string[],
): Promise<KafkaCluster> {
  const replicas = String(brokers)
  return KafkaCluster.start({
    version: '4.3.1',
    brokers: brokers === 1 ? 'combined' : { combined: brokers },
    kafkaDefaults: true,
    format: ['broker', 'admin'].flatMap(user => [
      '--add-scram',
      `${MECHANISM}=[name=${user},password=${passwordOf(user)}]`,
    ]),
    properties: {
      'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SSL',
      'listener.name.plaintext.scram-sha-256.sasl.jaas.config': jaasOf('broker'),
      'listener.name.plaintext.ssl.client.auth': 'requested',
      'listener.name.controller.ssl.client.auth': 'required',
      'sasl.enabled.mechanisms': MECHANISM,
      'sasl.mechanism.inter.broker.protocol': MECHANISM,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': certificates.brokerStore,
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': certificates.allAuthorities,
      'authorizer.class.name': AUTHORIZER,
      'super.users': ['CN=broker', 'broker', 'admin', ...superUsers].map(user => `User:${user}`).join(';'),
      'default.replication.factor': replicas,
      'offsets.topic.replication.factor': replicas,
      'transaction.state.log.replication.factor': replicas,
      'min.insync.replicas': brokers === 1 ? '1' : '2',
      'log.retention.check.interval.ms': '5000',
      // Without a snapshot, a restarted broker can lose all SCRAM users if one of them was deleted (ScramDelta.apply).
      'metadata.log.max.snapshot.interval.ms': '10000',
      'controller.quorum.fetch.timeout.ms': '6000',
      'controller.quorum.request.timeout.ms': '6000',
    },
  })
}

export class Region {
  readonly name: string
  readonly kafka: KafkaCluster
  /** The plan's directory with this region's nodes. */
  readonly directory: string
  /** By properties file. */
  readonly nodes = new Map<string, RunningProcess>()
  readonly purgedTopics = new Set<string>()
  readonly #premises: Premises
  #passwords = 0

  constructor(premises: Premises, name: 'east' | 'west', kafka: KafkaCluster) {
    this.#premises = premises
    this.name = name
    this.kafka = kafka
    this.directory = name === 'west' ? 'dr' : 'dr/failback'
  }

  get admin(): TopicSide {
    return this.as('admin')
  }

  get nodeFiles(): string[] {
    return globSync(join(this.#premises.folder, this.directory, 'node*.properties')).sort()
  }

  as(user: string): TopicSide {
    const { driver, certificates } = this.#premises
    const auth = {
      protocol: 'SASL_SSL',
      caFile: certificates.allAuthorities,
      mechanism: MECHANISM,
      user,
      password: passwordOf(user),
    } as const
    return new TopicSide(driver, { bootstrap: this.kafka.bootstrap, dataDirectory: '', auth })
  }

  async setUser(user: string, password = passwordOf(user)): Promise<void> {
    await this.#alter({ op: 'alter-scram', upsert: [[user, MECHANISM, 4096, password]] })
  }

  async deleteUser(user: string): Promise<void> {
    await this.admin.call('admin-security', { op: 'alter-scram', delete: [[user, MECHANISM]] })
  }

  async grant(acls: readonly Acl[]): Promise<void> {
    await this.#alter({ op: 'create-acls', acls })
  }

  async revoke(filters: readonly Acl[]): Promise<void> {
    await this.admin.call('admin-security', { op: 'delete-acls', filters })
  }

  /** Gives Lockstep's user a new password, and returns the function that updates its client file. */
  async changePassword(): Promise<() => void> {
    const [user, password] = [`lockstep-${this.name}`, `password-${++this.#passwords}`]
    await this.setUser(user, password)
    return () => this.writeClientFile(this.name, user, password)
  }

  writeClientFile(name: string, user: string, password?: string): void {
    const { folder, certificates } = this.#premises
    const lines = [
      'security.protocol=SASL_SSL',
      `sasl.mechanism=${MECHANISM}`,
      `sasl.jaas.config=${jaasOf(user, password)}`,
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${certificates.nodeTrust}`,
    ]
    replaceFile(join(folder, `${name}.properties`), `${lines.join('\n')}\n`)
  }

  /** Runs a command line against this region's nodes. */
  attempt(line: string): Promise<ToolResult> {
    const { folder: cwd, env } = this.#premises
    return runTool('sh', ['-c', `exec lockstep ${line} --context ${this.directory}/context.json`], {
      cwd,
      env,
      // A failback waits as long as its copies make progress, and for five minutes without any.
      timeoutMs: 900_000,
    })
  }

  async run(line: string): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(line)
    equal(status, 0, `${this.name}: ${line}\n${stdout}${stderr}`)
    return stdout
  }

  /** Starts the nodes that do not run, and waits until all are ready. */
  async startNodes(): Promise<void> {
    const { folder: cwd, env } = this.#premises
    for (const file of this.nodeFiles)
      if (!this.nodes.get(file)?.alive())
        this.nodes.set(
          file,
          await startProcess('sh', ['-c', `exec lockstep server --config ${file} >> ${file}.log 2>&1`], { cwd, env }),
        )
    for (const file of this.nodeFiles)
      await eventually(async () => {
        const response = await fetch(`${propertyOf(file, 'rest.listeners')}/readyz`)
        equal(response.status, 200, `${file}: ${await response.text()}`)
      }, WAIT)
  }

  /** Waits until every Kafka broker is in the ISR of all its partitions. */
  async awaitBrokers(): Promise<void> {
    const { bootstrap, brokers } = this.kafka
    const args = [
      '--bootstrap-server',
      bootstrap,
      '--command-config',
      join(this.#premises.folder, 'admin.properties'),
      '--describe',
    ]
    await eventually(
      async () => {
        const { status, out } = await this.#premises.driver.call<{ status: number; out: string }>('run-tool', {
          tool: 'org.apache.kafka.tools.TopicCommand',
          args,
        })
        equal(status, 0, out)
        for (const [line, replicas = '', isr = ''] of out.matchAll(/^.*Replicas: (\S*)\s+Isr: ([\d,]*)/gm))
          for (const { id } of brokers)
            ok(isr.split(',').includes(`${id}`) || !replicas.split(',').includes(`${id}`), line)
      },
      { ...WAIT, intervalMs: 2000 },
    )
  }

  async kill(): Promise<void> {
    await Promise.all([...this.kafka.nodes, ...this.nodes.values()].map(process => process.kill()))
  }

  #alter(request: object): Promise<void> {
    return eventually(
      async () =>
        deepEqual(new Set(Object.values(await this.admin.call<object>('admin-security', request))), new Set(['ok'])),
      WAIT,
    )
  }
}

export const propertyOf = (file: string, name: string): string | undefined =>
  readFileSync(file, 'utf8')
    .split('\n')
    .find(line => line.startsWith(`${name}=`))
    ?.slice(name.length + 1)
