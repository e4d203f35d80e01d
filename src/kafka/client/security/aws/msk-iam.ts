/**
 * IAM authentication for Amazon MSK. The client presigns a `kafka-cluster:Connect` request with Signature Version 4,
 * and sends it as JSON (the AWS_MSK_IAM mechanism) or as a URL (an OAUTHBEARER token).
 */
import aws4 from 'aws4'
import type { ClientMechanism } from '../../../network/sasl/client-exchange.ts'
import type { SaslSettings } from '../sasl-settings.ts'
import { type AwsCredentials, awsCredentials } from './aws-credentials.ts'
import { signingRegion } from './signing-region.ts'

const PAYLOAD_VERSION = '2020_10_22'
const USER_AGENT = 'lockstep'
const SIGNATURE_LIFETIME_SECONDS = 900

export function mskIamClient(settings: SaslSettings): ClientMechanism {
  const presign = presigner(settings)
  const regionOf = signingRegion(settings, 'AWS_MSK_IAM')
  return {
    name: 'AWS_MSK_IAM',
    begin: host => ({
      async next(challenge) {
        if (challenge !== undefined) return undefined
        const { searchParams } = await presign(host, await regionOf(host))
        const signed = Object.fromEntries([...searchParams].map(([name, value]) => [name.toLowerCase(), value]))
        return Buffer.from(JSON.stringify({ version: PAYLOAD_VERSION, host, 'user-agent': USER_AGENT, ...signed }))
      },
    }),
  }
}

export function mskIamTokens(settings: SaslSettings): (host: string) => Promise<string> {
  const presign = presigner(settings)
  const regionOf = signingRegion(settings, 'OAUTHBEARER')
  return async host => {
    const region = await regionOf(host)
    const url = await presign(`kafka.${region}.amazonaws.com`, region)
    return Buffer.from(`${url}&User-Agent=${USER_AGENT}`).toString('base64url')
  }
}

function presigner(settings: SaslSettings): (host: string, region: string) => Promise<URL> {
  let credentials: (() => Promise<AwsCredentials>) | undefined
  return async (host, region) => {
    credentials ??= awsCredentials(settings, region)
    const keys = await credentials()
    const query = new URLSearchParams({
      Action: 'kafka-cluster:Connect',
      'X-Amz-Date': new Date(settings.clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, ''),
      'X-Amz-Expires': String(SIGNATURE_LIFETIME_SECONDS),
    })
    const { path } = aws4.sign({ service: 'kafka-cluster', region, host, path: `/?${query}`, signQuery: true }, keys)
    return new URL(`https://${host}${path}`)
  }
}
