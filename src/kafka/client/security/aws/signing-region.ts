/** Finds the region for which IAM authentication is signed, from the same places as Amazon's Java library. */
import { Resolver } from 'node:dns/promises'
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { isAwsRegion, route53Parameters } from '../../../../core/aws-region.ts'
import { AuthenticationAborted } from '../../../network/sasl/client-exchange.ts'
import type { SaslSettings } from '../sasl-settings.ts'

type RegionSource = (host: string) => Promise<string | undefined> | string | undefined

const AMAZON_HOST = /\.([a-z]{2,4}(?:-[a-z]+)+-\d+)\.(?:vpce\.)?(?:amazonaws\.[a-z.]+|api\.aws|on\.aws)$/
/** In a custom name only an existing region counts, because `dc-east-1` has the same form. */
const REGIONS = `
  af-south-1 ap-east-[12] ap-northeast-[1-3] ap-south-[12] ap-southeast-[1-7] ca-central-1 ca-west-1 cn-north-1
  cn-northwest-1 eu-central-[12] eu-north-1 eu-south-[12] eu-west-[1-3] eusc-de-east-1 il-central-1 me-central-1
  me-south-1 mx-central-1 sa-east-1 us-east-[12] us-gov-east-1 us-gov-west-1 us-west-[12]`
const CUSTOM_HOST = new RegExp(`(?<![a-z])(${REGIONS.trim().split(/\s+/).join('|')})(?!\\d)`)
const LOOKUP_TIMEOUT_MS = 1000
const REFRESH_SECONDS_DEFAULT = 60

/**
 * The returned function rejects with AuthenticationAborted. As in Amazon's library, a region provider overrides a
 * custom host name for OAUTHBEARER, but not for AWS_MSK_IAM.
 */
export function signingRegion(
  settings: SaslSettings,
  mechanism: 'AWS_MSK_IAM' | 'OAUTHBEARER',
): (host: string) => Promise<string> {
  const customHost: RegionSource = host => CUSTOM_HOST.exec(host)?.[1]
  const provider = route53Provider(settings)
  let ofInstance: string | undefined
  const sources: readonly RegionSource[] = [
    () => settings.properties['sasl.aws.region'],
    host => AMAZON_HOST.exec(host)?.[1],
    ...(mechanism === 'OAUTHBEARER' ? [provider, customHost] : [customHost, provider]),
    () => process.env['AWS_REGION'] || process.env['AWS_DEFAULT_REGION'],
    () => profileRegion('AWS_SHARED_CREDENTIALS_FILE', 'credentials'),
    () => profileRegion('AWS_CONFIG_FILE', 'config'),
    async () => {
      ofInstance ??= await instanceRegion().catch(() => undefined)
      return ofInstance
    },
  ]
  return async host => {
    for (const source of sources) {
      const region = (await source(host.toLowerCase()))?.trim()
      if (region && isAwsRegion(region)) return region
    }
    throw new AuthenticationAborted(
      `the host name ${host} contains no AWS region. ` +
        `Set AWS_REGION in the node's environment, or the property sasl.aws.region`,
    )
  }
}

/** The JAAS option `awsMskRegionProvider`, if it names Amazon's provider, which reads a DNS TXT record. */
function route53Provider({ options, clock }: SaslSettings): RegionSource {
  const parameters = route53Parameters(options)
  if (!parameters) return () => undefined
  const seconds = Number.parseInt(parameters.get('refresh.seconds') ?? '', 10)
  const refreshMs = 1000 * (Number.isNaN(seconds) ? REFRESH_SECONDS_DEFAULT : seconds)
  const cache = new Map<string, { region: string | undefined; untilMs: number }>()
  return async host => {
    const name = parameters.get('host') ?? `region.${host}`
    const cached = cache.get(name)
    if (cached && clock.monotonicMs() < cached.untilMs) return cached.region
    try {
      const [record] = await new Resolver({ timeout: LOOKUP_TIMEOUT_MS, tries: 2 }).resolveTxt(name)
      const region = record?.join('').replaceAll('"', '')
      cache.set(name, { region, untilMs: clock.monotonicMs() + refreshMs })
      return region
    } catch {
      // A signature for the node's region would be denied, and a DNS outage would look like bad credentials.
      return cached?.region
    }
  }
}

async function profileRegion(variable: string, fileName: string): Promise<string | undefined> {
  const text = await readFile(process.env[variable] || join(homedir(), '.aws', fileName), 'utf8').catch(() => '')
  const profile = process.env['AWS_PROFILE'] || 'default'
  const section = text
    .split(/^(?=\[)/m)
    .find(part => /^\[\s*(?:profile\s+)?([^\]\s]+)\s*\]/.exec(part)?.[1] === profile)
  return /^region[ \t]*=[ \t]*([\w-]+)/m.exec(section ?? '')?.[1]
}

/** The region of the EC2 instance, from version 2 of its metadata service. */
async function instanceRegion(): Promise<string | undefined> {
  const { env } = process
  if (env['AWS_EC2_METADATA_DISABLED']?.toLowerCase() === 'true') return undefined
  const isIpv6 = env['AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE']?.toLowerCase() === 'ipv6'
  const endpoint =
    env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] || `http://${isIpv6 ? '[fd00:ec2::254]' : '169.254.169.254'}`
  const request = async (method: string, path: string, headers: Record<string, string>): Promise<string> => {
    const signal = AbortSignal.timeout(LOOKUP_TIMEOUT_MS)
    const response = await fetch(new URL(path, endpoint), { method, headers, signal, redirect: 'error' })
    const body = await response.text()
    if (!response.ok) throw new Error(`the instance metadata service returned ${response.status}`)
    return body
  }
  const token = await request('PUT', '/latest/api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' })
  return await request('GET', '/latest/meta-data/placement/region', { 'x-aws-ec2-metadata-token': token })
}
