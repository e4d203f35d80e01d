/** Connects the commands that need no node to a Kafka cluster. */
import { UsageError } from '../cli/usage-error.ts'
import { messageOf } from '../core/errors.ts'
import { HostCluster } from '../kill-switch/host-cluster.ts'
import { readCommandConfig } from '../node/command-config.ts'

export interface ClusterOptions {
  readonly bootstrapServer: string
  readonly commandConfig?: string | undefined
}

/** The connections are closed when `use` ends. */
export async function withCluster<T>(
  { bootstrapServer, commandConfig }: ClusterOptions,
  use: (cluster: HostCluster) => Promise<T>,
): Promise<T> {
  const cluster = await readCommandConfig(commandConfig)
    .then(properties => new HostCluster(properties.set('bootstrap.servers', bootstrapServer)))
    .catch(error => Promise.reject(new UsageError(messageOf(error))))
  return await use(cluster).finally(() => cluster.close())
}
