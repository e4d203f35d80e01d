/** Finds out whether a node's secret keys let it use the destination's link state. It writes nothing. */
import type { Environment } from '../../../adapters/destination/client/members/environment.ts'
import { clientStateTopicName } from '../../../adapters/destination/client/members/names.ts'
import { readState, type Signing } from '../../../adapters/destination/client/members/read-state.ts'
import { missingKeyIn } from '../../../link/index.ts'
import type { SecretBox } from '../../../link/ports/index.ts'

/** Names the cause and the remedy. Undefined if a node could start. Rejects if the state cannot be read. */
export async function stateRefusal(
  environment: Environment,
  secrets: SecretBox,
  signing: Signing,
): Promise<string | undefined> {
  const { topics } = await environment.client.pool.metadata([clientStateTopicName])
  if (topics.get(clientStateTopicName)?.kind === 'missing') return undefined
  // The key in question may be the one that has signed the state, so every record counts at first.
  const { records } = await readState(environment)
  return missingKeyIn([...records], secrets) ?? (await readState(environment, signing)).refusal
}
