/** A joined node checks the releases of the other nodes before it starts. */
import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage, lockstepBroker } from '../../broker/metadata/fakes/joined-images.ts'
import { nodeReleaseProblems } from './node-release-check.ts'

const image = joinedImage({ brokers: [javaBroker(1), lockstepBroker(1001), lockstepBroker(1002)] })
const problemsWith = (send: () => Promise<Response>): Promise<string[]> => nodeReleaseProblems(1001, image, { send })
const ready = (version?: string) => async (): Promise<Response> =>
  Response.json({ status: 'ready', reasons: [] }, { headers: version ? { 'x-lockstep-version': version } : {} })

test('another node is refused if it reports an older release, or none', async () => {
  match((await problemsWith(ready('0.5.0'))).join('|'), /^node 1002 runs release 0\.5\.0[^|]*$/)
  match((await problemsWith(ready())).join('|'), /^node 1002 runs a release before 0\.6\.0[^|]*$/)
  deepEqual(await problemsWith(ready('0.6.0')), [])
})

test('a node that is down does not delay the start, whether or not a proxy responds for it', async () => {
  deepEqual(await problemsWith(() => Promise.reject(new Error('connect ECONNREFUSED'))), [])
  deepEqual(await problemsWith(async () => Response.json({ status: 502 }, { status: 502 })), [])
})
