/** Saved contexts, as a node sees them. */
import { deepStrictEqual, doesNotMatch, match, strictEqual } from 'node:assert/strict'
import { chmod, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fakeTerminal } from './fakes/fake-terminal.ts'
import { Program } from './program.ts'

async function started(t: TestContext) {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-contexts-'))
  const seen: string[] = []
  const server = createServer((request, response) => {
    const credentials = Buffer.from(request.headers.authorization?.slice(6) ?? '', 'base64')
    if (request.url?.endsWith('/links')) seen.push(`${request.url.split('/')[1]} ${credentials}`)
    const data = request.url?.endsWith('/clusters') ? [{ cluster_id: 'c1' }] : []
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ data }))
  }).listen(0, '127.0.0.1')
  await new Promise(resolve => server.once('listening', resolve))
  t.after(() => Promise.all([server.close().closeAllConnections(), rm(home, { recursive: true })]))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const run = async (line: string, env = {}) => {
    const terminal = fakeTerminal({})
    const code = await new Program({ terminal, env: { HOME: home, ...env } }, '1').run(line.split(' '))
    return { code, ...terminal.written }
  }
  return { home, url, seen, run, file: join(home, '.config/lockstep/contexts.json') }
}

test('a context stores references, and its password goes only to its own URL', async t => {
  const { home, url, seen, run, file } = await started(t)
  await writeFile(join(home, 'users'), 'bob: from-file\n')
  await run(`context create west --url ${url}/west --user bob --password-file ${home}/users:bob`)
  await run(`context create east --url ${url}/east --user ann --password-env EAST`, { EAST: 'one' })
  await run('link list', { EAST: 'two', LOCKSTEP_USER: 'other' })
  await run('link list --context west', { LOCKSTEP_URL: `${url}/env` })
  await run('link list', { EAST: 'two', LOCKSTEP_URL: `${url}/env` })
  await run(`link list --url ${url}/flag`, { EAST: 'two', LOCKSTEP_CONTEXT: 'east' })
  await run('context use west')
  await run('link list')
  deepStrictEqual(seen, ['east ann:two', 'west bob:from-file', 'env ', 'flag ', 'west bob:from-file'])
  doesNotMatch(await readFile(file, 'utf8'), /"one"|from-file/)
  strictEqual((await stat(file)).mode & 0o777, 0o600)
  match((await run('link list --context east')).err, /password of context "east" is \$\{env:EAST\}, which is not set/)
})

test('a context can pin its cluster, and is neither replaced nor guessed by accident', async t => {
  const { url, run } = await started(t)
  await run(`context create east --url ${url} --cluster c2`)
  match((await run('link list')).err, /belongs to cluster "c1", not "c2"/)
  match((await run(`context create east --url ${url}`)).err, /Add --force/)
  match((await run('link list --context eats')).err, /no context "eats"\. The contexts are east/)
  await run('context delete east')
  strictEqual((await run('context list')).out, 'No contexts.\n')
})

test('a stored password is never shown, and its file must be private', async t => {
  const { url, run, file } = await started(t)
  await run(`context create east --url ${url}`)
  await writeFile(file, JSON.stringify({ contexts: { east: { url, user: 'ann', password: 's3cret' } } }))
  match((await run('context list')).out, /east .* ann +\(hidden\)/)
  await chmod(file, 0o644)
  match((await run('link list --context east')).err, /chmod 600/)
  await writeFile(file, '{"contexts": {"east": {"password": s3cret')
  const { code, err } = await run('context list')
  deepStrictEqual([code, /is damaged/.test(err), /s3cret/.test(err)], [2, true, false])
})

test('a context that would send its password over a network without TLS gets a warning', async t => {
  const { run } = await started(t)
  const warningOf = async (url: string, credentials = ' --user ann --password-env PW') =>
    (await run(`context create east --force --url ${url}${credentials}`)).err
  match(
    await warningOf('https://a.invalid,http://b.invalid:8090'),
    /unencrypted to http:\/\/b\.invalid:8090\. Use https/,
  )
  for (const url of ['https://a.invalid', 'http://127.0.0.1:8090', 'http://[::1]:8090', 'http://localhost'])
    strictEqual(await warningOf(url), '', url)
  strictEqual(await warningOf('http://a.invalid', ''), '')
})
