/** Links of release 0.1.0 may keep their trust store in the node's data directory. */
import { doesNotReject, rejects } from 'node:assert/strict'
import { mkdtempDisposable, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkFile, checkStore, LinkAccessError } from './link-access.ts'

test("a store in the data directory is usable as a store only, and the node's own files never", async () => {
  await using data = await mkdtempDisposable(join(tmpdir(), 'lockstep-stores-'))
  const at = (name: string) => join(data.path, name)
  for (const name of ['ca.pem', 'secret.pem', '0.log']) await writeFile(at(name), '')
  await symlink(at('0.log'), at('link.pem'))
  const access = { nodePaths: [data.path, at('secret.pem')] }
  await doesNotReject(checkStore(access, 'the store', at('ca.pem')))
  await rejects(checkFile(access, 'the reference', at('ca.pem')), LinkAccessError)
  for (const name of ['secret.pem', '0.log', 'link.pem'])
    await rejects(checkStore(access, 'the store', at(name)), LinkAccessError)
})
