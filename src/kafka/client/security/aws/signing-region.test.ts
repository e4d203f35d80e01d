/** The order of the places that name a region. DNS is replaced, and the metadata service is a loopback mock. */

import { deepEqual, equal, rejects } from 'node:assert/strict'
import { Resolver } from 'node:dns/promises'
import { test } from 'node:test'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { startFormEndpoint, temporaryFile } from '../fakes/credential-services.ts'
import { useMadeUpAwsEnvironment } from './fakes/iam-verifier.ts'
import { signingRegion } from './signing-region.ts'

const PROVIDER = 'software.amazon.msk.auth.iam.internals.region.Route53RegionProvider'
const plain = { properties: {}, options: new Map<string, string>(), clock: new ManualClock() }

test("a custom host name that contains a region overrides the node's, and the link's overrides both", async () => {
  useMadeUpAwsEnvironment()
  process.env['AWS_REGION'] = 'ap-south-2'
  for (const mechanism of ['AWS_MSK_IAM', 'OAUTHBEARER'] as const) {
    for (const [host, region] of Object.entries({
      'b-1.kafka.eu-west-1.corp.example': 'eu-west-1',
      'MSK-US-GOV-WEST-1A.example': 'us-gov-west-1',
      'b-1.from-us-east-1.abc.c2.kafka.eu-north-1.amazonaws.com': 'eu-north-1',
      'campus-west-1.dc-east-1.example': 'ap-south-2',
    }))
      equal(await signingRegion(plain, mechanism)(host), region)
    const ofLink = signingRegion({ ...plain, properties: { 'sasl.aws.region': 'sa-east-1' } }, mechanism)
    equal(await ofLink('kafka.eu-west-1.example'), 'sa-east-1')
  }
})

test("Amazon's region provider reads a TXT record, caches it, and keeps it while DNS fails", async t => {
  useMadeUpAwsEnvironment()
  process.env['AWS_REGION'] = 'ap-south-2'
  const records = new Map([
    ['region.kafka.example', '"eu-west-2"'],
    ['active.example', 'us-west-2'],
  ])
  t.mock.method(Resolver.prototype, 'resolveTxt', async (name: string) => {
    if (!records.has(name)) throw new Error('ENOTFOUND')
    return [[records.get(name)]]
  })
  const clock = new ManualClock()
  const using = (query: string) => ({ ...plain, clock, options: new Map([['awsMskRegionProvider', PROVIDER + query]]) })
  const byHost = signingRegion(using(''), 'AWS_MSK_IAM')
  deepEqual([await byHost('kafka.example'), await byHost('other.example')], ['eu-west-2', 'ap-south-2'])
  const named = using('?host=active.example; refresh.seconds=5')
  const host = 'kafka.us-east-1.example'
  equal(await signingRegion(named, 'AWS_MSK_IAM')(host), 'us-east-1')
  const ofToken = signingRegion(named, 'OAUTHBEARER')
  equal(await ofToken(host), 'us-west-2')
  records.set('active.example', 'us-east-2')
  equal(await ofToken(host), 'us-west-2')
  await clock.advance(5000)
  equal(await ofToken(host), 'us-east-2')
  records.clear()
  await clock.advance(5000)
  equal(await ofToken(host), 'us-east-2')
})

test("the node's region comes from its environment, then its profile, then its instance", async t => {
  useMadeUpAwsEnvironment()
  t.after(useMadeUpAwsEnvironment)
  const { env } = process
  const region = () => signingRegion(plain, 'AWS_MSK_IAM')('kafka.example')
  const metadata = await startFormEndpoint(t)
  metadata.body = 'ca-central-1'
  env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] = metadata.url
  await rejects(region(), /sasl\.aws\.region/)
  equal(metadata.requests.length, 0)
  env['AWS_EC2_METADATA_DISABLED'] = 'false'
  equal(await region(), 'ca-central-1')
  env['AWS_CONFIG_FILE'] = await temporaryFile(t, '[profile a]\r\nregion = eu-west-3\r\n[default]\nregion=me-south-1\n')
  equal(await region(), 'me-south-1')
  env['AWS_PROFILE'] = 'a'
  equal(await region(), 'eu-west-3')
  env['AWS_REGION'] = 'ap-south-2'
  equal(await region(), 'ap-south-2')
})
