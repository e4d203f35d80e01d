/** Checks IAM authentication messages in place of Amazon MSK, with the AWS SDK's signer as an independent reference. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { createHash, createHmac } from 'node:crypto'
import { SignatureV4 } from '@smithy/signature-v4'
import type { AwsCredentials } from '../aws-credentials.ts'

export interface ExpectedSignature {
  readonly host: string
  readonly region: string
  readonly credentials: AwsCredentials
}

class Sha256 {
  readonly #hash: ReturnType<typeof createHash | typeof createHmac>

  constructor(secret?: unknown) {
    this.#hash = secret === undefined ? createHash('sha256') : createHmac('sha256', secret as Uint8Array)
  }

  update(data: unknown): void {
    this.#hash.update(data as Uint8Array)
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest()
  }
}

/** Rejects unless `message`, of AWS_MSK_IAM or OAUTHBEARER, has exactly the fields that the reference signs. */
export async function verifyIamMessage(message: string, expected: ExpectedSignature): Promise<void> {
  const token = /auth=Bearer ([\w-]+)/.exec(message)?.[1]
  if (token === undefined) {
    const { version, host, 'user-agent': agent, ...signed } = JSON.parse(message)
    deepEqual([version, host, typeof agent], ['2020_10_22', expected.host, 'string'])
    const reference = Object.entries(await referenceQuery(signed['x-amz-date'], expected))
    deepEqual(signed, Object.fromEntries(reference.map(([name, value]) => [name.toLowerCase(), value])))
    return
  }
  const { host, searchParams } = new URL(Buffer.from(token, 'base64url').toString())
  const { 'User-Agent': agent, ...signed } = Object.fromEntries(searchParams)
  ok(agent)
  equal(host, `kafka.${expected.region}.amazonaws.com`)
  deepEqual(signed, await referenceQuery(signed['X-Amz-Date'] ?? '', { ...expected, host }))
}

async function referenceQuery(date: string, { host, region, credentials }: ExpectedSignature): Promise<object> {
  const signer = new SignatureV4({ service: 'kafka-cluster', region, credentials, sha256: Sha256 })
  const query = { Action: 'kafka-cluster:Connect' }
  const request = { method: 'GET', protocol: 'https:', hostname: host, path: '/', headers: { host }, query }
  const signingDate = new Date(date.replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'))
  return (await signer.presign(request, { signingDate, expiresIn: 900 })).query ?? {}
}

/** Replaces this process's AWS settings with made-up keys, so that no test looks for the machine's credentials. */
export function useMadeUpAwsEnvironment(): AwsCredentials {
  const keys = { accessKeyId: 'MADEUPNODEKEY', secretAccessKey: 'made/up+secret' }
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  })
  return keys
}
