/** The suite `distribution/plan-production` starts nodes with a generated certificate. */
import { deepStrictEqual, notStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { isCertificate, pemBlocks } from '../../../kafka/network/tls/pem.ts'
import type { PlanDraft } from '../plan.ts'
import type { PlanRequest, RestTls } from '../plan-request.ts'
import { nodeTls } from './generated-certificate.ts'
import { restUrlOf } from './node-properties.ts'
import { openPlace, type PlanPlace } from './plan-place.ts'

type Wish = Parameters<typeof nodeTls>[0]

async function newPlace(t: TestContext): Promise<PlanPlace> {
  const place = await openPlace(await mkdtemp(join(tmpdir(), 'lockstep-plan-')))
  t.after(() => rm(place.directory, { recursive: true }))
  return place
}

const wishFor = (hosts: readonly string[], more: Partial<PlanRequest> = {}): Wish => ({
  purpose: 'migration',
  mode: undefined,
  restTls: undefined,
  nodes: hosts.map(host => ({ host, restPort: 8090 })),
  ...more,
})

async function generated(place: PlanPlace, ...hosts: string[]): Promise<RestTls> {
  const tls = await nodeTls(wishFor(hosts), place)
  ok(tls)
  return tls
}

const certificatesIn = async (path = ''): Promise<X509Certificate[]> =>
  pemBlocks(await readFile(path, 'utf8'))
    .filter(isCertificate)
    .map(({ text }) => new X509Certificate(text))

test('the REST API uses HTTP only on loopback', async t => {
  const place = await newPlace(t)
  for (const [wish, origin] of [
    [wishFor(['a', 'b']), 'https://a'],
    [wishFor(['a'], { purpose: 'disaster-recovery' }), 'https://a'],
    [wishFor(['a'], { mode: 'standalone' }), 'https://a'],
    [wishFor(['a']), 'http://127.0.0.1'],
    [wishFor(['127.0.0.2', '127.0.0.3'], { purpose: 'disaster-recovery' }), 'http://127.0.0.2'],
  ] as const) {
    const plan = { request: { ...wish, restTls: await nodeTls(wish, place) } } as PlanDraft
    strictEqual(wish.nodes.map(node => restUrlOf(plan, node))[0], `${origin}:8090`)
  }
  const restTls = { keyStore: '/rest.pem', ca: undefined }
  strictEqual(await nodeTls(wishFor(['a', 'b'], { restTls }), place), restTls)
})

test('the certificate names exactly the hosts, and only its owner can read the key', async t => {
  const { keyStore, ca } = await generated(await newPlace(t), 'West1.example.com', '192.0.2.7', '2001:db8::7')
  const [[node], [authority]] = [await certificatesIn(keyStore), await certificatesIn(ca)]
  ok(node && authority && node.verify(authority.publicKey) && node.checkIssued(authority) && !node.ca)
  strictEqual(node.subjectAltName, 'IP Address:192.0.2.7, IP Address:2001:DB8:0:0:0:0:0:7, DNS:west1.example.com')
  strictEqual((await stat(keyStore)).mode & 0o777, 0o600)
  strictEqual((await readFile(keyStore, 'utf8')).match(/BEGIN.*PRIVATE KEY/g)?.length, 1)
})

test('a new plan keeps the certificate of running nodes, and trusts it beside that of other hosts', async t => {
  const place = await newPlace(t)
  const first = await generated(place, 'a', 'b')
  const text = await readFile(first.keyStore, 'utf8')
  deepStrictEqual(await generated(place, 'b', 'a'), first)
  const second = await generated(place, 'a', 'c')
  notStrictEqual(second.keyStore, first.keyStore)
  strictEqual(await readFile(first.keyStore, 'utf8'), text)
  const issuers = await Promise.all([first, second].map(async tls => (await certificatesIn(tls.keyStore))[0]?.issuer))
  deepStrictEqual(
    (await certificatesIn(second.ca)).map(({ subject }) => subject),
    issuers,
  )
  await writeFile(first.keyStore, '')
  await rejects(generated(place, 'a', 'b'), /lacks the certificate of its CA\. Delete it, and plan again/)
})
