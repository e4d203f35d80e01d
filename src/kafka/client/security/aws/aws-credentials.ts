/** Finds and renews the AWS credentials of a link. The JAAS options are those of Amazon's IAMLoginModule. */
import { messageOf } from '../../../../core/errors.ts'
import { AuthenticationAborted } from '../../../network/sasl/client-exchange.ts'
import { requirePackage } from '../optional-package.ts'
import { renewedCredential } from '../renewed-credential.ts'
import type { SaslSettings } from '../sasl-settings.ts'

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date
}

/** MSK refuses re-authentication if the principal changes, and the session name is part of the principal. */
const SESSION_NAME_DEFAULT = 'aws-msk-iam-auth'
const REQUEST_TIMEOUT_MS = 10_000

/** The returned function rejects with AuthenticationAborted. STS is called in `region` unless an option names one. */
export function awsCredentials({ options, clock }: SaslSettings, region: string): () => Promise<AwsCredentials> {
  return renewedCredential(clock, async () => {
    try {
      const value = await findCredentials(options, region)
      return { value, expiresAtMs: value.expiration?.getTime() }
    } catch (error) {
      throw new AuthenticationAborted(`cannot obtain AWS credentials: ${messageOf(error)}`)
    }
  })
}

/** If a named profile or role fails, there is no fallback: the link would run under an unintended identity. */
async function findCredentials(options: SaslSettings['options'], region: string): Promise<AwsCredentials> {
  const { env } = process
  const profile = options.get('awsProfileName')
  const role = options.get('awsRoleArn')
  const environmentKeys = staticKeys(env['AWS_ACCESS_KEY_ID'], env['AWS_SECRET_ACCESS_KEY'], env['AWS_SESSION_TOKEN'])
  if (environmentKeys && profile === undefined && role === undefined) return environmentKeys

  requirePackage('@aws-sdk/credential-providers', 'any source other than AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY')
  const providers = await import('@aws-sdk/credential-providers')
  const clientConfig = {
    region: options.get('awsStsRegion') ?? region,
    requestHandler: { requestTimeout: REQUEST_TIMEOUT_MS, throwOnRequestTimeout: true },
    ...(options.get('awsShouldUseFips')?.toLowerCase() === 'true' && { useFipsEndpoint: true }),
  }
  if (profile !== undefined) return await providers.fromIni({ profile, clientConfig, ignoreCache: true })()

  const roleSessionName = env['AWS_ROLE_SESSION_NAME'] ?? SESSION_NAME_DEFAULT
  const nodeIdentity = () => providers.fromNodeProviderChain({ clientConfig, roleSessionName, ignoreCache: true })()
  if (role === undefined) return await nodeIdentity()

  const linkKeys = roleKeys(options)
  if (!linkKeys && (options.has('awsRoleAccessKeyId') || options.has('awsRoleSecretAccessKey')))
    throw new Error('sasl.jaas.config must have both awsRoleAccessKeyId and awsRoleSecretAccessKey, or neither')
  return await providers.fromTemporaryCredentials({
    clientConfig,
    masterCredentials: linkKeys ?? environmentKeys ?? nodeIdentity,
    params: {
      RoleArn: role,
      RoleSessionName: options.get('awsRoleSessionName') ?? SESSION_NAME_DEFAULT,
      ExternalId: options.get('awsRoleExternalId'),
    },
  })()
}

/** False if `findCredentials` uses the node's variables, profiles or role. */
export const hasOwnKeys = (options: SaslSettings['options']): boolean =>
  !options.has('awsProfileName') && options.has('awsRoleArn') && roleKeys(options) !== undefined

const roleKeys = (options: SaslSettings['options']): AwsCredentials | undefined =>
  staticKeys(
    options.get('awsRoleAccessKeyId'),
    options.get('awsRoleSecretAccessKey'),
    options.get('awsRoleSessionToken'),
  )

function staticKeys(accessKeyId?: string, secretAccessKey?: string, sessionToken?: string): AwsCredentials | undefined {
  if (!accessKeyId || !secretAccessKey) return undefined
  return sessionToken ? { accessKeyId, secretAccessKey, sessionToken } : { accessKeyId, secretAccessKey }
}
