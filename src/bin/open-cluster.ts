/** Connects the commands that need no node to a Kafka cluster. */
import { UsageError } from '../cli/usage-error.ts'
import { messageOf } from '../core/errors.ts'
import { readCommandConfig } from '../node/command-config.ts'
import { HostCluster } from '../tools/host-cluster/host-cluster.ts'

export interface ClusterOptions {
  readonly bootstrapServer: string
  readonly commandConfig?: string | undefined
  /** The option that gives `commandConfig`. */
  readonly flag?: string
}

/** The connections are closed when `use` ends. */
export async function withCluster<T>(
  { bootstrapServer, commandConfig, flag = '--command-config' }: ClusterOptions,
  use: (cluster: HostCluster) => Promise<T>,
): Promise<T> {
  const cluster = await readCommandConfig(commandConfig)
    .then(properties => clusterOf(properties.set('bootstrap.servers', bootstrapServer), commandConfig))
    .catch(error => Promise.reject(new UsageError(messageOf(error))))
  try {
    // A listener with TLS or SASL closes a plaintext connection without a reason.
    if (commandConfig === undefined)
      await cluster.topics([]).catch(cause => {
        const remedy = `If the cluster needs TLS or SASL, pass client properties in ${flag}.`
        throw new Error(`${messageOf(cause).replace(/\.$/, '')}. ${remedy}`, { cause })
      })
    return await use(cluster)
  } finally {
    await cluster.close()
  }
}

/** A command can take two client files, so the error names the one that is invalid. */
function clusterOf(properties: ReadonlyMap<string, string>, path: string | undefined): HostCluster {
  try {
    return new HostCluster(properties)
  } catch (cause) {
    throw path === undefined ? cause : new Error(`cannot connect with ${path}. ${messageOf(cause)}`, { cause })
  }
}
