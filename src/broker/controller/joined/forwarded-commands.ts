/**
 * What all forwarded commands of the joined Controller share: ask, then wait until this node's image shows the outcome.
 */

import type { CallableApi } from '../../../kafka/network/broker-connection.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import type { ControllerRequestOptions, ControllerRequests } from './controller-requests.ts'
import type { Assignment, CordonLift } from './cordon-lift.ts'
import type { MetadataObserver } from './metadata-observer.ts'

/** How long the controller may take over a command. */
export const COMMAND_MS = 30_000

export interface ForwardingOptions {
  readonly observer: MetadataObserver
  readonly controllerRequests: ControllerRequests
  readonly cordonLift?: Pick<CordonLift, 'around'>
}

interface CommandOptions<R> extends ControllerRequestOptions<R> {
  readonly assignment?: Assignment<R>
}

export class Forwarding {
  readonly #options: ForwardingOptions

  constructor(options: ForwardingOptions) {
    this.#options = options
  }

  get image(): MetadataImage {
    return this.#options.observer.image
  }

  /** Resolves when the change is in the image, for all subscribers. */
  async change<Q, R>(
    api: CallableApi<Q, R>,
    request: Q | ((version: number) => Q),
    options: CommandOptions<R>,
  ): Promise<R> {
    const { response, epoch } = await this.#send(api, request, { waitMs: COMMAND_MS, ...options })
    await this.#options.observer.reached(epoch)
    return response
  }

  /** As `change`, or as `ask` where the command is only judged. */
  async changeUnless<Q, R>(
    validateOnly: boolean,
    api: CallableApi<Q, R>,
    { request, ...options }: CommandOptions<R> & { readonly request: Q },
  ): Promise<R> {
    return validateOnly ? await this.query(api, request, options) : await this.change(api, request, options)
  }

  /** For what changes nothing. */
  async query<Q, R>(
    api: CallableApi<Q, R>,
    request: Q | ((version: number) => Q),
    options: CommandOptions<R>,
  ): Promise<R> {
    return (await this.#send(api, request, options)).response
  }

  #send<Q, R>(
    api: CallableApi<Q, R>,
    request: Q | ((version: number) => Q),
    { assignment, ...options }: CommandOptions<R>,
  ): Promise<{ readonly response: R; readonly epoch: number }> {
    const { controllerRequests, cordonLift } = this.#options
    const send = () => controllerRequests.send(api, request, options)
    if (!assignment || !cordonLift) return send()
    return cordonLift.around(send, { ...assignment, errorsOf: ({ response }) => assignment.errorsOf(response) })
  }
}
