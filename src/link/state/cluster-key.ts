/**
 * Compares this node's secret keys with the cluster key, whose id the link coordinator records in the state topic.
 *
 * A node without the cluster key may coordinate, so that failover never depends on a key. It may be merely
 * misconfigured, though, so it neither records its own key nor encrypts with it until an operator resets the key.
 */
import type { UnreadableSecret } from '../api/engine-api.ts'
import { linkError } from '../api/errors.ts'
import { type SecretBox, type StateRecord, sealedParts } from '../ports/index.ts'
import { DesiredState } from './desired-state.ts'
import { decodeStateRecord } from './records/record-codec.ts'

type KeyState = Pick<DesiredState, 'secretKeyId' | 'links'>
type Keys = Pick<SecretBox, 'knows'> | undefined

const REMEDY =
  'add that key to lockstep.secret.key.file or, if it is lost, ' +
  'run `lockstep link reset-secret-key` and set the passwords again'

const missingClusterKey = ({ secretKeyId }: KeyState, secrets: Keys): string | undefined =>
  secretKeyId === undefined || secrets?.knows(secretKeyId) ? undefined : secretKeyId

/** The link properties that are encrypted with a key that this node does not have. */
export function unreadableSecrets(desired: KeyState, secrets: Keys): UnreadableSecret[] {
  return [...desired.links()].flatMap(({ name: link, configs }) =>
    [...configs].flatMap(([property, text]) => {
      const keyId = sealedParts(text)?.keyId
      return keyId === undefined || secrets?.knows(keyId) ? [] : [{ link, property, keyId }]
    }),
  )
}

/** Names the keys that the cluster uses and this node lacks. Undefined if it has them all. */
export function missingKeyWarning(desired: KeyState, secrets: Keys): string | undefined {
  const ids = [missingClusterKey(desired, secrets) ?? [], unreadableSecrets(desired, secrets).map(({ keyId }) => keyId)]
  const missing = [...new Set(ids.flat())]
  if (missing.length === 0) return undefined
  return `the cluster uses secret key ${missing.join(', ')}, which this node does not have: ${REMEDY}`
}

/** Like `missingKeyWarning`, for the records of a state topic that no engine has replayed. */
export function missingKeyIn(records: readonly StateRecord[], secrets: Keys): string | undefined {
  const desired = new DesiredState()
  for (const record of records) desired.apply(decodeStateRecord(record))
  return missingKeyWarning(desired, secrets)
}

/** The key id that a new coordinator records. A missing key's id is repeated, or compaction would remove it. */
export const keyIdToRecord = (desired: KeyState, secrets: SecretBox | undefined): string | undefined =>
  missingClusterKey(desired, secrets) ?? secrets?.keyId

/** Wraps `secrets` so that it refuses to encrypt while this node lacks the cluster key. */
export function requiringClusterKey(desired: KeyState, secrets: SecretBox): SecretBox {
  return {
    keyId: secrets.keyId,
    knows: keyId => secrets.knows(keyId),
    open: (property, sealed) => secrets.open(property, sealed),
    seal(property, text) {
      const missing = missingClusterKey(desired, secrets)
      if (missing === undefined) return secrets.seal(property, text)
      const problem =
        `cannot be stored, because the link coordinator does not have ` +
        `the cluster's secret key ${missing}: ${REMEDY}`
      throw linkError('LINK_CONFIG_INVALID', { key: property, problem })
    },
  }
}
