/** Everything in a Kafka cluster in which Lockstep could leave a trace, as Kafka's own clients and tools show it. */
import { equal, ok } from 'node:assert/strict'
import type { TopicSide } from '../scenarios/topic-side.ts'

type Configs = Record<string, string | null>

export interface Inventory {
  /** Without Kafka's internal topics, which a broker creates on first use. */
  readonly topics: Record<string, { readonly replicaCounts: readonly number[]; readonly configs: Configs }>
  readonly underReplicated: readonly string[]
  readonly reassignments: number
  readonly acls: readonly string[]
  readonly groups: readonly string[]
  /** The ids of all registered brokers, including fenced ones. */
  readonly brokers: readonly number[]
  /** The dynamic configs, by `BROKER/NAME`. The broker is empty for a cluster-wide default. */
  readonly brokerConfigs: Configs
}

const KAFKA_TOPICS = ['__consumer_offsets', '__transaction_state']
const BROKER_RESOURCE = 4

/** `admin` is a super user, and `commandConfig` the file with its client properties. */
export async function inventoryOf(admin: TopicSide, commandConfig: string): Promise<Inventory> {
  const topics: Inventory['topics'] = {}
  const underReplicated: string[] = []
  for (const name of await admin.call<string[]>('admin-topics', { op: 'list', internal: true })) {
    const { partitions } = await admin.describe(name)
    for (const { partition, replicas, isr } of partitions)
      if (isr.length < replicas.length) underReplicated.push(`${name}-${partition}`)
    if (KAFKA_TOPICS.includes(name)) continue
    const entries = await admin.call<Record<string, [string | null]>>('admin-topics', { op: 'configs', name })
    const configs = Object.fromEntries(Object.entries(entries).map(([key, [value]]) => [key, value]))
    topics[name] = { replicaCounts: partitions.map(({ replicas }) => replicas.length), configs }
  }
  return {
    topics,
    underReplicated,
    reassignments: await admin.call('admin-cluster', { op: 'reassignments' }),
    acls: await aclsOf(admin),
    groups: (await admin.call<[id: string][]>('admin-groups', { op: 'list' })).map(([id]) => id),
    brokers: await registeredBrokers(admin, commandConfig),
    brokerConfigs: await brokerConfigsOf(admin),
  }
}

export const aclsOf = async (admin: TopicSide): Promise<string[]> =>
  (await admin.call<string[]>('admin-security', { op: 'acls', filter: [] })).toSorted()

export async function registeredBrokers({ driver, bootstrap }: TopicSide, commandConfig: string): Promise<number[]> {
  const connection = ['--bootstrap-server', bootstrap, '--command-config', commandConfig]
  const { status, out, err } = await driver.call<{ status: number; out: string; err: string }>('run-tool', {
    tool: 'org.apache.kafka.tools.ClusterTool',
    args: ['list-endpoints', ...connection, '--include-fenced-brokers'],
  })
  equal(status, 0, out + err)
  return (out.match(/^\d+(?= )/gm) ?? []).map(Number).sort((a, b) => a - b)
}

/** Only a broker itself describes its configs, so those of a removed one are visible in the metadata log alone. */
async function brokerConfigsOf(admin: TopicSide): Promise<Configs> {
  const files = await admin.files('__cluster_metadata', 0, ['.log'])
  const request = { files, args: ['--cluster-metadata-decoder'] }
  const { output } = await admin.driver.call<{ output: string[] }>('dump-log', request)
  const records = output.flatMap(line => /\{"type":"CONFIG_RECORD".*/.exec(line) ?? [])
  ok(records.length > 0, 'the metadata log has no config record')
  const configs: Configs = {}
  for (const text of records) {
    const { resourceType, resourceName, name, value } = JSON.parse(text).data
    if (resourceType !== BROKER_RESOURCE) continue
    if (value === null) delete configs[`${resourceName}/${name}`]
    else configs[`${resourceName}/${name}`] = value
  }
  return configs
}
