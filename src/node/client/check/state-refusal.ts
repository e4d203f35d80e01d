/** Finds out whether a node's secret keys let it use the destination's link state. It writes nothing. */
import type { Environment } from '../../../destination/client/members/environment.ts'
import { clientStateTopicName } from '../../../destination/client/members/names.ts'
import { RemoteTopic } from '../../../destination/client/members/remote-topic.ts'
import type { SignedStateOptions } from '../../../destination/client/members/signed-state.ts'
import { StateReplica } from '../../../destination/client/members/state-replica.ts'
import { missingKeyIn } from '../../../link/index.ts'
import type { SecretBox, StateRecord } from '../../../link/ports/index.ts'

type Signing = Omit<SignedStateOptions, 'isMember'>

/** Names the cause and the remedy. Undefined if a node could start. Rejects if the state cannot be read. */
export async function stateRefusal(
  environment: Environment,
  secrets: SecretBox,
  signing: Signing,
): Promise<string | undefined> {
  const name = clientStateTopicName
  const { topics } = await environment.client.pool.metadata([name])
  if (topics.get(name)?.kind === 'missing') return undefined
  const topic = new RemoteTopic({ ...environment, name, cleanupPolicy: 'compact', configs: {} })
  await topic.refresh()
  const replay = async (options: Signing): Promise<{ records: StateRecord[]; refusal: string | undefined }> => {
    const replica = new StateReplica(environment, topic, { ...options, isMember: () => false })
    const batches: (readonly StateRecord[])[] = []
    replica.subscribe(records => batches.push(records))
    await replica.load().finally(() => replica.close())
    return { records: batches.flat(), refusal: replica.signed.refusal }
  }
  // The key in question may be the one that has signed the state, so every record counts.
  const { records } = await replay({ signatures: { sign: bytes => bytes, isGenuine: () => false } })
  return missingKeyIn(records, secrets) ?? (await replay(signing)).refusal
}
