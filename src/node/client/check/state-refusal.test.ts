/** The secret key of `--check`, against a state topic on a broker in memory. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { BenchProcess } from '../../../adapters/destination/client/members/fakes/bench-process.ts'
import { MembersBench, signaturesOf } from '../../../adapters/destination/client/members/fakes/members-bench.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { silentLogger as logger } from '../../../core/logger.ts'
import { CreateTopicsApi } from '../../../kafka/protocol/messages/19-create-topics.ts'
import { coordinatorStateRecord } from '../../../link/state/records/record-codec.ts'
import { SecretKeyBox } from '../../secret-key-box.ts'
import { stateRefusal } from './state-refusal.ts'

const signatures = signaturesOf('key')

test('any key suits a new cluster, and a cluster with link state needs its own', async t => {
  const bench = await MembersBench.start(t)
  const { client, clock, sent } = new BenchProcess(bench.broker, bench.clock)
  const check = (...keys: [Buffer, ...Buffer[]]) =>
    bench.settled(
      stateRefusal({ client, clock, random: seededRandom(1), logger }, new SecretKeyBox(keys), { signatures }),
    )
  const [own, other] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)]
  equal(await check(other), undefined)
  const { stateLog } = await bench.join(1)
  equal(await check(other), undefined)
  const { keyId } = new SecretKeyBox([own])
  await bench.settled(stateLog.open(() => {}))
  await bench.settled(stateLog.append([coordinatorStateRecord(keyId)]))
  match((await check(other)) ?? '', new RegExp(`uses secret key ${keyId}, .*lockstep.secret.key.file`))
  equal(await check(own), undefined)
  equal(await check(other, own), undefined)
  equal(sent.includes(CreateTopicsApi.key), false)
})

test('records of a node without a known signature are a problem, unless the policy decides about them', async t => {
  const bench = await MembersBench.start(t)
  const { client, clock } = new BenchProcess(bench.broker, bench.clock)
  const environment = { client, clock, random: seededRandom(1), logger }
  const secrets = new SecretKeyBox([Buffer.alloc(32, 1)])
  const check = (unsignedPolicy: 'refuse' | 'accept') =>
    bench.settled(stateRefusal(environment, secrets, { signatures, unsignedPolicy }))
  await bench.settled((await bench.join(1)).close())
  equal(await check('refuse'), undefined)
  await bench.settled((await bench.join(2, 'another key')).close())
  match((await check('refuse')) ?? '', /no signature of a key that this node has.*unsigned.state.policy/)
  equal(await check('accept'), undefined)
})
