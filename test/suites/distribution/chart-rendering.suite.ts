/** What the Helm chart renders: valid objects, the released manifests, and errors for values that cannot work. */
import { deepStrictEqual, doesNotMatch, match, notStrictEqual, ok, strictEqual, throws } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, test } from 'node:test'
import { parse } from 'yaml'
import { manifestFiles } from '../../../scripts/chart/generated-files.ts'
import { lintChart, renderChart } from '../../../scripts/chart/helm.ts'
import { parseProperties } from '../../../src/core/properties.ts'
import { blocksOf } from '../../support/documents/command-blocks.ts'
import { clientValues, joinedValues, securedValues } from '../../support/kubernetes/chart-values.ts'
import {
  find,
  type Manifest,
  nodePropertyOf,
  releasedManifests,
  type Service,
  workloadOf,
} from '../../support/kubernetes/manifests.ts'
import { schemaProblems } from '../../support/kubernetes/schemas.ts'
import { skipWithout } from '../../support/requirements.ts'

const render = (values: object) => renderChart<Manifest>({ values })
const read = (path: string) => readFileSync(path, 'utf8')

const joined = { ...securedValues('node-{index}.example.com'), ...joinedValues(), links: [{ name: 'west' }] }
const client = { ...clientValues(), links: [{ name: 'west' }] }
const plain = { name: 'PLAINTEXT', port: 9092, protocol: 'PLAINTEXT' }
const nodeAffinity = {
  requiredDuringSchedulingIgnoredDuringExecution: {
    nodeSelectorTerms: [{ matchExpressions: [{ key: 'pool', operator: 'Exists' }] }],
  },
}
/** Sets the values that `joined` leaves at their defaults. */
const customized = {
  ...joined,
  fullnameOverride: 'mirror',
  clusterDomain: 'east.internal',
  image: { repository: 'registry.example.com/lockstep', tag: '7', pullSecrets: ['registry'] },
  joined: { ...joined.joined, replicas: 3, nodeIdPrefix: 2_000_000, antiAffinity: 'preferred' },
  listeners: [
    plain,
    { ...plain, name: 'OUT_1', port: 9094, external: { type: 'NodePort', host: '{nodeIP}', nodePort: '3109{index}' } },
  ],
  storage: { size: '1Ti', className: 'fast' },
  serviceAccountName: 'mirror',
  priorityClassName: 'high',
  podLabels: { team: 'data' },
  podAnnotations: { owner: 'data' },
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'kafka', operator: 'Exists' }],
  affinity: { nodeAffinity },
  topologySpreadConstraints: [{ maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'DoNotSchedule' }],
  env: [{ name: 'LINK_USER', value: 'west' }],
  extraVolumes: [{ name: 'scratch', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'scratch', mountPath: '/tmp' }],
}

const REFUSED: readonly (readonly [object, RegExp])[] = [
  [{ mode: 'clustered' }, /mode/],
  [{ replicas: 2 }, /replicas/],
  [{ mode: 'joined' }, /joined.clusterId must be/],
  [{ joined: joined.joined }, /need mode: joined/],
  [{ ...joined, secretKey: { existingSecret: '' } }, /joined nodes need the same key/],
  [{ ...joined, sasl: {} }, /sasl.existingSecret is required/],
  [{ ...joined, listeners: securedValues('one.example.com').listeners }, /external.host must contain \{index\}/],
  [{ mode: 'client' }, /client.bootstrapServers must list/],
  [{ client: client.client }, /needs mode: client/],
  [{ ...client, secretKey: { existingSecret: '' } }, /client nodes need the same key/],
  [{ ...client, sasl: {} }, /sasl.existingSecret is required/],
  [{ ...client, client: { ...client.client, protocol: 'SASL_PLAINTEXT' } }, /client.caSecret and .* need/],
  [{ ...client, client: { ...client.client, protocol: 'SSL' } }, /sasl.existingSecret needs/],
  [{ ...client, listeners: [{ ...plain, port: 9093 }] }, /listeners cannot be set in client mode/],
  [{ ...client, config: joined.config }, /cannot set authorizer.class.name in client mode/],
  [{ ...client, config: { 'destination.sasl.password': 'literal' } }, /would be stored in a ConfigMap/],
  [{ ...joined, tls: {} }, /tls.existingSecret is required .* in joined mode/],
  [{ ...securedValues('a.example.com'), tls: {} }, /tls.existingSecret is required for the external listener EXTERNAL/],
  [{ tls: { keyStoreKey: 'store.p12' } }, /tls.keyStoreKey needs tls.existingSecret/],
  [{ listeners: [{ ...plain, saslMechanisms: ['PLAIN'] }] }, /set saslMechanisms if and only if/],
  [{ listeners: [{ ...plain, port: 8090 }] }, /port 8090 is used twice/],
  [{ listeners: [plain, { ...plain, port: 9093 }] }, /name is reserved or used twice/],
  [{ listeners: [{ ...plain, external: { type: 'NodePort', host: 'a' } }] }, /set external.nodePort/],
  [
    { listeners: [{ ...plain, external: { type: 'LoadBalancer', host: 'a' } }] },
    /external, but authenticates no client/,
  ],
  [{ rest: { existingSecret: '' } }, /the REST API needs/],
  [{ config: { 'log.dirs': '/tmp' } }, /config cannot set log.dirs/],
  [{ config: { 'ssl.key.password': 'literal' } }, /would be stored in a ConfigMap/],
  [{ config: { 'sasl.jaas.config': `M required user_a="\${env:A}" user_b="b";` } }, /would be stored in a ConfigMap/],
  [{ links: [{ name: 'w', configs: { 'sasl.password': 'literal' } }] }, /link w: sasl.password would be stored/],
  [{ links: [{ name: 'w', configs: { 'sasl.jaas.config': 'M required clientSecret="s";' } }] }, /would be stored/],
  [{ config: { 'log.retention.ms': 2 ** 63 } }, /round the value of log.retention.ms/],
  [{ links: [{ name: 'w', mirrors: ['a', { topic: 'b', configs: { 'flush.ms': 2 ** 63 } }] }] }, /mirror b: Helm/],
  [{ fullnameOverride: 'no' }, /no cannot name a Service/],
]

describe('the Helm chart', { skip: skipWithout('helm') }, () => {
  test('deploy/kubernetes is what the chart renders', () => {
    for (const [path, text] of manifestFiles()) strictEqual(read(path), text, `${path}: run npm run generate:chart`)
  })

  test('no released manifest contains a key or uses HTTP', () => {
    for (const name of ['standalone', 'joined', 'apply-job'])
      doesNotMatch(JSON.stringify(releasedManifests(name)), /"kind":"Secret"|http:\/\//)
  })

  test('a standalone listener that authenticates no client stays on loopback, unless the values allow more', () => {
    const ssl = { listeners: [{ ...plain, protocol: 'SSL' }] }
    const mutual = { 'ssl.client.auth': 'required' }
    const rows: [values: object, host: string][] = [
      [{}, '127.0.0.1'],
      // After helm upgrade --reuse-values, the value is missing.
      [{ standalone: null }, '127.0.0.1'],
      [{ standalone: { allowAnonymous: true } }, '0.0.0.0'],
      [{ config: mutual }, '127.0.0.1'],
      [ssl, '127.0.0.1'],
      [{ ...ssl, config: mutual }, '0.0.0.0'],
      [{ ...ssl, config: { ...mutual, 'listener.name.plaintext.ssl.client.auth': 'requested' } }, '127.0.0.1'],
      [{ listeners: [{ ...plain, protocol: 'SASL_SSL', saslMechanisms: ['SCRAM-SHA-512'] }] }, '0.0.0.0'],
    ]
    for (const [values, host] of rows) {
      const manifests = render(values)
      strictEqual(nodePropertyOf(manifests, 'listeners'), `PLAINTEXT://${host}:9092`, JSON.stringify(values))
      const [{ args }] = workloadOf(manifests).template.spec.containers
      strictEqual(args.includes('advertised.listeners=PLAINTEXT://localhost:9092'), host === '127.0.0.1')
    }
    strictEqual(nodePropertyOf(releasedManifests('standalone'), 'listeners'), 'PLAINTEXT://127.0.0.1:9092')
    match(read('deploy/server.properties'), /^listeners=PLAINTEXT:\/\/127\.0\.0\.1:9092$/m)
  })

  test('by default, everything that reaches the REST API uses a generated certificate', () => {
    const values = { mode: 'client', client: { bootstrapServers: ['kafka:9092'] }, links: [{ name: 'west' }] }
    const manifests = render({ ...values, monitoring: { podMonitor: { enabled: true } } })
    doesNotMatch(JSON.stringify(manifests), /http:\/\/|"scheme":"http"/i)
    const { name } = find(manifests, 'Secret').metadata
    for (const kind of ['StatefulSet', 'Job', 'PodMonitor'])
      ok(JSON.stringify(find(manifests, kind)).includes(name), kind)
    for (const other of [{ rest: { tls: false } }, { tls: { existingSecret: 'own' } }])
      ok(!render({ ...values, ...other }).some(({ kind }) => kind === 'Secret'))
    const mutual = render({ ...joined, config: { 'ssl.client.auth': 'required' } })
    strictEqual(nodePropertyOf(mutual, 'listener.name.rest.ssl.client.auth'), 'none')
  })

  test('helm lint accepts it', () => {
    for (const values of [{}, joined, client, customized]) match(lintChart(values), /0 chart\(s\) failed/)
  })

  test('all objects match their schemas, as do those of the manual', { skip: skipWithout('python') }, async () => {
    const examples = blocksOf('docs/reference/kubernetes.md').filter(({ language }) => language === 'yaml')
    ok(examples.length > 0)
    const rendered = [{}, joined, client, customized, ...examples.map(({ text }) => parse(text))].flatMap(render)
    const objects = [...rendered, ...['standalone', 'joined', 'apply-job'].flatMap(releasedManifests)]
    const distinct = new Map(objects.map(object => [JSON.stringify(object), object]))
    const controls = ['StatefulSet', 'PodMonitor'].map(kind => {
      const object = find(rendered, kind)
      return { ...object, metadata: { name: 'control' }, spec: { ...(object.spec as object), misspelt: 1 } }
    })
    const problems = await schemaProblems([...distinct.values(), ...controls])
    const found = problems.map(problem => problem.replace(/: .*misspelt.*/s, ''))
    deepStrictEqual(found, ['StatefulSet control', 'PodMonitor control'])
  })

  test('values that cannot work are refused with the cause', () => {
    for (const [values, message] of REFUSED) throws(() => render(values), message)
    throws(() => renderChart({ name: '1st' }), /1st-lockstep cannot name a Service/)
  })

  test('links keep their references, and an image its digest', () => {
    const configs = { 'sasl.jaas.config': `M required username="user_a" password="\${file:/etc/lockstep-links/a}";` }
    const links = [{ name: 'west', configs, mirrors: ['orders', { topic: 'clicks' }] }]
    const repository = `registry.example.com/lockstep@sha256:${'0'.repeat(64)}`
    const manifests = render({ links, image: { repository } })
    deepStrictEqual(parse(find(manifests, 'ConfigMap', 'lockstep-links').data?.['links.yaml'] ?? ''), { links })
    ok(JSON.stringify(workloadOf(manifests)).includes(`"image":"${repository}"`))
  })

  test('the rules and the dashboard arrive unchanged', () => {
    const manifests = render(joined)
    deepStrictEqual(find(manifests, 'PrometheusRule').spec, parse(read('deploy/prometheus/lockstep-alerts.yaml')))
    deepStrictEqual(find(manifests, 'ConfigMap', 'lockstep-dashboard').data, {
      'lockstep.json': read('deploy/grafana/lockstep.json'),
    })
  })

  test('the stored values of release 0.6.0 still render, as helm upgrade --reuse-values needs', () => {
    const manifests = render({ monitoring: { prometheusRule: { enabled: true, defaultAlerts: false } } })
    deepStrictEqual(find(manifests, 'PrometheusRule').spec, parse(read('deploy/prometheus/lockstep-alerts.yaml')))
  })

  test('each pod advertises the node port of its own Service', () => {
    const manifests = render(customized)
    const { selector, ports } = find(manifests, 'Service', 'mirror-2-out-1').spec as Service
    deepStrictEqual([selector['statefulset.kubernetes.io/pod-name'], ports[0]?.nodePort], ['mirror-2', 31092])
    const [{ args, env }] = workloadOf(manifests).template.spec.containers
    const internal = 'PLAINTEXT://$(POD_NAME).mirror.$(POD_NAMESPACE).svc.east.internal:9092'
    ok(args.includes(`advertised.listeners=${internal},OUT_1://$(NODE_IP):3109$(POD_INDEX)`), String(args))
    ok(args.includes('node.id=2000000$(POD_INDEX)'), String(args))
    strictEqual(env.find(({ name }) => name === 'NODE_IP')?.valueFrom?.fieldRef?.fieldPath, 'status.hostIP')
  })

  test('client mode has no volume claim and no Kafka port, and authenticates as its values say', () => {
    const manifests = render(client)
    const { replicas, volumeClaimTemplates, template } = workloadOf(manifests)
    deepStrictEqual([replicas, volumeClaimTemplates], [2, undefined])
    deepStrictEqual(template.spec.containers[0].ports, [{ name: 'rest', containerPort: 8090 }])
    deepStrictEqual((find(manifests, 'Service').spec as Service).ports, [
      { name: 'rest', port: 8090, targetPort: 'rest' },
    ])
    find(manifests, 'PodDisruptionBudget')

    const securityOf = (values: object) => {
      const all = render({ mode: 'client', client: { bootstrapServers: ['kafka:9093'], ...values } })
      const properties = parseProperties(find(all, 'ConfigMap').data?.['server.properties'] ?? '')
      return properties.flatMap(({ name }) => /^destination\.((?:sasl|ssl)\..*)/.exec(name)?.[1] ?? [])
    }
    deepStrictEqual(securityOf({}), [])
    deepStrictEqual(securityOf({ protocol: 'SASL_SSL', saslMechanism: 'AWS_MSK_IAM' }), ['sasl.mechanism'])
    deepStrictEqual(securityOf({ protocol: 'SSL', certificateSecret: 'user' }), [
      'ssl.keystore.certificate.chain',
      'ssl.keystore.key',
    ])
  })

  test('the default disk limit is at most half of the volume, and a chosen limit is kept', () => {
    const GIB = 2 ** 30
    const limitOf = (size: string, chosen: object = {}) => {
      const values = { ...joined, joined: { ...joined.joined, ...chosen }, storage: { size } }
      return nodePropertyOf(render(values), 'lockstep.log.local.max.bytes')
    }
    const defaults = { '10Gi': 5 * GIB, '1.5Gi': 0.75 * GIB, '512Mi': GIB / 4, '30G': 15e9, '1Ti': 20 * GIB }
    for (const [size, bytes] of Object.entries(defaults)) strictEqual(limitOf(size), String(bytes), size)
    // The volumes may have been expanded since the install.
    strictEqual(limitOf('10Gi', { localMaxBytes: 50 * GIB }), String(50 * GIB))
    strictEqual(limitOf('10Gi', { localMaxBytes: 0 }), undefined)
  })

  test('nodes get no service account token, unless the values name an account or the token', () => {
    const mountsToken = (values: object) => workloadOf(render(values)).template.spec.automountServiceAccountToken
    for (const values of [{}, joined, client]) strictEqual(mountsToken(values), false)
    const url = 'file:///var/run/secrets/kubernetes.io/serviceaccount/token'
    for (const values of [
      { serviceAccountName: 'mirror' },
      { config: { 'org.apache.kafka.sasl.oauthbearer.allowed.urls': url } },
      { links: [{ name: 'west', configs: { 'sasl.oauthbearer.token.endpoint.url': url } }] },
    ])
      strictEqual(mountsToken(values), undefined)
  })

  test('a node affinity keeps the anti-affinity', () => {
    const podAffinityTerm = { labelSelector: { matchLabels: { app: 'mirror' } }, topologyKey: 'kubernetes.io/hostname' }
    deepStrictEqual(workloadOf(render(customized)).template.spec.affinity, {
      nodeAffinity,
      podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
    })
  })

  test('config reaches the node as written, and a change restarts it', () => {
    const config = {
      'log.retention.bytes': 1_099_511_627_776,
      'rest.metrics.without.login': false,
      'ssl.principal.mapping.rules': 'RULE:^CN=(\\w+)\\.example$/$1/,\r\nDEFAULT',
    }
    const manifests = render({ config })
    for (const [name, value] of Object.entries(config)) strictEqual(nodePropertyOf(manifests, name), String(value))
    const checksum = (all: Manifest[]) => workloadOf(all).template.metadata?.annotations['checksum/config']
    notStrictEqual(checksum(manifests), checksum(render({})))
  })
})
