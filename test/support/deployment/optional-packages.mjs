/** Runs in an installation. Uses its IAM and Kerberos code with made-up credentials, and prints both results as JSON. */
import { once } from 'node:events'
import { createServer } from 'node:http'

const load = path => import(`${process.argv[2]}/dist/${path}.js`)
const { systemClock: clock } = await load('core/async/clock')
const settings = options => ({ properties: {}, options: new Map(Object.entries(options)), clock })

const sts = createServer((_request, response) =>
  response.end(`<AssumeRoleResponse><AssumeRoleResult><Credentials>
    <AccessKeyId>ROLEKEY</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
    </Credentials></AssumeRoleResult></AssumeRoleResponse>`),
)
await once(sts.listen(0, '127.0.0.1'), 'listening')
process.env.AWS_ENDPOINT_URL_STS = `http://127.0.0.1:${sts.address().port}`
process.env.AWS_EC2_METADATA_DISABLED = 'true'
process.env.KRB5_CONFIG = '/dev/null'

async function assumeRole() {
  const { awsCredentials } = await load('kafka/client/security/aws/aws-credentials')
  const role = { awsRoleArn: 'arn:aws:iam::000000000000:role/a', awsRoleAccessKeyId: 'K', awsRoleSecretAccessKey: 's' }
  return (await awsCredentials(settings(role), 'eu-west-1')()).accessKeyId
}

/** There is no ticket, so the expected result is an error from the Kerberos library itself. */
async function requestTicket() {
  const { gssapiClient } = await load('kafka/client/security/kerberos/gssapi-client')
  await gssapiClient(settings({ serviceName: 'kafka', useTicketCache: 'true' }))
    .begin('localhost')
    .next()
}

const [aws, kerberos] = await Promise.all([assumeRole(), requestTicket()].map(result => result.catch(String)))
console.log(JSON.stringify({ aws, kerberos }))
process.exit()
