/**
 * Real nodes, started from what the Helm chart renders. Records pass from an open standalone release through a
 * secured standalone release to a secured joined release, over links that the chart's Job applies.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { renderChart } from '../../../scripts/chart/helm.ts'
import { encryptedKey, makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { helmValues } from '../../../src/tools/plan/files/helm-values.ts'
import type { PlanDraft } from '../../../src/tools/plan/plan.ts'
import { runTool } from '../../support/child-process.ts'
import { jaasConfig, librdkafkaProperties } from '../../support/clients/client-security.ts'
import { blocksOf } from '../../support/documents/command-blocks.ts'
import { eventually } from '../../support/eventually.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { AUTHORIZER, clientValues, joinedValues, securedValues } from '../../support/kubernetes/chart-values.ts'
import { find, type HttpGet, type Manifest, releasedManifests } from '../../support/kubernetes/manifests.ts'
import { type Installation, type Pod, Pods, secretOf } from '../../support/kubernetes/pods.ts'
import type { Host } from '../../support/namespaces.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { ADMIN, Credentials } from '../../support/security/credentials.ts'

const PLAIN_NODE = 'lockstep-0.lockstep.plain.svc.cluster.local:9092'
const RELEASED_NODE = PLAIN_NODE.replace('plain', 'released')
const EDGE_NODE = 'edge-0.example.test:9094'
const RECORDS = 'one\ntwo\nthree\n'
const KEY_IN_VOLUME = 'data/lockstep-secret.key'
const users = `${ADMIN.user}: ${ADMIN.password}\n`

describe('nodes from the Helm chart', { skip: skipWithout('helm', 'namespaces', 'java', 'kcat') }, () => {
  const opened = new Opened()
  let pods: Pods
  let files: Credentials
  let inside: Host
  let outside: Host
  let secrets: Installation['secrets']
  let startingKafka: Promise<KafkaCluster>

  before(async () => {
    pods = await opened.add(Pods.open())
    files = await opened.add(Credentials.make())
    inside = pods.addHost('cluster')
    outside = pods.addHost('public')
    const domains = ['edge-lockstep.edge', 'lockstep.kafka'].map(service => `*.${service}.svc.cluster.local`)
    const { authority, host } = makeAuthority([...domains, '*.example.test', inside.address])
    await files.write('ca.pem', authority.certificate)
    await files.write('host.pem', host.key + host.certificate)
    secrets = {
      lockstep: { users, 'secret.key': randomBytes(32).toString('base64') },
      certificate: {
        'tls.key': host.key,
        'tls.crt': host.certificate,
        'ca.crt': authority.certificate,
        'tls-combined.pem': encryptedKey(host, 'store-s3cret') + host.certificate,
        password: 'store-s3cret',
      },
      'node-user': { username: ADMIN.user, password: ADMIN.password },
      'lockstep-apply': { LOCKSTEP_USER: ADMIN.user, LOCKSTEP_PASSWORD: ADMIN.password },
      sources: { password: ADMIN.password, 'ca.crt': authority.certificate },
    }
    startingKafka = opened.add(startKafka())
    startingKafka.catch(() => {})
  })

  after(async () => {
    await Promise.allSettled([startingKafka])
    await opened.close()
  })

  const authenticate = (mechanism: 'PLAIN' | 'SCRAM-SHA-512', password: string = ADMIN.password) =>
    ({ protocol: 'SASL_SSL', caFile: files.file('ca.pem'), mechanism, user: ADMIN.user, password }) as const

  const plainServer = () => jaasConfig(authenticate('PLAIN')).replace(/;$/, ` user_${ADMIN.user}="${ADMIN.password}";`)

  /** The listener QUORUM is the controller listener that other hosts can reach. */
  const startKafka = () =>
    KafkaCluster.start({
      version: '4.3.1',
      host: inside,
      listeners: { INTERNAL: 9092, QUORUM: 9093, EXTERNAL: 9094 },
      format: ['--add-scram', `SCRAM-SHA-512=[name=${ADMIN.user},password=${ADMIN.password}]`],
      properties: {
        'controller.listener.names': 'QUORUM,CONTROLLER',
        'controller.quorum.voters': `1@${inside.address}:9093`,
        'inter.broker.listener.name': 'INTERNAL',
        'listener.security.protocol.map':
          'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:SASL_SSL,QUORUM:SASL_SSL,EXTERNAL:SASL_SSL',
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.location': files.file('host.pem'),
        'ssl.truststore.type': 'PEM',
        'ssl.truststore.location': files.file('ca.pem'),
        'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
        'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-512',
        'sasl.mechanism.controller.protocol': 'PLAIN',
        'listener.name.internal.scram-sha-512.sasl.jaas.config': jaasConfig(authenticate('SCRAM-SHA-512')),
        // Kafka 4 rejects the SCRAM nonce of older librdkafka releases, so kcat uses PLAIN.
        'listener.name.external.sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.external.plain.sasl.jaas.config': plainServer(),
        'listener.name.quorum.sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.quorum.plain.sasl.jaas.config': plainServer(),
        'authorizer.class.name': AUTHORIZER,
        'super.users': `User:${ADMIN.user}`,
      },
    })

  /** Runs kcat on a host that resolves only the external names. */
  function kcatOutside(bootstrap: string, args: readonly string[], security = authenticate('SCRAM-SHA-512')) {
    const properties = Object.entries(librdkafkaProperties(security)).flatMap(pair => ['-X', pair.join('=')])
    return runTool(...outside.wrap('kcat', ['-b', bootstrap, ...properties, ...args]), { timeoutMs: 20_000 })
  }

  const hasRecords = (bootstrap: string, security = authenticate('SCRAM-SHA-512'), topic = 'orders') =>
    eventually(async () => {
      const args = ['-C', '-t', topic, '-o', 'beginning', '-c', '3']
      const { stdout, stderr } = await kcatOutside(bootstrap, args, security)
      strictEqual(stdout, RECORDS, stderr)
    })

  /** Starts the pods, runs the Job until it succeeds as Kubernetes would, and scrapes as the PodMonitor says. */
  async function install(name: string, namespace: string, values: object): Promise<Installation & { nodes: Pod[] }> {
    const installation: Installation = { namespace, secrets, manifests: renderChart({ name, namespace, values }) }
    const nodes = await pods.start(installation)
    await eventually(async () => {
      const { status, stdout, stderr } = await pods.runJob(installation)
      strictEqual(status, 0, [stdout, stderr, ...nodes.map(node => node.process.output())].join('\n'))
    })
    const monitor = find(installation.manifests, 'PodMonitor').spec as { podMetricsEndpoints: [HttpGet] }
    for (const node of nodes) {
      match((await node.get(monitor.podMetricsEndpoints[0])).body, /^lockstep_info/m)
      ok(!existsSync(join(node.claim, KEY_IN_VOLUME)))
    }
    ok(!JSON.stringify(installation.manifests).includes('s3cret'))
    return { ...installation, nodes }
  }

  /** One of the two nodes proxies these requests to the other over HTTPS. */
  async function assertProxies(installation: Installation): Promise<void> {
    for (const index of [0, 1]) {
      const url = `https://lockstep-${index}.lockstep.${installation.namespace}.svc.cluster.local:8090`
      const check = ['apply', '--check', '--file', '/etc/lockstep-apply/links.yaml', '--url', url]
      const { status, stdout, stderr } = await pods.runJob(installation, check)
      strictEqual(status, 0, stdout + stderr)
    }
  }

  test('the released standalone manifest starts a node that keeps its key in the data volume, and serves no other pod', async () => {
    const manifests = releasedManifests('standalone')
    const command = blocksOf('docs/reference/kubernetes.md').find(({ text }) => text.startsWith('openssl req'))
    const script = command?.text.replace(/^kubectl.*/m, '').replace('NAMESPACE', 'released') ?? 'false'
    strictEqual((await runTool('sh', ['-c', script], { cwd: files.file('.') })).status, 0)
    const [key = '', certificate = ''] = ['tls.key', 'tls.crt'].map(name => readFileSync(files.file(name), 'utf8'))
    const tls = { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': certificate }
    const own = { ...secrets, 'lockstep-rest': { users }, 'lockstep-tls': tls }
    const [node] = await pods.start({ namespace: 'released', manifests, secrets: own })
    ok(node && existsSync(join(node.claim, KEY_IN_VOLUME)))
    const job = { namespace: 'released', manifests: releasedManifests('apply-job'), secrets: own }
    const created = await pods.runJob(job, ['topic', 'create', 'orders'])
    strictEqual(created.status, 0, created.stderr)
    const refused = await runTool(...inside.wrap('kcat', ['-b', RELEASED_NODE, '-L', '-m', '1']))
    match(refused.stderr, /Connection refused/)
    await node.process.stop()
  })

  test('a standalone release that allows anonymous clients serves other pods', async () => {
    // The chart renders its Job only for a release with links.
    const values = { standalone: { allowAnonymous: true }, links: [{ name: 'unused' }] }
    const installation = {
      namespace: 'plain',
      manifests: renderChart<Manifest>({ namespace: 'plain', values }),
      secrets,
    }
    await pods.start(installation)
    const created = await pods.runJob(installation, ['topic', 'create', 'orders'])
    strictEqual(created.status, 0, created.stderr)
    const produce = inside.wrap('kcat', ['-b', PLAIN_NODE, '-P', '-t', 'orders', '-p', '0'])
    const { status, stderr } = await runTool(...produce, { input: RECORDS })
    strictEqual(status, 0, stderr)
  })

  test('a standalone release with TLS and SASL mirrors the topic and serves it on its external listener', async () => {
    await install('edge', 'edge', {
      ...securedValues('edge-{index}.example.test'),
      // The REST API then authenticates the SCRAM user that the node creates.
      rest: { tls: true, existingSecret: '' },
      links: [
        {
          name: 'plain',
          configs: { 'bootstrap.servers': PLAIN_NODE, 'security.protocol': 'PLAINTEXT' },
          mirrors: ['orders'],
        },
      ],
    })
    await hasRecords(EDGE_NODE)
    await hasRecords(EDGE_NODE, authenticate('PLAIN'))
    const refused = await kcatOutside(EDGE_NODE, ['-L', '-m', '1'], authenticate('SCRAM-SHA-512', 'wrong'))
    strictEqual(refused.status, 1, refused.stdout)
  })

  test("a plan's standalone release serves its administrator with a generated certificate, and no other client", async () => {
    const plan = {
      request: { link: 'plain', selection: new Map() },
      place: { directory: '/plan', user: ADMIN.user },
      choice: { mode: 'standalone' },
      source: { access: { security: new Map() }, selected: [] },
      estimates: {},
    }
    const values = { ...helmValues(plan as unknown as PlanDraft).values, links: [] }
    const admin = { username: `${ADMIN.user}-admin`, password: ADMIN.password }
    const manifests = renderChart<Manifest>({ namespace: 'planned', values })
    const installation = { namespace: 'planned', manifests, secrets: { ...secrets, 'lockstep-admin': admin } }
    const [node] = await pods.start(installation)
    await files.write('generated.pem', secretOf(installation, 'lockstep-generated-tls')['ca.crt'] ?? '')
    const security = { ...authenticate('SCRAM-SHA-512'), caFile: files.file('generated.pem'), user: admin.username }
    const list = (properties: object) => {
      const options = Object.entries(properties).flatMap(pair => ['-X', pair.join('=')])
      const address = PLAIN_NODE.replace('plain', 'planned')
      return runTool(...inside.wrap('kcat', ['-b', address, '-L', '-m', '2', ...options]))
    }
    const [admitted, refused] = await Promise.all([list(librdkafkaProperties(security)), list({})])
    deepStrictEqual([admitted.status, refused.status], [0, 1], admitted.stderr)
    await node?.process.stop()
  })

  test('a client release with TLS and SASL mirrors the topic through the client port of the standalone release', async () => {
    const configs = {
      'bootstrap.servers': PLAIN_NODE,
      'security.protocol': 'PLAINTEXT',
      'cluster.link.prefix': 'copy.',
    }
    const installation = await install('lockstep', 'client', {
      ...clientValues(EDGE_NODE),
      // The chart then generates the certificate of the REST API.
      tls: {},
      rest: {},
      // The destination is a Lockstep broker, which owns the default status topic.
      config: { 'lockstep.client.status.topic': '__lockstep_client_status' },
      links: [{ name: 'copy', configs, mirrors: ['orders'] }],
    })
    await hasRecords(EDGE_NODE, undefined, 'copy.orders')
    await assertProxies(installation)
    await Promise.all(installation.nodes.map(node => node.process.stop()))
  })

  test('a joined release with TLS and SASL mirrors the topic into a Kafka cluster', async () => {
    const kafka = await startingKafka
    const configs = {
      'bootstrap.servers': EDGE_NODE,
      'security.protocol': 'SASL_SSL',
      'ssl.truststore.location': '/etc/lockstep-links/ca.crt',
      'sasl.mechanism': 'SCRAM-SHA-512',
      'sasl.username': ADMIN.user,
      'sasl.password': `\${file:/etc/lockstep-links/password}`,
    }
    const installation = await install('lockstep', 'kafka', {
      ...securedValues('joined-{index}.example.test'),
      ...joinedValues(kafka.clusterId, `${inside.address}:9093`),
      linkSecrets: { existingSecret: 'sources' },
      links: [{ name: 'edge', configs, mirrors: ['orders'] }],
    })
    const bootstrap = `${inside.address}:9094`
    // A node commits a record only once the Kafka broker has fetched it from the advertised name.
    await hasRecords(bootstrap, authenticate('PLAIN'))
    const { brokers } = JSON.parse((await kcatOutside(bootstrap, ['-L', '-J'], authenticate('PLAIN'))).stdout)
    deepStrictEqual(
      new Set(brokers),
      new Set([
        { id: 1, name: bootstrap },
        { id: 1000, name: 'joined-0.example.test:9094' },
        { id: 1001, name: 'joined-1.example.test:9094' },
      ]),
    )
    await assertProxies(installation)
  })
})
