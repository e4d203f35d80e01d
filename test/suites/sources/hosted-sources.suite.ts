/** Imitations of hosted services in front of real Kafka: Amazon MSK with IAM, and a server without leader epochs. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { useMadeUpAwsEnvironment } from '../../../src/kafka/client/security/aws/fakes/iam-verifier.ts'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { HiddenApisProxy, KAFKA_2_1 } from '../../support/hostile/hidden-apis-proxy.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { sourceVersion } from '../../support/kafka/jars.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type ClientFile, ClientFileLinks } from '../../support/scenarios/client-file-links.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { chosenDestination, type Destination, startDestination } from '../../support/scenarios/destination.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { type IamGateway, startIamGateway } from '../../support/security/iam-gateway.ts'

/**
 * Fetch 6, ListOffsets 2 and Metadata 5 have no epochs or topic IDs. OffsetForLeaderEpoch and DescribeAcls are gone.
 */
const WITHOUT_EPOCHS = KAFKA_2_1.with(1, 6).with(2, 2).with(3, 5).with(23, -1).with(29, -1)

const skip = skipWithout('java')
const opened = new Opened()
const [mskPort = 0, mskTarget = 0, limitedPort = 0, limitedTarget = 0] = await freePorts(4)
let folder: string
let links: ClientFileLinks
let gateway: IamGateway
let proxy: HiddenApisProxy

const limitedFile: ClientFile = { 'bootstrap.servers': `127.0.0.1:${limitedPort}` }
const mskFile: ClientFile = {
  'bootstrap.servers': `127.0.0.1:${mskPort}`,
  'security.protocol': 'SASL_SSL',
  'sasl.mechanism': 'AWS_MSK_IAM',
  'sasl.jaas.config': 'software.amazon.msk.auth.iam.IAMLoginModule required;',
  'sasl.client.callback.handler.class': 'software.amazon.msk.auth.iam.IAMClientCallbackHandler',
}

before(async () => {
  if (skip) return
  folder = await mkdtemp(join(tmpdir(), 'lockstep-hosted-'))
  const { authority, host } = makeAuthority()
  const expected = { host: '127.0.0.1', region: 'eu-west-1', credentials: useMadeUpAwsEnvironment() }
  // MSK has a publicly trusted certificate, so its client file names no trust store.
  await writeFile(join(folder, 'ca.pem'), authority.certificate)
  Object.assign(process.env, { AWS_REGION: expected.region, NODE_EXTRA_CA_CERTS: join(folder, 'ca.pem') })
  const tls = { key: host.key, cert: host.certificate }
  gateway = await opened.add(startIamGateway({ port: mskPort, target: mskTarget, tls, expected }))
  proxy = await opened.add(HiddenApisProxy.start(limitedPort, limitedTarget, WITHOUT_EPOCHS))
  const [kafka, { node }, java] = await opened.all<[KafkaCluster, Destination, JavaDriver]>([
    KafkaCluster.start({
      version: sourceVersion(),
      listeners: { MSK: mskTarget, LIMITED: limitedTarget },
      advertised: { MSK: `127.0.0.1:${mskPort}`, LIMITED: `127.0.0.1:${limitedPort}` },
      properties: {
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MSK:PLAINTEXT,LIMITED:PLAINTEXT',
      },
    }),
    startDestination(chosenDestination(), { 'lockstep.link.allowed.identities': 'aws' }),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  links = new ClientFileLinks(
    node,
    {
      source: new TopicSide(java, { bootstrap: kafka.bootstrap, dataDirectory: kafka.node(1).dataDirectory }),
      mirror: new TopicSide(java, node),
    },
    folder,
  )
})

after(async () => {
  await opened.close()
  if (folder) await rm(folder, { recursive: true })
})

test("a link authenticates from MSK's usual client file, and re-authenticates", { skip }, async () => {
  await links.mirrorWith('iam', mskFile)
  await eventually(() => ok(gateway.reauthentications > 0))
  await links.assertFlowing('iam')
})

test('a link authenticates with IAM over OAUTHBEARER', { skip }, async () => {
  const handler = 'software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler'
  const { output } = await links.mirrorWith('iam-tokens', {
    ...mskFile,
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.jaas.config': 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
    'sasl.login.callback.handler.class': handler,
    'sasl.client.callback.handler.class': handler,
  })
  doesNotMatch(output, /without effect/)
})

test("MSK's transient rejections fail no link, and all links together stay within its rate", { skip }, async () => {
  const { rejections, connectsMs } = gateway
  rejections.first.push(...Array(2).fill('[446c81dc]: Too many connects'))
  const { link } = await links.mirrorWith('throttled', mskFile)
  rejections.repeated.push(
    'Cannot change principals during re-authentication from A: B',
    '[fe6e184c]: Session too short',
  )
  await eventually(() => deepStrictEqual(rejections, { first: [], repeated: [] }))
  await links.assertFlowing('throttled')
  await link.waitForStatus('throttled', 'ACTIVE')
  doesNotMatch(links.node.output, /a probe of the remote cluster failed/)
  const perSecond = connectsMs.map(from => connectsMs.filter(at => at >= from && at < from + 1000).length)
  ok(connectsMs.length > 8 && Math.max(...perSecond) <= 4, `connections per second: ${perSecond}`)
})

test("a link's own region overrides the node's", { skip }, async () => {
  await links.assertRefused({ ...mskFile, 'sasl.aws.region': 'us-east-2' }, /Access denied/)
})

test("a link with the wrong AWS key is refused with the broker's reason", { skip }, async () => {
  const { expected } = gateway
  gateway.expected = { ...expected, credentials: { ...expected.credentials, secretAccessKey: 'other' } }
  await links.assertRefused(mskFile, /AWS_MSK_IAM authentication: Access denied/)
  gateway.expected = expected
})

test('without OffsetForLeaderEpoch, a mirror is paused, resumed, verified and promoted', { skip }, async () => {
  const { link, output } = await links.mirrorWith('limited', limitedFile)
  match(output, /does not support OffsetForLeaderEpoch, so truncation detection is reduced/)
  await link.must('pause', ['limited'])
  await link.must('resume', ['limited'])
  await links.assertFlowing('limited')
  const verified = await lockstep(links.node, ['verify', 'limited', '--link', 'limited'])
  strictEqual(verified.status, 0, verified.stdout + verified.stderr)
  await link.promoteAtOnce(['limited'])
  await link.waitForStatus('limited', 'STOPPED')
  deepStrictEqual(proxy.forbidden, [])
})

test('without OffsetForLeaderEpoch, replaced records are detected by comparing batches', { skip }, async () => {
  const topic = 'replaced'
  const { source, mirror } = links.sides
  const { link } = await links.mirrorWith(topic, limitedFile)
  await link.must('pause', [topic])
  await source.deleteTopic(topic)
  await eventually(() => source.createTopic(topic))
  // The new log is longer and has a batch boundary at the mirror's end, so only its content shows the difference.
  for (const seed of [7, 8]) await source.produce(topic, { generate: { count: 40, seed } })
  await link.must('resume', [topic])
  const failed = await link.waitForStatus(topic, 'FAILED')
  strictEqual(failed.mirror_topic_error, 'UNEXPECTED_TRUNCATION')
  match(failed.reason ?? '', /different records at offsets \d+ to 39/)
  strictEqual((await mirror.describe(topic)).partitions[0]?.highWatermark, 40)
  const [refused] = await link.tryAlter('resume', [topic])
  match(refused?.error_message ?? '', /the mirror's last/)

  await link.alter({ 'mirror.unclean.truncation.policy': 'truncate' })
  await link.must('resume', [topic])
  await links.assertFlowing(topic)
})
