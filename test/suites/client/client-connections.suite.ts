/** How a node in client mode reaches its destination, a standalone node: authentication, and waiting at the start. */
import { doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { after, before, test } from 'node:test'
import { useMadeUpAwsEnvironment } from '../../../src/kafka/client/security/aws/fakes/iam-verifier.ts'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { RestClient } from '../../support/rest-client.ts'
import { ADMIN, Credentials } from '../../support/security/credentials.ts'
import { startIamGateway } from '../../support/security/iam-gateway.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'
import { securedProperties } from '../../support/security/secured-listeners.ts'
import { TokenIssuer } from '../../support/security/token-issuer.ts'

type Properties = Record<string, string>

const opened = new Opened()
const [SECURE = 0, MUTUAL = 0, TOKENS = 0, MSK = 0, gatewayPort = 0, restPort = 0, unusedPort = 0] = await freePorts(7)
const ALLOWED_URLS = 'org.apache.kafka.sasl.oauthbearer.allowed.urls'
let credentials: Credentials
let issuer: TokenIssuer
let destination: LockstepNode
let secretKeyFile: string

before(async () => {
  ;[credentials, issuer] = await opened.all<[Credentials, TokenIssuer]>([Credentials.make(), TokenIssuer.start()])
  secretKeyFile = await writeSecretKey(opened)
  const listeners = { SECURE, MUTUAL, TOKENS, MSK }
  const secured = Object.entries(securedProperties(credentials)).filter(([name]) => !/login|brief|lasting/.test(name))
  const advertised = Object.entries({ ...listeners, MSK: gatewayPort })
  const properties = {
    ...Object.fromEntries(secured),
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL,MUTUAL:SSL,TOKENS:SASL_PLAINTEXT,MSK:PLAINTEXT',
    'advertised.listeners': advertised.map(([name, port]) => `${name}://127.0.0.1:${port}`).join(','),
    'listener.name.tokens.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.tokens.oauthbearer.sasl.oauthbearer.jwks.endpoint.url': issuer.keysUrl,
    'listener.name.tokens.oauthbearer.sasl.oauthbearer.expected.audience': 'kafka',
    'listener.name.tokens.oauthbearer.sasl.oauthbearer.expected.issuer': 'suite',
    'lockstep.bootstrap.scram.users': `SCRAM-SHA-512=[name=${ADMIN.user},password=${ADMIN.password}]`,
    'group.initial.rebalance.delay.ms': '0',
  }
  destination = await opened.add(LockstepNode.start({ listeners, properties }))
})
after(() => opened.close())

function start(client: Properties, { own = {}, env = {} }: { own?: Properties; env?: Properties } = {}) {
  const properties = {
    ...Object.fromEntries(Object.entries(client).map(([name, value]) => [`destination.${name}`, value])),
    'lockstep.secret.key.file': secretKeyFile,
    'lockstep.client.status.topic': '__lockstep_client_status',
    ...own,
  }
  return opened.add(LockstepNode.start({ clusterId: destination.clusterId, properties, env, restPort }))
}

/** A ready node has joined the group, and has committed a transaction in the state topic. */
async function assertWorks(starting: Promise<LockstepNode>): Promise<void> {
  const node = await starting
  const paths = ['/nodes', '/brokers', '/broker-configs', '/links']
  const responses = await Promise.all(paths.map(path => node.rest.call('GET', path)))
  await node.stop()
  doesNotMatch(JSON.stringify(responses) + node.output, /s3cret|PRIVATE KEY|made\/up/)
}

const refusedWith = (starting: Promise<LockstepNode>, expected: RegExp): Promise<void> =>
  rejects(starting, ({ message }: Error) => {
    match(message, expected)
    doesNotMatch(message, /s3cret/)
    return true
  })

const trusting = (port: number): Properties => ({
  'bootstrap.servers': `127.0.0.1:${port}`,
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.location': credentials.file('ca.pem'),
})

const scram = (password: string): Properties => ({
  ...trusting(SECURE),
  'security.protocol': 'SASL_SSL',
  'sasl.mechanism': 'SCRAM-SHA-512',
  'sasl.username': ADMIN.user,
  'sasl.password': password,
})

const oauth = (tokenUrl: string): Properties => ({
  'bootstrap.servers': `127.0.0.1:${TOKENS}`,
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.mechanism': 'OAUTHBEARER',
  'sasl.oauthbearer.token.endpoint.url': tokenUrl,
  'sasl.oauthbearer.client.credentials.client.id': ADMIN.user,
  'sasl.oauthbearer.client.credentials.client.secret': `\${env:CLIENT_SECRET}`,
})

test('SCRAM over TLS works with a password from a config provider', async () => {
  const file = await credentials.write('secrets.properties', `password=${ADMIN.password}\n`)
  await assertWorks(start(scram(`\${file:${file}:password}`)))
})

test('a client certificate works', async () => {
  const files = { 'ssl.certificate.location': 'client.pem', 'ssl.key.location': 'client-key.pem' }
  const identity = Object.entries(files).map(([name, file]) => [name, credentials.file(file)])
  await assertWorks(start({ ...trusting(MUTUAL), 'security.protocol': 'SSL', ...Object.fromEntries(identity) }))
})

test('AWS IAM works', async () => {
  const { authority, host } = makeAuthority()
  const expected = { host: '127.0.0.1', region: 'eu-west-1', credentials: useMadeUpAwsEnvironment() }
  const tls = { key: host.key, cert: host.certificate }
  const gateway = await opened.add(startIamGateway({ port: gatewayPort, target: MSK, tls, expected }))
  const client = {
    'bootstrap.servers': `127.0.0.1:${gatewayPort}`,
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'AWS_MSK_IAM',
    'sasl.jaas.config': 'software.amazon.msk.auth.iam.IAMLoginModule required;',
  }
  const trusted = await credentials.write('msk-ca.pem', authority.certificate)
  await assertWorks(start(client, { env: { AWS_REGION: expected.region, NODE_EXTRA_CA_CERTS: trusted } }))
  ok(gateway.connectsMs.length > 0)
})

/** Resolves when the node on `restPort` is alive but not ready for this reason. */
async function waitsBecause(expected: RegExp): Promise<void> {
  const rest = new RestClient(`http://127.0.0.1:${restPort}`, destination.clusterId)
  await eventually(async () => match(JSON.stringify((await rest.request('GET', '/readyz')).body), expected), {
    timeoutMs: 60_000,
  })
  equal((await rest.request('GET', '/healthz')).status, 200)
  await rejects(rest.call('GET', '/links'), /503.*the destination cannot be used/)
}

test('OAUTHBEARER works, and the node waits while the token endpoint is down', async t => {
  const tokenUrl = `http://127.0.0.1:${unusedPort}/token`
  const starting = start(oauth(tokenUrl), {
    own: { [ALLOWED_URLS]: tokenUrl },
    env: { CLIENT_SECRET: 'client-s3cret' },
  })
  await waitsBecause(/OAUTHBEARER.*ECONNREFUSED/)
  const relay = createServer(client => {
    const upstream = connect(Number(new URL(issuer.origin).port), '127.0.0.1')
    pipeline(client, upstream, client, () => {})
  })
  t.after(() => relay.close())
  await once(relay.listen(unusedPort, '127.0.0.1'), 'listening')
  await assertWorks(starting)
})

test('the token is requested through a proxy', async t => {
  const targets: (string | undefined)[] = []
  const proxy = createHttpServer(async (request, response) => {
    targets.push(request.url)
    response.end(JSON.stringify({ access_token: await issuer.token(ADMIN.user) }))
  })
  t.after(() => proxy.close())
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const env = { CLIENT_SECRET: 'client-s3cret', NODE_USE_ENV_PROXY: '1', http_proxy: url, no_proxy: 'example.org' }
  await assertWorks(start(oauth(issuer.tokenUrl), { env }))
  ok(targets.includes(issuer.tokenUrl))
})

test('the node waits for a destination that is down, and says why', async () => {
  await destination.stop()
  const starting = start(scram(ADMIN.password))
  await waitsBecause(/connection refused. Check destination.bootstrap.servers/)
  await destination.start()
  await assertWorks(starting)
})

test('what waiting cannot correct ends the start, and names the property', async () => {
  await refusedWith(start(scram('wrong-s3cret')), /rejected SCRAM-SHA-512 authentication.*Check the destination.sasl/)
  const env = { CLIENT_SECRET: 'client-s3cret' }
  await refusedWith(
    start(oauth(issuer.tokenUrl), { own: { [ALLOWED_URLS]: issuer.keysUrl }, env }),
    /destination.sasl.oauthbearer.token.endpoint.url is not allowed by the node property org.apache.kafka.sasl/,
  )
  await refusedWith(
    start({ ...scram(ADMIN.password), 'ssl.truststore.location': `\${env:CLIENT_SECRET}` }, { env }),
    /destination.ssl.truststore.location.*no such file/,
  )
  await refusedWith(
    start(scram(ADMIN.password), { own: { 'lockstep.client.status.topic': '__lockstep_status' } }),
    /Lockstep brokers own its __lockstep_status. Set lockstep.client.status.topic=/,
  )
})
