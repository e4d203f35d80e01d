/**
 * Tracks the CreateAcls requests of a cutover. A request cannot be recalled, so a rollback that ignored one could be
 * followed by the DENY that it has just lifted.
 */
import { type AclBinding, type SourceCluster, SourceError } from '../../ports/index.ts'

export class AclCreations {
  /** True if a request ended without a response, or another coordinator may have sent one. */
  isInDoubt: boolean
  readonly #followsDoubt: boolean
  readonly #signal: AbortSignal
  #inFlight = 0

  /**
   * `signal` outlasts the step that sends a request, so that its response is still awaited. `followsDoubt`: a request
   * of an earlier cutover or coordinator may still arrive.
   */
  constructor(signal: AbortSignal, { isInDoubt, followsDoubt }: Record<'isInDoubt' | 'followsDoubt', boolean>) {
    this.#followsDoubt = followsDoubt
    this.#signal = signal
    this.isInDoubt = isInDoubt
  }

  get isInFlight(): boolean {
    return this.#inFlight > 0
  }

  /**
   * A DENY and its marker that both arrive late would look like another link's block. So while one request is in doubt,
   * every further one includes the `receipts`.
   */
  async send(source: SourceCluster, acls: readonly AclBinding[], receipts: readonly AclBinding[]): Promise<void> {
    const needsReceipts = acls.length > 0 && (this.isInDoubt || this.#followsDoubt)
    this.#inFlight++
    try {
      await source.admin.createAcls(needsReceipts ? [...acls, ...receipts] : acls, this.#signal)
    } catch (error) {
      if (!(error instanceof SourceError && error.failure === 'authorization')) this.isInDoubt = true
      throw error
    } finally {
      this.#inFlight--
    }
  }
}
