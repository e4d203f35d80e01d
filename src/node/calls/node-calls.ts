/**
 * Calls of the link coordinator to other Lockstep nodes of its cluster: to their REST, signed as requests that are
 * passed on, with the term in which it coordinates. Made by the start of a joined node.
 */

import type { Relay } from '../../adapters/destination/client/members/members.ts'
import type { FinishRequest, FinishResult } from '../../adapters/destination/client/stop/finish-calls.ts'
import type { ClusterView } from '../../adapters/destination/cluster-view.ts'
import { nodeCallBatches } from '../../adapters/destination/joined/node-call-batches.ts'
import type { LogRequest, LogResult } from '../../adapters/destination/joined/node-log-calls.ts'
import { abortable } from '../../core/async/abort.ts'
import { fetchFailureOf } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import {
  type ClusterNodes,
  type FetchFreeze,
  type MirrorRef,
  type NodeEngine,
  NodeUnreachable,
  type PartitionReport,
} from '../../link/api/node-api.ts'
import { NotLinkCoordinator } from '../../link/ports/index.ts'
import { type Forwarding, nodeCallPath } from '../../rest/ports.ts'
import type { BatchedCall, CallBodies, CallName, CallResponse, FetchingCall } from './node-call-messages.ts'

export interface NodeCallsOptions {
  readonly nodeId: number
  readonly cluster: Pick<ClusterView, 'liveNodes' | 'leadingNodes' | 'restUrlOf'>
  /** In which this node coordinates; undefined = it does not. */
  readonly term: () => number | undefined
  readonly forwarding: Pick<Forwarding, 'vouch' | 'send'>
  /** The second way to a node whose REST listener does not respond. Only in client mode. */
  readonly relay?: Pick<Relay, 'send'>
}

/** No longer than requests of a deposed coordinator are waited for by the next. */
const TIMEOUT_MS = 10_000

/** Who asks is the node itself; that it is one says the signature. */
const client = { principal: { type: 'User', name: 'lockstep' }, host: '', loggedIn: true } as const

export class NodeCalls implements ClusterNodes {
  readonly #options: NodeCallsOptions
  readonly #closed = new AbortController()
  /** Why the last REST request to a node has failed. The periodic reports find out when it responds again. */
  readonly #unreachable = new Map<number, NodeUnreachable>()
  readonly #batches = nodeCallBatches((nodeId, calls: readonly BatchedCall[]) => this.#sendBatch(nodeId, calls))

  constructor(options: NodeCallsOptions) {
    this.#options = options
  }

  leading(topicId: Uuid): readonly number[] {
    return this.#options.cluster.leadingNodes(topicId).filter(id => id !== this.#options.nodeId)
  }

  all(): readonly number[] {
    return this.#options.cluster.liveNodes().filter(id => id !== this.#options.nodeId)
  }

  engine(nodeId: number): NodeEngine {
    return {
      stopFetching: (mirror: MirrorRef, position: number) =>
        this.#callBatched(nodeId, 'stop-fetching', { mirror, position }),
      freezeFetching: (mirror: MirrorRef, position: number, hold: FetchFreeze) =>
        this.#callBatched(nodeId, 'hold-fetching', { mirror, position, hold }),
      unfreezeFetching: async (mirror: MirrorRef, holdId: string, position: number) => {
        await this.#callBatched(nodeId, 'release-fetching', { mirror, holdId, position })
      },
      drainForwarding: async (mirror: MirrorRef, position: number) => {
        await this.#callBatched(nodeId, 'drain-forwarding', { mirror, position })
      },
      reports: (withWriters): Promise<readonly PartitionReport[]> =>
        this.#call(nodeId, 'reports', withWriters ? { withWriters } : {}),
      outlines: (linkId, requests) => this.#call(nodeId, 'outlines', { linkId, requests }),
      formerExports: topicId => this.#call(nodeId, 'former-exports', { topicId }),
    }
  }

  close(): void {
    this.#closed.abort(new Error('this node is stopping'))
  }

  logs(nodeId: number, requests: readonly LogRequest[]): Promise<readonly LogResult[]> {
    return this.#call(nodeId, 'logs', { requests })
  }

  finish(nodeId: number, requests: readonly FinishRequest[]): Promise<readonly FinishResult[]> {
    return this.#call(nodeId, 'finish', { requests })
  }

  async #callBatched<N extends FetchingCall>(
    nodeId: number,
    name: N,
    requested: CallBodies[N]['asked'],
  ): Promise<CallBodies[N]['answer']> {
    // The caller may pass a whole mirror record.
    const { linkId, mirrorTopic, topicId } = requested.mirror
    const response = await this.#batches(nodeId, {
      name,
      asked: { ...requested, mirror: { linkId, mirrorTopic, topicId } },
    })
    return this.#resultOf(nodeId, response as CallResponse<N>)
  }

  async #sendBatch(nodeId: number, calls: readonly BatchedCall[]): Promise<readonly CallResponse<FetchingCall>[]> {
    const response = await this.#send(nodeId, 'batch', { calls })
    return this.#resultOf(nodeId, response)
  }

  async #call<N extends CallName>(
    nodeId: number,
    name: N,
    requested: CallBodies[N]['asked'],
  ): Promise<CallBodies[N]['answer']> {
    return this.#resultOf(nodeId, await this.#send(nodeId, name, requested))
  }

  #resultOf<N extends CallName>(nodeId: number, response: CallResponse<N>): CallBodies[N]['answer'] {
    if (response.kind === 'done') return response.answer
    throw new Error(
      `node ${nodeId} (${this.#options.cluster.restUrlOf(nodeId) ?? 'unregistered'}): ${response.message}`,
    )
  }

  async #send<N extends CallName>(
    nodeId: number,
    name: N,
    requested: CallBodies[N]['asked'],
  ): Promise<CallResponse<N>> {
    const { term, relay, nodeId: own } = this.#options
    const present = term()
    if (present === undefined) throw new NotLinkCoordinator(`node ${own} is not the link coordinator`)
    const body = { term: present, ...requested }
    // Reports are too frequent and too large for the relay.
    if (!relay || name === 'reports') return await this.#post(nodeId, name, body)
    let failure = this.#unreachable.get(nodeId)
    try {
      if (!failure) return await this.#post(nodeId, name, body)
    } catch (error) {
      if (!(error instanceof NodeUnreachable)) throw error
      failure = error
    }
    try {
      return (await abortable(relay.send(nodeId, { name, body }), this.#closed.signal)) as CallResponse<N>
    } catch {
      throw failure
    }
  }

  async #post<N extends CallName>(nodeId: number, name: N, call: object): Promise<CallResponse<N>> {
    const { cluster, forwarding } = this.#options
    const origin = cluster.restUrlOf(nodeId)
    if (!origin) throw new Error(`broker ${nodeId} is not a Lockstep node`)
    const url = nodeCallPath(name)
    const body = JSON.stringify(call)
    const request = { method: 'POST', url, body }
    try {
      const response = await forwarding.send(`${origin}${url}`, {
        method: 'POST',
        headers: {
          'x-lockstep-forwarded': forwarding.vouch(request, { client, nodeId }),
          'content-type': 'application/json',
        },
        body,
        signal: AbortSignal.any([this.#closed.signal, AbortSignal.timeout(TIMEOUT_MS)]),
      })
      this.#unreachable.delete(nodeId)
      return (await response.json()) as CallResponse<N>
    } catch (error) {
      const reason = fetchFailureOf(error)
      const failure = new NodeUnreachable(`node ${nodeId} (${origin}) is not responding: ${reason}`, { cause: error })
      this.#unreachable.set(nodeId, failure)
      throw failure
    }
  }
}
