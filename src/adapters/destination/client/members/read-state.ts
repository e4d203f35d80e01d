/** Reads the state of client mode once, without joining the nodes' group. It writes nothing. */
import type { StateRecord } from '../../../../link/ports/index.ts'
import type { Environment } from './environment.ts'
import { clientStateTopicName } from './names.ts'
import { RemoteTopic } from './remote-topic.ts'
import type { SignedStateOptions } from './signed-state.ts'
import { StateReplica } from './state-replica.ts'

export type Signing = Omit<SignedStateOptions, 'isMember'>

export interface ReadState {
  /** The engine's, in their order. */
  readonly records: readonly StateRecord[]
  readonly stored: ReadonlyMap<string, Buffer>
  /** Why a node with these signatures could not write the state. */
  readonly refusal: string | undefined
}

/** With no genuine signature, every record counts. */
const WITHOUT_KEY: Signing = { signatures: { sign: bytes => bytes, isGenuine: () => false } }

export async function readState(environment: Environment, signing: Signing = WITHOUT_KEY): Promise<ReadState> {
  const topic = new RemoteTopic({ ...environment, name: clientStateTopicName, cleanupPolicy: 'compact', configs: {} })
  await topic.refresh()
  const replica = new StateReplica(environment, topic, { ...signing, isMember: () => false })
  const batches: (readonly StateRecord[])[] = []
  replica.subscribe(records => batches.push(records))
  await replica.load().finally(() => replica.close())
  return { records: batches.flat(), stored: replica.stored, refusal: replica.signed.refusal }
}
