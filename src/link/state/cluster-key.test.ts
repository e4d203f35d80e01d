/** What a node may record and encrypt, depending on whether it has the cluster key. */
import { equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { type SecretBox, sealedText } from '../ports/index.ts'
import { keyIdToRecord, requiringClusterKey } from './cluster-key.ts'
import { DesiredState } from './desired-state.ts'

const boxWith = (keyId: string, ...older: string[]): SecretBox => ({
  keyId,
  knows: id => [keyId, ...older].includes(id),
  seal: (_property, text) => sealedText(keyId, text),
  open: (_property, sealed) => sealed,
})

test('a coordinator records its own key only in a new cluster or when it has the previous key', () => {
  const desired = new DesiredState()
  equal(keyIdToRecord(desired, boxWith('new')), 'new')
  desired.apply({ kind: 'coordinator', keyId: 'old' })
  equal(keyIdToRecord(desired, boxWith('new', 'old')), 'new')
  equal(keyIdToRecord(desired, boxWith('new')), 'old')
})

test('a node without the cluster key encrypts nothing until the key is reset', () => {
  const desired = new DesiredState()
  const secrets = requiringClusterKey(desired, boxWith('new'))
  desired.apply({ kind: 'coordinator', keyId: 'old' })
  throws(() => secrets.seal('ssl.key.password', 'a'), /secret key old.*lockstep link reset-secret-key/)
  desired.apply({ kind: 'coordinator', keyId: 'new' })
  equal(secrets.seal('ssl.key.password', 'a'), 'sealed:1:new:a')
})
