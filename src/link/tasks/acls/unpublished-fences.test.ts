/** Which ACLs of a peer may belong to a write fence that it has not published yet. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from '../../fakes/acl-notation.ts'
import { StatusContents } from '../../remote/status/status-contents.ts'
import { unpublishedFences } from './unpublished-fences.ts'

test('a peer whose first publication is incomplete may be in client mode', () => {
  const desired = { link: () => ({ mode: 'BIDIRECTIONAL' }), ownsAcl: () => false, mirror: () => undefined }
  const parts = { desired, destination: { topic: (name: string) => ({ name }) } }
  const mayBeFence = unpublishedFences(parts as never, 'id' as never, { kind: 'read', contents: new StatusContents() })
  equal(mayBeFence(parse('DENY app WRITE TOPIC orders'), false), true)
  equal(mayBeFence(parse('ALLOW app WRITE TOPIC orders'), false), false)
})
