/** The checks of a plan's files that need no connection. The suite `distribution/plan-clusters` runs the others. */
import { deepStrictEqual, doesNotMatch, match, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { makeAuthority } from '../../../kafka/network/tls/fakes/test-certificates.ts'
import { loadTlsMaterial } from '../../../kafka/network/tls/tls-material.ts'
import { listenerProperties } from '../../../node/security/listener-properties.ts'
import { nodeProperties } from '../files/node-properties.ts'
import { openPlace } from '../files/plan-place.ts'
import type { PlanDraft } from '../plan.ts'
import { checkFiles } from './check-files.ts'

const NODE = { host: 'node1', restPort: 8090 }
const OWN_LOGIN = 'listener.name.internal.scram-sha-256.sasl.jaas.config'

/** A null value is hidden, and an undefined one is not set. */
type Configs = Readonly<Record<string, string | null | undefined>>

/** The brokers authenticate to each other, so the plan has no credentials with which to connect. */
const BROKER: Configs = {
  listeners: 'INTERNAL://:9092,CLIENTS://:9093',
  'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CLIENTS:SASL_PLAINTEXT',
  'controller.listener.names': 'CONTROLLER',
  'controller.quorum.voters': '100@controller:9094',
  'inter.broker.listener.name': 'INTERNAL',
  'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-256',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  [OWN_LOGIN]: null,
}

async function draftWith(
  t: TestContext,
  configs: Configs = {},
  more: object = {},
  mode = 'joined',
): Promise<PlanDraft> {
  const place = await openPlace(await mkdtemp(join(tmpdir(), 'lockstep-plan-')))
  t.after(() => rm(place.directory, { recursive: true }))
  const brokerConfig = new Map(
    Object.entries({ ...BROKER, ...configs }).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, { value, isSet: true, isInFile: true }]],
    ),
  )
  const access = { bootstrapServers: 'broker:9092', security: new Map() }
  const cluster = { access, clusterId: '4L6g3nShT-eMCtK--X86sw', topics: [], missingForClientMode: [] }
  const draft = {
    place,
    request: { link: 'from-source', selection: new Map(), nodes: [NODE] },
    source: { ...cluster, selected: [] },
    destination: { ...cluster, brokerConfig, ...more },
    choice: { mode },
    estimates: { localBytes: 2 ** 30, diskBytes: 2 ** 31 },
    nodes: [NODE],
    nodeIds: [1001],
    idBlock: 1000,
    knowsControllerIds: true,
    grants: { source: [], destination: [] },
  }
  return draft as unknown as PlanDraft
}

const problemsOf = async (draft: PlanDraft): Promise<string> => (await checkFiles(draft)).problems.join('\n')

test('hidden secrets limit the check, and do not fail it', async t => {
  const { problems, chartProblems, uncopied, skipped } = await checkFiles(await draftWith(t))
  deepStrictEqual([problems, chartProblems, uncopied, skipped], [[], [], [OWN_LOGIN], 'the brokers hide their secrets'])
})

test('old message formats and tools that place partitions are named without a connection too', async t => {
  const destination = { servesOldFormats: true, topics: [{ name: 'kminion-end-to-end' }] }
  const { findings } = await checkFiles(await draftWith(t, {}, destination))
  deepStrictEqual(
    findings.map(({ status, subject }) => `${status} ${subject}`),
    ['WARNING old clients', 'WARNING placement tools', 'INFO placement tools'],
  )
})

test('what a node would refuse is a problem', async t => {
  for (const [configs, problem] of [
    [{ 'listener.name.clients.sasl.enabled.mechanisms': 'GSSAPI' }, /listener CLIENTS: .*GSSAPI is not supported/],
    [{ 'sasl.mechanism.inter.broker.protocol': 'GSSAPI' }, /inter\.broker\.protocol: GSSAPI is not supported/],
    [{ 'listener.name.clients.sasl.enabled.mechanisms': 'PLAIN' }, /clients\.plain\.sasl\.jaas\.config.*JAAS file/],
    [{ [OWN_LOGIN]: undefined }, /internal\.scram-sha-256\.sasl\.jaas\.config.*JAAS file/],
  ] as const)
    match(await problemsOf(await draftWith(t, configs)), problem)
  match(await problemsOf(await draftWith(t, {}, { clusterId: 'my-cluster' })), /cluster\.id must be 22 characters/)
  match(await problemsOf({ ...(await draftWith(t)), knowsControllerIds: false }), /controllers' ids could not be read/)
})

test("a copy of a broker's file must have each hidden value itself", async t => {
  const draft = await draftWith(t)
  for (const text of ['', `${OWN_LOGIN}=\${file:/etc/secrets:login}`]) {
    await writeFile(join(draft.place.directory, 'broker.properties'), text)
    match(await problemsOf(draft), /broker\.properties has no value for listener\.name\.internal/)
  }
})

test('a reference in a config of the cluster is not followed', async t => {
  const draft = await draftWith(t, { [OWN_LOGIN]: `\${file:/etc/other}` })
  doesNotMatch([...nodeProperties(draft, NODE).values()].join(), /etc\/other/)
})

test("the REST API serves the certificate of --rest-keystore, although the brokers' key is inline", async t => {
  const [ofBroker, ofRest] = [makeAuthority().host, makeAuthority().host]
  const inline = { 'ssl.keystore.key': ofBroker.key, 'ssl.keystore.certificate.chain': ofBroker.certificate }
  const draft = await draftWith(t, inline)
  const keyStore = join(draft.place.directory, 'rest.pem')
  await writeFile(keyStore, ofRest.key + ofRest.certificate)
  const request = { ...draft.request, restTls: { keyStore, ca: undefined } }
  const properties = nodeProperties({ ...draft, request }, NODE)
  const certificateOf = async (listener: string): Promise<string> =>
    String((await loadTlsMaterial(listenerProperties(properties, listener).value, { key: true })).options.cert).trim()
  strictEqual(await certificateOf('INTERNAL'), ofBroker.certificate.trim())
  strictEqual(await certificateOf('REST'), ofRest.certificate.trim())
})

test('values that only the chart refuses leave the node its mode', async t => {
  const name = 'A_LISTENER_WITH_A_LONG_NAME'
  const { problems, chartProblems } = await checkFiles(
    await draftWith(t, {
      listeners: `INTERNAL://:9092,${name}://:9093`,
      'listener.security.protocol.map': `CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,${name}:PLAINTEXT`,
    }),
  )
  deepStrictEqual(problems, [])
  match(chartProblems.join(), /^listeners\.1\.name .*20/)
})

test('client mode needs its APIs, and adapts to the destination', async t => {
  const lacking = await draftWith(t, {}, { missingForClientMode: ['DeleteRecords'] }, 'client')
  strictEqual(
    await problemsOf(lacking),
    'No node can run in client mode: the destination lacks the APIs DeleteRecords.',
  )
  const destination = {
    principal: 'User:sa-1',
    defaultUser: 'KEY',
    lacksAclChanges: true,
    topics: [{ name: '__lockstep_state' }],
  }
  const properties = nodeProperties(await draftWith(t, {}, destination, 'client'), NODE)
  deepStrictEqual(
    ['destination.principal', 'lockstep.client.acl.fence.enable', 'lockstep.client.status.topic'].map(name =>
      properties.get(name),
    ),
    ['User:sa-1', 'false', '__lockstep_client_status'],
  )
})

test("in client mode, only the plan's own user is an administrator", async t => {
  const draft = await draftWith(t, {}, {}, 'client')
  strictEqual(nodeProperties(draft, NODE).get('super.users'), `User:${draft.place.user}`)
})
