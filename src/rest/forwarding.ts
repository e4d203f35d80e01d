/**
 * Passes requests about links on to the node that is the link coordinator, with the sender that this node has made sure
 * of; any node takes them, and waits out a change of the coordinator. Hooked into the application by the server.
 */
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { Static } from 'typebox'
import { fetchFailureOf } from '../core/errors.ts'
import { VERSION_HEADER } from '../core/oldest-release.ts'
import { accepts } from '../core/vocabulary/losses.ts'
import { clientOf } from './authentication.ts'
import type { RestContext } from './context.ts'
import { CoordinatorWait } from './coordinator-wait.ts'
import { restError } from './errors.ts'
import { FORWARDED_HEADER, type ForwardedRequest, type Forwarding, SIGNED_TIME_HEADER } from './ports.ts'
import { acceptanceIn } from './schemas/accepted-losses.ts'
import type { AlterConfigsBody } from './schemas/configs.ts'
import type { ErrorBody } from './schemas/envelope.ts'

/** What is about links: their own resources, and what happens to them. */
const ABOUT_LINKS = /^\/kafka\/v3\/clusters\/[^/]+\/(?:links|events)(?:[/?:]|$)/

/** The link state holds the own retention of a fenced mirror, and only the link coordinator writes it. */
function changesOwnRetention(request: FastifyRequest, engine: RestContext['engine']): boolean {
  if (['GET', 'HEAD'].includes(request.method) || !request.routeOptions.url?.includes('/:topic_name/configs'))
    return false
  const { topic_name: topic, name } = request.params as { topic_name: string; name?: string }
  const names =
    name === undefined ? (request.body as Static<typeof AlterConfigsBody>).data.map(entry => entry.name) : [name]
  return engine.ownRetentionKeys(topic).some(key => names.includes(key))
}

/** True for the deletion of a mirror topic that the link coordinator must first compare with its source. */
export function mayDeleteLastCopy(request: FastifyRequest, engine: RestContext['engine']): boolean {
  if (request.method !== 'DELETE' || !request.routeOptions.url?.endsWith('/topics/:topic_name')) return false
  const isAccepted = accepts(acceptanceIn(request.query as { accept?: string }), 'LAST_COPY')
  return !isAccepted && engine.mayBeMirror((request.params as { topic_name: string }).topic_name)
}

/** Headers of a response that the client gets too. */
const PASSED_BACK = ['content-type', 'retry-after', 'cache-control', VERSION_HEADER]

const READ_TIMEOUT_MS = 3000
const COORDINATOR_CHECK_MS = 500
/** A node whose own heartbeat is late knows no coordinator for a moment. That must not end a change, which is not repeated. */
const UNKNOWN_CHECKS_MAX = 6

/** A node returns NOT_READY before the route has done anything. Any other 503 can follow a change that still takes effect. */
function isNotReady(body: string): boolean {
  try {
    return (JSON.parse(body) as Static<typeof ErrorBody>).error_name === 'NOT_READY'
  } catch {
    return false
  }
}

const forwarded = new WeakSet<FastifyRequest>()

/** Was the answer given by the coordinator, which has asked what the sender may? */
export const wasForwarded = (request: FastifyRequest): boolean => forwarded.has(request)

/** A request that another node has forwarded never waits here. That node waits, and finds the new coordinator. */
export function forwardToCoordinator(
  app: FastifyInstance,
  forwarding: Forwarding,
  { engine, clock }: Pick<RestContext, 'engine' | 'clock'>,
): void {
  const wait = new CoordinatorWait(clock)
  app.addHook('preHandler', async (request, reply) => {
    const given = request.headers[FORWARDED_HEADER]
    if (typeof given === 'string') {
      const problem = forwarding.problemOf(given, forwardedPart(request))
      if (problem === undefined) return
      const time = forwarding.signedTime?.(given, forwardedPart(request))
      if (time !== undefined) reply.header(SIGNED_TIME_HEADER, time)
      throw restError('LOGIN_REFUSED', { reason: problem })
    }
    if (!ABOUT_LINKS.test(request.url) && !changesOwnRetention(request, engine) && !mayDeleteLastCopy(request, engine))
      return
    const gone = new AbortController()
    reply.raw.once('close', () => gone.abort())
    while (!engine.ready) {
      const coordinator = forwarding.coordinator()
      const attempt = coordinator && (await passOn(request, reply, { forwarding, ...coordinator }, gone.signal))
      if (attempt?.isRepeatable === false) {
        wait.found()
        return attempt.respond()
      }
      if (await wait.mayRetry(gone.signal)) continue
      // A client that has given up must not find its request carried out later.
      if (gone.signal.aborted) throw restError('NOT_READY', { reasons: 'the client has disconnected' })
      // Without a coordinator, the route checks the permissions and then names the reason.
      return attempt?.respond()
    }
    wait.found()
  })
}

/**
 * The node that has signed the request; undefined = a client sent it. To be asked in a route, where the signature has
 * been looked at.
 */
export function vouchingNode(request: FastifyRequest, forwarding: Forwarding): number | undefined {
  const given = request.headers[FORWARDED_HEADER]
  return typeof given === 'string' ? forwarding.nodeOf(given) : undefined
}

/** The link coordinator's response to the same GET request, or undefined if it gives none in time. */
export async function readFromCoordinator<Body>(
  request: FastifyRequest,
  forwarding: Forwarding,
): Promise<Body | undefined> {
  const to = forwarding.coordinator()
  // Two nodes that take each other for the coordinator would otherwise send the request back and forth.
  if (!to || vouchingNode(request, forwarding) !== undefined) return undefined
  const header = forwarding.vouch(forwardedPart(request), { client: clientOf(request), nodeId: to.nodeId })
  const init = { method: 'GET', headers: { [FORWARDED_HEADER]: header }, signal: AbortSignal.timeout(READ_TIMEOUT_MS) }
  try {
    const response = await forwarding.send(`${to.origin}${request.url}`, init)
    const body = (await response.json()) as Body
    return response.ok ? body : undefined
  } catch {
    return undefined
  }
}

const forwardedPart = (request: FastifyRequest): ForwardedRequest => ({
  method: request.method,
  url: request.url,
  body: request.body === undefined || request.body === null ? '' : JSON.stringify(request.body),
})

interface Target {
  readonly forwarding: Forwarding
  readonly nodeId: number
  readonly origin: string
}

interface Attempt {
  /** True if the coordinator has not run the request, or if running it twice changes nothing. */
  readonly isRepeatable: boolean
  /** Sends the coordinator's response to the client, or throws if there is none. */
  readonly respond: () => FastifyReply
}

async function passOn(request: FastifyRequest, reply: FastifyReply, to: Target, gone: AbortSignal): Promise<Attempt> {
  const part = forwardedPart(request)
  const deposed = new AbortController()
  let unknownChecks = 0
  // A coordinator that is frozen or cut off never responds, and never closes the connection.
  const watch = setInterval(() => {
    const nodeId = to.forwarding.coordinator()?.nodeId
    unknownChecks = nodeId === undefined ? unknownChecks + 1 : 0
    const mayWait = nodeId === undefined && part.method !== 'GET' && unknownChecks <= UNKNOWN_CHECKS_MAX
    if (nodeId !== to.nodeId && !mayWait) deposed.abort(new Error('it is no longer the coordinator'))
  }, COORDINATOR_CHECK_MS)
  const { accept, 'last-event-id': lastEventId } = request.headers
  try {
    const response = await to.forwarding.send(`${to.origin}${part.url}`, {
      method: part.method,
      headers: {
        [FORWARDED_HEADER]: to.forwarding.vouch(part, { client: clientOf(request), nodeId: to.nodeId }),
        ...(part.body === '' ? {} : { 'content-type': 'application/json' }),
        ...(accept === undefined ? {} : { accept }),
        ...(typeof lastEventId === 'string' ? { 'last-event-id': lastEventId } : {}),
      },
      ...(part.body === '' ? {} : { body: part.body }),
      signal: AbortSignal.any([gone, deposed.signal]),
    })
    const refusal = response.status === 503 ? await response.text() : undefined
    return {
      isRepeatable: refusal !== undefined && isNotReady(refusal),
      respond() {
        forwarded.add(request)
        reply.status(response.status)
        for (const name of PASSED_BACK) {
          const value = response.headers.get(name)
          if (value === null) reply.removeHeader(name)
          else reply.header(name, value)
        }
        return reply.send(refusal ?? (response.body ? Readable.fromWeb(response.body as ReadableStream) : null))
      },
    }
  } catch (error) {
    const isRepeatable = part.method === 'GET' || neverConnected(error)
    const reason = `${fetchFailureOf(error)}${isRepeatable ? '' : '. The request may still have been carried out'}`
    return {
      isRepeatable,
      respond() {
        throw restError('COORDINATOR_UNREACHABLE', { nodeId: to.nodeId, reason })
      },
    }
  } finally {
    clearInterval(watch)
  }
}

/** True if the error of `fetch` proves that nothing was sent. A name with several addresses gives an AggregateError. */
function neverConnected(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(neverConnected)
  if (!(error instanceof Error)) return false
  const { syscall, code } = error as NodeJS.ErrnoException
  if (syscall === 'connect' || syscall === 'getaddrinfo' || code === 'UND_ERR_CONNECT_TIMEOUT') return true
  return neverConnected(error.cause)
}
