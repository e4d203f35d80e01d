/** The HTTP exchange with a token endpoint. As in Kafka, the `ssl.*` options of the JAAS config set its TLS. */
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { describeTlsError, isTlsError } from '../../../network/tls/client-tls.ts'
import { loadTlsMaterial } from '../../../network/tls/tls-material.ts'
import type { SaslSettings } from '../sasl-settings.ts'
import type { TokenRequest } from './token-request.ts'

type JsonObject = Readonly<Record<string, unknown>>

const RESPONSE_BYTES_MAX = 256 * 1024
const TIMEOUT_MS_DEFAULT = 10_000
/** RFC 6749, section 5.2. No other part of an error response is reported, because it could echo a secret. */
const ERROR_CODES = /^(invalid_(request|client|grant|scope)|unauthorized_client|unsupported_grant_type)$/

/** Resolves to the body of a successful response. Redirects are not followed. */
export async function postTokenRequest(
  url: URL,
  { form, authorization }: TokenRequest,
  { properties, options, clock }: SaslSettings,
): Promise<JsonObject> {
  const tls = url.protocol === 'https:' ? await loadTlsMaterial(name => options.get(name), { key: false }) : undefined
  const timeout = new AbortController()
  const deadline = (property: string) =>
    clock.after(Number(properties[property] ?? TIMEOUT_MS_DEFAULT), () =>
      timeout.abort(new Error(`the request timed out (${property})`)),
    )
  const request = (tls ? httpsRequest : httpRequest)(url, {
    ...tls?.options,
    rejectUnauthorized: true,
    method: 'POST',
    headers: {
      accept: 'application/json',
      'content-type': 'application/x-www-form-urlencoded',
      'user-agent': 'lockstep',
    },
    signal: timeout.signal,
  })
  if (authorization) request.setHeader('authorization', authorization)
  request.setHeader('connection', 'close')
  let timer = deadline('sasl.login.connect.timeout.ms')
  const onSent = (): void => {
    timer.cancel()
    timer = deadline('sasl.login.read.timeout.ms')
  }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on('finish', onSent).on('response', resolve).on('error', reject).end(form.toString())
    })
    const body = await readJson(response)
    if (response.statusCode === 200 || response.statusCode === 201) return body
    const code = typeof body['error'] === 'string' && ERROR_CODES.test(body['error']) ? ` (${body['error']})` : ''
    throw new Error(`the endpoint returned HTTP ${response.statusCode}${code}`)
  } catch (error) {
    timeout.signal.throwIfAborted()
    throw explained(error)
  } finally {
    request.off('finish', onSent).destroy()
    timer.cancel()
  }
}

function explained(error: unknown): unknown {
  // A host with several addresses fails with an AggregateError that has no message.
  if (error instanceof AggregateError) return error.errors[0]
  // With NODE_USE_ENV_PROXY=1. The message of some Node versions holds the proxy's credentials.
  if (error instanceof Error && 'code' in error && error.code === 'ERR_PROXY_TUNNEL')
    return new Error(
      `the proxy ${'statusCode' in error ? `returned HTTP ${error.statusCode}` : 'did not respond'}; ` +
        'check HTTPS_PROXY and NO_PROXY',
    )
  if (!(error instanceof Error) || !isTlsError(error)) return error
  const remedy = 'The token endpoint uses the ssl.* options inside sasl.jaas.config, such as ssl.truststore.location'
  return new Error(`${describeTlsError(error)}. ${remedy}`)
}

/** Empty if the body is not a JSON object. */
async function readJson(response: IncomingMessage): Promise<JsonObject> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response) {
    bytes += chunk.length
    if (bytes > RESPONSE_BYTES_MAX) throw new Error(`the response is larger than ${RESPONSE_BYTES_MAX / 1024} KiB`)
    chunks.push(chunk)
  }
  try {
    return Object(JSON.parse(Buffer.concat(chunks).toString()))
  } catch {
    return {}
  }
}
