/** A distributed Kafka Connect worker with the file connectors, and exactly-once support for sources. */
import { ok } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startProcess } from '../child-process.ts'
import type { ClientPlace } from '../clients/client-record.ts'
import { javaProperties } from '../clients/client-security.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { classArchive, quickJvm } from '../kafka/class-archive.ts'
import { fileConnectorJars, kafkaJars } from '../kafka/jars.ts'
import { writeProperties } from '../properties-file.ts'

const VERSION = '4.3.1'

/** The names of its topics, groups and transactional ids begin with `connect-`. */
const WORKER_PROPERTIES = {
  'group.id': 'connect-workers',
  'config.storage.topic': 'connect-configs',
  'offset.storage.topic': 'connect-offsets',
  'status.storage.topic': 'connect-status',
  'config.storage.replication.factor': '-1',
  'offset.storage.replication.factor': '-1',
  'status.storage.replication.factor': '-1',
  'offset.storage.partitions': '2',
  'status.storage.partitions': '2',
  'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
  'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
  'exactly.once.source.support': 'enabled',
  'consumer.isolation.level': 'read_committed',
  'offset.flush.interval.ms': '500',
  // By default the worker waits five minutes for the previous owner of the connectors.
  'scheduled.rebalance.max.delay.ms': '0',
  'plugin.discovery': 'service_load',
}

export interface ConnectWorker {
  /** Waits until the worker has started, and creates a connector. */
  readonly create: (name: string, config: Readonly<Record<string, string>>) => Promise<void>
  readonly output: () => string
  readonly close: () => Promise<void>
}

export async function startConnectWorker(
  { bootstrap, auth }: ClientPlace,
  properties: Readonly<Record<string, string>> = {},
): Promise<ConnectWorker> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-connect-'))
  const file = join(folder, 'worker.properties')
  const listeners = `http://127.0.0.1:${(await freePorts(1))[0]}`
  const security = ['', 'producer.', 'consumer.', 'admin.'].flatMap(prefix =>
    Object.entries(javaProperties(auth)).map(([name, value]) => [prefix + name, value]),
  )
  const addresses = { 'bootstrap.servers': bootstrap, listeners }
  await writeProperties(file, { ...WORKER_PROPERTIES, ...addresses, ...Object.fromEntries(security), ...properties })
  const jars = [await kafkaJars(VERSION), await fileConnectorJars(VERSION)].map(jars => join(jars, '*'))
  const jvm = [
    '-Xmx256m',
    ...quickJvm,
    ...(await classArchive(VERSION)),
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
  ]
  const main = ['-cp', jars.join(':'), 'org.apache.kafka.connect.cli.ConnectDistributed', file]
  const { output, kill } = await startProcess('java', [...jvm, ...main])
  return {
    create: (name, config) =>
      eventually(
        async () => {
          const request = {
            method: 'PUT',
            headers: { 'content-type': 'application/json' },
            body: JSON.stringify(config),
          }
          const response = await fetch(`${listeners}/connectors/${name}/config`, request)
          ok(response.ok, await response.text())
        },
        { intervalMs: 500 },
      ),
    output,
    close: () => kill().then(() => rm(folder, { recursive: true, force: true })),
  }
}
