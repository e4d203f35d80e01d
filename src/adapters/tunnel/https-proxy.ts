/** The proxy that `HTTPS_PROXY` and `NO_PROXY` select for a tunnel, and its errors. Node's agent sends the CONNECT. */
import { Agent } from 'node:https'
import { isIP } from 'node:net'
import { parseCidr } from '../../core/cidr.ts'
import { SourceError } from '../../link/ports/index.ts'

/**
 * Undefined for a direct connection. Node silently skips a proxy without a scheme, and matches neither subdomains nor
 * CIDR blocks, so the variables are read here, as curl reads them. The URL holds credentials: log only its origin.
 */
export function proxyFor(server: string, env: NodeJS.ProcessEnv): URL | undefined {
  const text = (env['https_proxy'] || env['HTTPS_PROXY'])?.trim()
  if (!text || isExempt(server.toLowerCase(), env['no_proxy'] || env['NO_PROXY'] || '')) return undefined
  const url = URL.parse(text.includes('://') ? text : `http://${text}`)
  // An unencoded slash, # or ? in a password ends the authority early, which would show the credentials as the host.
  if (url && /^https?:$/.test(url.protocol) && url.pathname + url.search + url.hash === '/' && isDecodable(url))
    return url
  throw new SourceError(
    'tcp',
    'HTTPS_PROXY must have the form http[s]://[user:password@]host:port, with the user and password percent-encoded',
  )
}

function isDecodable({ username, password }: URL): boolean {
  try {
    decodeURIComponent(`${username}:${password}`)
    return true
  } catch {
    return false
  }
}

function isExempt(server: string, list: string): boolean {
  const host = server.replace(/:\d+$/, '').replace(/^\[|\]$/g, '')
  return (list.toLowerCase().match(/[^\s,]+/g) ?? []).some(entry => {
    if (entry === '*') return true
    if (isIP(host) !== 0) return [host, `[${host}]`, server].includes(entry) || parseCidr(entry)?.contains(host)
    const domain = `.${entry.replace(/^\*?\./, '')}`
    return `.${host}`.endsWith(domain) || `.${server}`.endsWith(domain)
  })
}

/**
 * An agent for one connection. A request that is given up does not own the socket yet, so the agent closes it: after
 * `timeoutMs` while it waits for the proxy, and on `abandoned` during the TLS handshake with the destination.
 */
export function proxyAgent(proxy: URL, timeoutMs: number, abandoned: AbortSignal): Agent {
  // The signal is passed on to the socket, though the types do not say so.
  const options = { proxyEnv: { https_proxy: proxy.href }, timeout: timeoutMs, signal: abandoned }
  return new Agent(options)
}

/** Undefined if the proxy did not cause the error. Node's own messages can hold the proxy's credentials. */
export function proxyFailureOf(error: NodeJS.ErrnoException & { statusCode?: number }): SourceError | undefined {
  const { code, syscall, statusCode } = error
  if (syscall === 'getaddrinfo') return new SourceError('dns', `cannot resolve the proxy (${code}); ${CHECK_VARIABLES}`)
  if (syscall === 'connect' || error instanceof AggregateError)
    return new SourceError('tcp', `cannot connect to the proxy (${code}); ${CHECK_VARIABLES}`)
  if (code !== 'ERR_PROXY_TUNNEL') return undefined
  if ('proxyTunnelTimeout' in error) return new SourceError('timeout', 'timed out')
  if (!statusCode) return new SourceError('tcp', `the proxy sent no valid response to CONNECT; ${CHECK_VARIABLES}`)
  const remedy = REMEDIES[statusCode] ?? 'check that it can resolve and reach the destination'
  return new SourceError('tcp', `the proxy returned HTTP ${statusCode}; ${remedy}`)
}

const CHECK_VARIABLES = 'check HTTPS_PROXY, or add the destination to NO_PROXY'
const CHECK_CREDENTIALS = 'set a valid user and password in HTTPS_PROXY (Basic authentication only)'
const REMEDIES: Readonly<Record<number, string>> = {
  401: CHECK_CREDENTIALS,
  403: 'allow CONNECT to this host and port at the proxy, or add the destination to NO_PROXY',
  407: CHECK_CREDENTIALS,
}
