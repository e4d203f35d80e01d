/** Compares a node's secret keys with those that the destination's link state uses. It writes nothing. */
import type { Environment } from '../../../destination/client/members/environment.ts'
import { clientStateTopicName } from '../../../destination/client/members/names.ts'
import { RemoteTopic } from '../../../destination/client/members/remote-topic.ts'
import { StateReplica } from '../../../destination/client/members/state-replica.ts'
import { missingKeyIn } from '../../../link/index.ts'
import type { SecretBox, StateRecord } from '../../../link/ports/index.ts'

/** Names the missing keys and the remedy. Undefined if none is missing. Rejects if the state cannot be read. */
export async function missingSecretKey(environment: Environment, secrets: SecretBox): Promise<string | undefined> {
  const name = clientStateTopicName
  const { topics } = await environment.client.pool.metadata([name])
  if (topics.get(name)?.kind === 'missing') return undefined
  const topic = new RemoteTopic({ ...environment, name, cleanupPolicy: 'compact', configs: {} })
  await topic.refresh()
  // The key in question may be the one that has signed the state, so every record counts.
  const signatures = { sign: (bytes: Buffer): Buffer => bytes, isGenuine: (): boolean => false }
  const replica = new StateReplica(environment, topic, { signatures, isMember: () => false })
  const batches: (readonly StateRecord[])[] = []
  replica.subscribe(records => batches.push(records))
  await replica.load().finally(() => replica.close())
  return missingKeyIn(batches.flat(), secrets)
}
