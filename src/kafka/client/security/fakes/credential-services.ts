/** Where tests of SASL mechanisms keep credentials: temporary files, and a loopback HTTP endpoint that takes forms. */
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer, type ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { TestContext } from 'node:test'

export interface FormEndpoint {
  url: string
  status: number
  /** Undefined leaves requests without a response. */
  body: string | undefined
  readonly requests: { authorization: string | undefined; form: Record<string, string> }[]
}

export async function startFormEndpoint(t: TestContext, tls?: ServerOptions): Promise<FormEndpoint> {
  const endpoint: FormEndpoint = { url: '', status: 200, body: '{"access_token":"opaque"}', requests: [] }
  const respond: RequestListener = async (request, response) => {
    const form = Object.fromEntries(new URLSearchParams(await text(request)))
    endpoint.requests.push({ authorization: request.headers.authorization, form })
    if (endpoint.body !== undefined) response.writeHead(endpoint.status).end(endpoint.body)
  }
  const server = tls ? createTlsServer(tls, respond) : createServer(respond)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  endpoint.url = `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`
  return endpoint
}

export async function temporaryFile(t: TestContext, content: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-credentials-'))
  t.after(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'file'), content)
  return join(folder, 'file')
}
