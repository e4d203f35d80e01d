/**
 * How Lockstep nodes of one cluster pass requests on to the link coordinator: each vouches for its clients with the key
 * of `lockstep.secret.key.file`, which all of them have. Made by the start of a joined node.
 */

import { createHash, randomBytes } from 'node:crypto'
import type { ClusterView } from '../../adapters/destination/cluster-view.ts'
import type { Clock } from '../../core/async/clock.ts'
import {
  FORWARDED_HEADER,
  type ForwardedRequest,
  type Forwarding,
  type RestClient,
  SIGNED_TIME_HEADER,
} from '../../rest/ports.ts'
import type { NodeSignatures } from './node-signatures.ts'

export interface NodeForwardingOptions {
  readonly nodeId: number
  readonly signatures: NodeSignatures
  readonly cluster: Pick<ClusterView, 'coordinatorId' | 'restUrlOf'>
  readonly clock: Clock
  readonly fetch?: Forwarding['send']
}

/** A header is believed for so long, by clocks that differ a little; and once. */
const FRESH_MS = 60_000
const SEEN_MAX = 100_000
/** A refusal is immediate. A signed time that arrives later would be inexact. */
const REFUSAL_MS_MAX = 5000

interface Vouched {
  readonly from: number
  readonly to: number
  readonly timeMs: number
  /** Two requests of one moment that are alike are two. */
  readonly nonce: string
  readonly principal: RestClient['principal']
  readonly host: string
  readonly loggedIn: boolean
}

export class NodeForwarding implements Forwarding {
  readonly #options: NodeForwardingOptions
  /** Headers that were believed, with when. */
  readonly #seen = new Map<string, number>()
  /** Headers from the future that their sender has replaced, with their times. They must never become valid. */
  readonly #replaced = new Map<string, number>()
  /** How far the clocks of other nodes are ahead. A request carries the time of the node that checks it. */
  readonly #skewsMs = new Map<number, number>()

  constructor(options: NodeForwardingOptions) {
    this.#options = options
  }

  coordinator(): { readonly nodeId: number; readonly origin: string } | undefined {
    const nodeId = this.#options.cluster.coordinatorId()
    const origin = nodeId === this.#options.nodeId ? undefined : this.#options.cluster.restUrlOf(nodeId)
    return origin === undefined ? undefined : { nodeId, origin }
  }

  vouch(request: ForwardedRequest, { client, nodeId }: { client: RestClient; nodeId: number }): string {
    const { principal, host, loggedIn } = client
    const nonce = randomBytes(9).toString('base64url')
    const vouched = {
      from: this.#options.nodeId,
      to: nodeId,
      timeMs: this.#options.clock.nowMs() + (this.#skewsMs.get(nodeId) ?? 0),
      nonce,
      principal,
      host,
      loggedIn,
    }
    const text = Buffer.from(JSON.stringify(vouched)).toString('base64url')
    return `${text}.${this.#options.signatures.sign(signedPart(text, request)).toString('base64url')}`
  }

  nodeOf(header: string): number | undefined {
    return vouchedOf(header)?.from
  }

  clientOf(header: string): RestClient | undefined {
    const vouched = vouchedOf(header)
    return vouched && { principal: vouched.principal, host: vouched.host, loggedIn: vouched.loggedIn }
  }

  problemOf(header: string, request: ForwardedRequest): string | undefined {
    if (!this.#isGenuine(header, request)) return 'the forwarding node has a different lockstep.secret.key.file'
    const vouched = vouchedOf(header)
    const nowMs = this.#options.clock.nowMs()
    if (!vouched || vouched.to !== this.#options.nodeId) return 'the request is addressed to another node'
    if (Math.abs(nowMs - vouched.timeMs) > FRESH_MS)
      return (
        `the forwarded request has expired, or the clocks of nodes ${vouched.from} and ${vouched.to} differ by ` +
        `${Math.round(Math.abs(nowMs - vouched.timeMs) / 1000)} s`
      )
    // The nonce identifies the request. A signature has several spellings in base64.
    const isNew = !this.#replaced.has(vouched.nonce) && this.#isNew(vouched.nonce, nowMs)
    return isNew ? undefined : 'the forwarded request was replayed'
  }

  /** The sender repeats the request on receiving this, so it is given only for one that has not run and never will. */
  signedTime(header: string, request: ForwardedRequest): string | undefined {
    const vouched = this.#isGenuine(header, request) ? vouchedOf(header) : undefined
    const nowMs = this.#options.clock.nowMs()
    if (vouched?.to !== this.#options.nodeId || Math.abs(nowMs - vouched.timeMs) <= FRESH_MS) return undefined
    for (const [nonce, timeMs] of this.#replaced) if (nowMs - timeMs > FRESH_MS) this.#replaced.delete(nonce)
    if (this.#seen.has(vouched.nonce) || this.#replaced.size >= SEEN_MAX) return undefined
    if (vouched.timeMs > nowMs) this.#replaced.set(vouched.nonce, vouched.timeMs)
    return `${nowMs}.${this.#options.signatures.sign(timePart(vouched, String(nowMs))).toString('base64url')}`
  }

  /** Repeats a request once if the other node proves that it refused it for its time. */
  async send(url: string, init: RequestInit): Promise<Response> {
    const { clock, signatures, fetch: transport = fetch } = this.#options
    const sentMs = clock.monotonicMs()
    const response = await transport(url, init)
    const [time, signature = ''] = response.headers.get(SIGNED_TIME_HEADER)?.split('.') ?? []
    if (time === undefined || clock.monotonicMs() - sentMs > REFUSAL_MS_MAX) return response
    const headers = new Headers(init.headers)
    const vouched = vouchedOf(headers.get(FORWARDED_HEADER) ?? '')
    if (!vouched || !signatures.isGenuine(timePart(vouched, time), Buffer.from(signature, 'base64url'))) return response
    await response.body?.cancel()
    this.#skewsMs.set(vouched.to, Number(time) - clock.nowMs())
    const path = url.replace(/^https?:\/\/[^/]+/, '')
    const request = { method: init.method ?? 'GET', url: path, body: typeof init.body === 'string' ? init.body : '' }
    headers.set(FORWARDED_HEADER, this.vouch(request, { client: vouched, nodeId: vouched.to }))
    return await transport(url, { ...init, headers })
  }

  #isGenuine(header: string, request: ForwardedRequest): boolean {
    const [text = '', signature = ''] = header.split('.')
    return this.#options.signatures.isGenuine(signedPart(text, request), Buffer.from(signature, 'base64url'))
  }

  #isNew(nonce: string, nowMs: number): boolean {
    for (const [known, timeMs] of this.#seen) {
      if (nowMs - timeMs <= 2 * FRESH_MS && this.#seen.size < SEEN_MAX) break
      this.#seen.delete(known)
    }
    if (this.#seen.has(nonce)) return false
    this.#seen.set(nonce, nowMs)
    return true
  }
}

function signedPart(text: string, { method, url, body }: ForwardedRequest): Buffer {
  const digest = createHash('sha256').update(body).digest('hex')
  return Buffer.from([text, method, url, digest].join('\n'))
}

/** Bound to one request. It has no line break, so it cannot be mistaken for the signed part of a request. */
const timePart = ({ to, nonce }: Vouched, time: string): Buffer =>
  Buffer.from(JSON.stringify(['time', to, nonce, time]))

function vouchedOf(header: string): Vouched | undefined {
  try {
    const vouched = JSON.parse(Buffer.from(header.split('.')[0] ?? '', 'base64url').toString()) as Vouched
    return typeof vouched.principal.name === 'string' && typeof vouched.host === 'string' ? vouched : undefined
  } catch {
    return undefined
  }
}
