/**
 * Tracks the CreateAcls requests of a cutover. A request cannot be recalled, so a rollback that ignored one could be
 * followed by the DENY that it has just lifted.
 */
import { type AclBinding, type SourceCluster, SourceError } from '../../ports/index.ts'

export class AclCreations {
  /** True if a request ended without a response, or another coordinator may have sent one. */
  isInDoubt: boolean
  readonly #signal: AbortSignal
  #inFlight = 0

  /** `signal` outlasts the step that sends a request, so that its response is still awaited. */
  constructor(signal: AbortSignal, isInDoubt: boolean) {
    this.#signal = signal
    this.isInDoubt = isInDoubt
  }

  get isInFlight(): boolean {
    return this.#inFlight > 0
  }

  async send(source: SourceCluster, acls: readonly AclBinding[]): Promise<void> {
    this.#inFlight++
    try {
      await source.admin.createAcls(acls, this.#signal)
    } catch (error) {
      if (!(error instanceof SourceError && error.failure === 'authorization')) this.isInDoubt = true
      throw error
    } finally {
      this.#inFlight--
    }
  }
}
