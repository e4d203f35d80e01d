/** Which proxy the environment selects for a destination. */
import { equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { proxyFor } from './https-proxy.ts'

test('the lower-case variable wins, an empty one is unset, and the scheme is optional', () => {
  const origin = (env: NodeJS.ProcessEnv) => proxyFor('cloud:8443', env)?.origin
  equal(origin({ https_proxy: 'https://a:1/', HTTPS_PROXY: 'http://b:2' }), 'https://a:1')
  equal(origin({ https_proxy: '', HTTPS_PROXY: 'user:p%2Fw@b:2' }), 'http://b:2')
  equal(origin({ HTTP_PROXY: 'http://b:2' }), undefined)
})

test('NO_PROXY matches domains, ports, addresses and CIDR blocks', () => {
  for (const [server, exempt, others] of [
    [
      'A.example.org:8443',
      ['*', 'example.org', '.example.org', '*.EXAMPLE.org', 'x, a.example.org:8443'],
      ['ample.org', 'a.example.org:443', ''],
    ],
    ['10.1.2.3:8443', ['10.1.2.3', '10.1.2.3:8443', '10.0.0.0/8'], ['2.3', '10.2.0.0/16', '::/0']],
    ['[fd00::1]:8443', ['fd00::1', '[fd00::1]', '[fd00::1]:8443', 'fd00::/8'], ['::1']],
  ] as const) {
    const isDirect = (NO_PROXY: string) => proxyFor(server, { HTTPS_PROXY: 'proxy:3128', NO_PROXY }) === undefined
    for (const list of exempt) equal(isDirect(list), true, list)
    for (const list of others) equal(isDirect(list), false, list)
  }
})

test('an unusable proxy URL is refused without being quoted', () => {
  for (const url of [
    'socks5://u:s3cret@p:1',
    'http://u:s3cret/x@p:1',
    'http://s3cret:12#x@p:1',
    'http://u:s3cret%@p:1',
  ])
    throws(() => proxyFor('cloud:8443', { HTTPS_PROXY: url }), /^(?!.*s3cret).*HTTPS_PROXY must have the form/)
})
