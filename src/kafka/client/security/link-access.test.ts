/** The allow-lists, the node's own files, and errors that must not reveal a resolved reference. */

import { doesNotMatch, equal, rejects } from 'node:assert/strict'
import { linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { after, test } from 'node:test'
import { inspect } from 'node:util'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { linkConfigKeys } from '../../../link/config/link-config-rows.ts'
import type { LinkAccess } from './link-access.ts'
import { resolveProperties } from './resolved-properties.ts'
import { resolveReferences } from './secret-references.ts'
import { SourceSecurity } from './source-security.ts'

const root = mkdtempSync(`${tmpdir()}/lockstep-access-`)
after(() => rmSync(root, { recursive: true }))

function write(name: string, text = 'value'): string {
  mkdirSync(dirname(`${root}/${name}`), { recursive: true })
  writeFileSync(`${root}/${name}`, text)
  return `${root}/${name}`
}

const reference = (path: string): string => `\${file:${path}}`
const resolve = (name: string, value: string, access: LinkAccess): ReturnType<typeof resolveProperties> =>
  resolveProperties(new Map([[name, value]]), access)

const URL_KEY = 'sasl.oauthbearer.token.endpoint.url'

test('file references stay within the allowed paths', async () => {
  const access = { allowedPaths: [`${root}/links`] }
  equal((await resolveReferences(reference(write('links/a')), access)).text, 'value')
  symlinkSync(write('links-other/b'), `${root}/links/symbolic`)
  for (const name of ['links-other/b', 'links/../links-other/b', 'links/symbolic', 'missing'])
    await rejects(resolveReferences(reference(`${root}/${name}`), access), /not allowed by .*allowed.paths/)
  await rejects(resolveReferences(reference(`${root}/links/a`), { allowedPaths: [] }), /not allowed/)
  await rejects(resolve(URL_KEY, `file://${root}/links-other/b`, access), /allowed.paths/)
  await rejects(resolve('sasl.oauthbearer.assertion.file', `${root}/links-other/b`, access), /allowed.paths/)
  await rejects(
    resolve('sasl.oauthbearer.assertion.file', `${root}/links/a`, { allowedAssertionFiles: [] }),
    /allowed.files/,
  )
})

test('every property that names a file needs an entry, and the error has the remedy', async () => {
  const path = write('stores/a.pem')
  for (const [name, value] of [
    ['ssl.key.password', reference(path)],
    ['ssl.keystore.location', path],
    ['ssl.truststore.location', path],
    [URL_KEY, `file://${path}`],
    ['sasl.oauthbearer.assertion.private.key.file', path],
    ['sasl.jaas.config', `M required keyTab="${path}";`],
    ['sasl.jaas.config', `M required ticketCache="FILE:${path}";`],
    ['sasl.jaas.config', `M required ssl.truststore.location="${path}";`],
  ] as const) {
    await rejects(resolve(name, value, { allowedPaths: [] }), /allowed.paths. Add the file .* on every node/, value)
    await resolve(name, value, { allowedPaths: [`${root}/stores`] })
  }
})

test('a store that is not allowed is a failure of this node, and does not look like an outage of the source', async () => {
  const texts = { 'security.protocol': 'SSL', 'ssl.truststore.location': write('ca.pem') }
  const security = new SourceSecurity(texts, {
    secrets: undefined,
    clock: new ManualClock(),
    access: { allowedPaths: [] },
  })
  await rejects(security.forConnection(), { failure: 'secret' })
})

test('the pattern of variables matches whole names, and token URLs match exactly', async () => {
  const access = { allowedVariables: 'A|LINK_.*', allowedUrls: ['https://127.0.0.1/token'] }
  const read = (name: string): ReturnType<typeof resolveReferences> =>
    resolveReferences(`\${env:${name}}`, access, { [name]: 'value' })
  equal((await read('LINK_A')).text, 'value')
  for (const name of ['AB', 'MY_LINK_A']) await rejects(read(name), /allowlist.pattern/)
  await resolve(URL_KEY, 'https://127.0.0.1:443/token', access)
  for (const url of ['http://127.0.0.1/token', 'https://127.0.0.1/token2', reference(write('url', 'http://127.0.0.1'))])
    await rejects(resolve(URL_KEY, url, access), /allowed.urls/)
})

test("no property reaches the node's own files, even within the allowed paths", async () => {
  const keyStore = write('node.pem')
  const access = { allowedPaths: [root], nodePaths: [`${root}/data`, write('users')], nodeKeyStores: [keyStore] }
  symlinkSync(write('data/key'), `${root}/symbolic`)
  linkSync(`${root}/users`, `${root}/hard`)
  for (const path of ['data/key', 'users', 'symbolic', 'hard'].map(name => `${root}/${name}`))
    for (const [name, value] of [
      ['ssl.key.password', reference(path)],
      ['ssl.keystore.location', path],
      [URL_KEY, `file://${path}`],
      ['sasl.oauthbearer.assertion.file', path],
      ['sasl.jaas.config', `M required keyTab="${path}";`],
    ] as const)
      await rejects(resolve(name, value, access), /node's own files/)
  await rejects(resolve('ssl.key.password', reference(keyStore), access), /node's own files/)
  await resolve('ssl.keystore.location', keyStore, access)
})

test('an empty file does not turn host name verification off', async () => {
  await rejects(resolve('ssl.endpoint.identification.algorithm', reference(write('empty', '')), {}), /empty value/)
})

test('no error or cause holds any part of a resolved reference, whichever property has it', async () => {
  const base = {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'OAUTHBEARER',
    [URL_KEY]: `file://${root}/no-token`,
  }
  const contents = [
    'hunter2',
    'hunter2,b\n"c',
    `file://${root}/hunter2 x`,
    'M required a=b hunter2;',
    'hunter2 required;',
  ]
  for (const content of contents)
    for (const name of linkConfigKeys.filter(key => /^(ssl|sasl)\./.test(key))) {
      const texts = { ...base, [name]: reference(write('secret', content)) }
      const security = new SourceSecurity(texts, { secrets: undefined, clock: new ManualClock() })
      await rejects(
        async () => (await security.forConnection()).sasl?.begin('broker').next(undefined),
        error => {
          doesNotMatch(inspect(error), /hunter2/i, name)
          return true
        },
      )
    }
})

test("a user name from a reference is removed from the source's error", async () => {
  const jaas = reference(write('jaas', 'M required username="hunter2" password="hunter3";'))
  equal((await resolve('sasl.jaas.config', jaas, {})).redact('Unknown user hunter2'), 'Unknown user [hidden]')
})
