/** IAM messages and their credentials, with made-up keys and a loopback STS. Host names are signed, never contacted. */

import { deepEqual, equal, match, rejects, throws } from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { test } from 'node:test'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { startFormEndpoint, temporaryFile } from '../fakes/credential-services.ts'
import { requirePackage } from '../optional-package.ts'
import { mechanismOf } from '../sasl-mechanism.ts'
import { useMadeUpAwsEnvironment, verifyIamMessage } from './fakes/iam-verifier.ts'

const broker = { host: 'b-1.orders.abc123.c2.kafka.eu-west-1.amazonaws.com', region: 'eu-west-1' }
const MINUTE_MS = 60_000

function client(options = '', properties: Record<string, string> = {}) {
  const clock = new ManualClock()
  const jaas = `software.amazon.msk.auth.iam.IAMLoginModule required ${options};`
  const mechanism = mechanismOf({ 'sasl.mechanism': 'AWS_MSK_IAM', 'sasl.jaas.config': jaas, ...properties }, clock)
  return { clock, message: async (host = broker.host) => String(await mechanism.begin(host).next(undefined)) }
}

test('both mechanisms produce the signature that the AWS SDK produces', async () => {
  const credentials = { ...useMadeUpAwsEnvironment(), sessionToken: 'a+b/c==' }
  process.env['AWS_SESSION_TOKEN'] = credentials.sessionToken
  const oauth = {
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.login.callback.handler.class': 'software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler',
  }
  for (const properties of [{}, oauth]) {
    const message = await client('', properties).message()
    await verifyIamMessage(message, { ...broker, credentials })
    await rejects(verifyIamMessage(message, { ...broker, credentials: { ...credentials, secretAccessKey: 'other' } }))
  }
})

test("the region comes from the broker's host name, or else from the environment", async () => {
  const credentials = useMadeUpAwsEnvironment()
  await rejects(client().message('kafka.example'), /contains no AWS region. Set AWS_REGION/)
  process.env['AWS_REGION'] = 'ap-south-2'
  for (const [host, region] of Object.entries({
    'kafka.example': 'ap-south-2',
    'boot-abc.c1.kafka-serverless.us-gov-west-1.amazonaws.com': 'us-gov-west-1',
    'b-2.my-orders-1.abc.c3.kafka.cn-north-1.amazonaws.com.cn': 'cn-north-1',
  }))
    await verifyIamMessage(await client().message(host), { host, region, credentials })
})

test('a named profile is read again after rotation, and a missing one is an error', async t => {
  useMadeUpAwsEnvironment()
  const file = await temporaryFile(t, '')
  process.env['AWS_SHARED_CREDENTIALS_FILE'] = file
  const { message } = client('awsProfileName="link"')
  await rejects(message(), /cannot obtain AWS credentials.*link/)
  for (const accessKeyId of ['FIRST', 'SECOND']) {
    await writeFile(file, `[link]\naws_access_key_id=${accessKeyId}\naws_secret_access_key=s\n`)
    await verifyIamMessage(await message(), { ...broker, credentials: { accessKeyId, secretAccessKey: 's' } })
  }
})

test('the credentials of a role are renewed before they expire, and used until then if STS fails', async t => {
  useMadeUpAwsEnvironment()
  const sts = await startFormEndpoint(t)
  process.env['AWS_ENDPOINT_URL_STS'] = sts.url
  const role = 'arn:aws:iam::000000000000:role/link'
  const { clock, message } = client(
    `awsRoleArn="${role}" awsRoleExternalId="ext" awsRoleAccessKeyId="LINKKEY" awsRoleSecretAccessKey="s"`,
  )
  const issue = (accessKeyId: string) => {
    sts.body = `<AssumeRoleResponse><AssumeRoleResult><Credentials>
      <AccessKeyId>${accessKeyId}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
      <Expiration>${new Date(clock.nowMs() + 60 * MINUTE_MS).toISOString()}</Expiration>
      </Credentials></AssumeRoleResult></AssumeRoleResponse>`
    return { ...broker, credentials: { accessKeyId, secretAccessKey: 's', sessionToken: 't' } }
  }
  const first = issue('FIRST')
  await verifyIamMessage(await message(), first)
  await clock.advance(40 * MINUTE_MS)
  await verifyIamMessage(await message(), first)
  equal(sts.requests.length, 1)

  await clock.advance(10 * MINUTE_MS)
  const second = issue('SECOND')
  await verifyIamMessage(await message(), second)
  for (const { authorization = '', form } of sts.requests) {
    match(authorization, /Credential=LINKKEY\/\d+\/eu-west-1\/sts\//)
    deepEqual([form['RoleArn'], form['ExternalId'], form['RoleSessionName']], [role, 'ext', 'aws-msk-iam-auth'])
  }

  sts.status = 403
  sts.body = '<ErrorResponse><Error><Code>AccessDenied</Code><Message>not authorized</Message></Error></ErrorResponse>'
  await clock.advance(55 * MINUTE_MS)
  await verifyIamMessage(await message(), second)
  await clock.advance(5 * MINUTE_MS)
  await rejects(message(), /cannot obtain AWS credentials: not authorized/)
})

test('a missing optional package is reported with the command that installs it', () => {
  throws(
    () => requirePackage('not-installed', 'IAM'),
    /IAM needs the optional package.*Run "npm ci --include=dev --prefix /,
  )
})
