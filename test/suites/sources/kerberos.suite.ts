/** Links that authenticate with Kerberos, against a real MIT KDC and real Kafka. */
import { match, ok, rejects } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { freePorts } from '../../support/free-port.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { classArchive, quickJvm } from '../../support/kafka/class-archive.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { sourceVersion } from '../../support/kafka/jars.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type ClientFile, ClientFileLinks } from '../../support/scenarios/client-file-links.ts'
import { chosenDestination, type Destination, startDestination } from '../../support/scenarios/destination.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { Kdc, REALM } from '../../support/security/kdc.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const skip = skipWithout('java', 'kerberos')
const opened = new Opened()
let folder: string
let kdc: Kdc
let links: ClientFileLinks
let bootstrap: string
let kafkaClusterId: string

const jaas = (options: string): string => `com.sun.security.auth.module.Krb5LoginModule required ${options};`
const withKeytab = (name: string, keytab: string): string =>
  jaas(`useKeyTab=true storeKey=true keyTab="${keytab}" principal="${name}@${REALM}"`)

/** Like many Kerberos client files, this relies on GSSAPI being the default mechanism. */
const clientFile = (jaasConfig: string, service = 'kafka'): ClientFile => ({
  'bootstrap.servers': bootstrap,
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.kerberos.service.name': service,
  'sasl.jaas.config': jaasConfig,
})

before(async () => {
  if (skip) return
  folder = await mkdtemp(join(tmpdir(), 'lockstep-kerberos-'))
  const [kdcPort = 0, port = 0] = await freePorts(2)
  bootstrap = `localhost:${port}`
  kdc = await opened.add(Kdc.create(folder, kdcPort))
  process.env['KRB5_CONFIG'] = kdc.configFile
  const brokerKeytab = await kdc.addPrincipal('kafka/localhost')
  const [kafka, { node }, java] = await opened.all<[KafkaCluster, Destination, JavaDriver]>([
    KafkaCluster.start({
      version: sourceVersion(),
      listeners: { KERBEROS: port },
      advertised: { KERBEROS: bootstrap },
      jvmArguments: [
        '-Xmx512m',
        ...quickJvm,
        ...(await classArchive(sourceVersion())),
        '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
        `-Djava.security.krb5.conf=${kdc.configFile}`,
      ],
      properties: {
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,KERBEROS:SASL_PLAINTEXT',
        'listener.name.kerberos.gssapi.sasl.jaas.config': withKeytab('kafka/localhost', brokerKeytab),
        'sasl.kerberos.service.name': 'kafka',
        'connections.max.reauth.ms': '5000',
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:ANONYMOUS;User:keytab;User:cache;User:node',
      },
    }),
    startDestination(chosenDestination()),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  kafkaClusterId = kafka.clusterId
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

test('a link authenticates with a keytab', { skip }, async () => {
  await links.mirrorWith('keytab', clientFile(withKeytab('keytab', await kdc.addPrincipal('keytab'))))
})

test('a link authenticates with a ticket cache', { skip }, async () => {
  const cache = await kdc.kinit('cache', await kdc.addPrincipal('cache'))
  await links.mirrorWith('cache', clientFile(jaas(`useTicketCache=true ticketCache="${cache}"`)))
})

test('each link of a node has its own principal', { skip }, async () => {
  await links.sides.source.createTopic('private')
  await links.sides.source.produce('private', { generate: { count: 1 } })
  const configs = clientFile(withKeytab('guest', await kdc.addPrincipal('guest')))
  const guest = await MirrorLink.create(links.node, 'guest', { bootstrap, configs })
  await rejects(guest.mirror('private'), /authoriz|may not/i)
  await MirrorLink.of(links.node, 'keytab').mirror('private')
})

test('a node in client mode authenticates to its destination with a keytab', { skip }, async () => {
  const client = Object.entries(clientFile(withKeytab('node', await kdc.addPrincipal('node'))))
  const properties = {
    ...Object.fromEntries(client.map(([name, value]) => [`destination.${name}`, value])),
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  const node = await opened.add(LockstepNode.start({ clusterId: kafkaClusterId, properties }))
  match(JSON.stringify(await node.rest.call('GET', '/topics')), /__lockstep_client_state/)
  await node.stop()
})

test('a failed authentication names its cause', { skip }, async () => {
  const keytab = await kdc.addPrincipal('stale')
  const auth = withKeytab('stale', keytab)
  await links.assertRefused(clientFile(jaas('storeKey=true')), /useKeyTab=true with keyTab and principal/)
  await links.assertRefused(clientFile(withKeytab('stale', `${keytab}.missing`)), /keytab\.missing.*no such file/)
  await links.assertRefused(clientFile(auth, 'other'), /other\/localhost.* not found in Kerberos database/)
  await kdc.admin('cpw', '-randkey', 'stale')
  await links.assertRefused(clientFile(auth), /Preauthentication failed/)
  await links.assertRefused(clientFile(withKeytab('absent', keytab)), /absent@.*keytab/)
})

test('a link reports a KDC outage, and recovers with new tickets', { skip }, async () => {
  const link = MirrorLink.of(links.node, 'keytab')
  await link.alter({ 'availability.check.ms': '1000' })
  await links.assertFlowing('keytab')
  await kdc.close()
  const { link_error_message: message } = await link.waitForState('FAILED')
  ok(message)
  match(message, /Cannot contact any KDC/)
  await kdc.start()
  await link.waitForState('ACTIVE')
  await links.assertFlowing('keytab')
})
