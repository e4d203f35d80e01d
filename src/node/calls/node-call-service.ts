/**
 * Answers the calls of the link coordinator on another node: looks whether it is that, then asks the engine or the logs
 * of this node. Given to REST by the start of a joined node.
 */

import type { FinishCalls } from '../../adapters/destination/client/stop/finish-calls.ts'
import type { CoordinatorTerms } from '../../adapters/destination/joined/coordinator-terms.ts'
import type { MirrorLogService } from '../../adapters/destination/joined/mirror-log-service.ts'
import { messageOf } from '../../core/errors.ts'
import type { NodeEngine } from '../../link/api/node-api.ts'
import type { NodeCallHandler } from '../../rest/ports.ts'
import type { CallBodies, CallName, CallResponse } from './node-call-messages.ts'

export interface NodeCallServiceOptions {
  readonly terms: Pick<CoordinatorTerms, 'refusal'>
  readonly engine: NodeEngine
  /** Only in joined mode. */
  readonly logs?: Pick<MirrorLogService, 'serve'>
  /** Only in client mode. */
  readonly finishCalls?: Pick<FinishCalls, 'serve'>
}

type Handlers = { readonly [N in CallName]: (requested: CallBodies[N]['asked']) => Promise<CallBodies[N]['answer']> }

const otherMode = (): Promise<never> => Promise.reject(new Error('this node runs in another mode'))

export class NodeCallService implements NodeCallHandler {
  readonly #terms: NodeCallServiceOptions['terms']
  readonly #handlers: Handlers

  constructor({ terms, engine, logs, finishCalls }: NodeCallServiceOptions) {
    this.#terms = terms
    this.#handlers = {
      'stop-fetching': ({ mirror, position }) => engine.stopFetching(mirror, position),
      'hold-fetching': ({ mirror, position, hold }) => engine.freezeFetching(mirror, position, hold),
      'release-fetching': async ({ mirror, holdId, position }) => {
        await engine.unfreezeFetching(mirror, holdId, position)
        return null
      },
      'drain-forwarding': async ({ mirror, position }) => {
        await engine.drainForwarding(mirror, position)
        return null
      },
      batch: ({ calls }) => Promise.all(calls.map(({ name, asked }) => this.#run(name, asked))),
      reports: ({ withWriters }) => engine.reports(withWriters),
      outlines: ({ linkId, requests }) => engine.outlines(linkId, requests),
      'former-exports': ({ topicId }) => engine.formerExports(topicId),
      logs: ({ requests }) => logs?.serve(requests) ?? otherMode(),
      finish: ({ requests }) => finishCalls?.serve(requests) ?? otherMode(),
    }
  }

  /** The body is what another node of this cluster has signed. */
  async respond(name: string, body: unknown, nodeId: number): Promise<CallResponse<CallName>> {
    const { term } = (body ?? {}) as { readonly term?: unknown }
    if (typeof term !== 'number' || !Object.hasOwn(this.#handlers, name))
      return { kind: 'failed', message: `this node does not support the call '${name}' with these arguments` }
    const refusal = this.#terms.refusal({ nodeId, term })
    if (refusal !== undefined) return { kind: 'failed', message: refusal }
    return await this.#run(name as CallName, body)
  }

  async #run<N extends CallName>(name: N, body: unknown): Promise<CallResponse<N>> {
    const call = this.#handlers[name] as (requested: unknown) => Promise<CallBodies[N]['answer']>
    try {
      return { kind: 'done', answer: await call(body) }
    } catch (error) {
      return { kind: 'failed', message: messageOf(error) }
    }
  }
}
