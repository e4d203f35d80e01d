/** Sends the operator's requests to a link coordinator, and does not wait for the responses. */
import { messageOf } from '../../../../src/core/errors.ts'
import type { Engine } from '../../../../src/link/engine.ts'
import type { Chronicle } from './chronicle.ts'
import type { SimulatedNode } from './simulated-node.ts'
import type { ProcessClock } from './virtual-time.ts'

export class Requests {
  readonly #chronicle: Pick<Chronicle, 'note'>
  readonly #pending = new Set<{ readonly text: string; readonly clock: ProcessClock }>()

  constructor(chronicle: Pick<Chronicle, 'note'>) {
    this.#chronicle = chronicle
  }

  /** The requests that a living process has not responded to. */
  get pending(): string[] {
    return [...this.#pending].flatMap(({ text, clock }) => (clock.isKilled ? [] : text))
  }

  /** Does nothing if none of these nodes is the link coordinator. */
  send(nodes: readonly SimulatedNode[], text: string, request: (engine: Engine) => Promise<unknown>): void {
    const node = nodes.find(({ engine }) => engine?.ready)
    if (!node?.engine) return
    const pending = { text, clock: node.clock }
    this.#chronicle.note(`the operator requests of node ${node.id}: ${text}`)
    this.#pending.add(pending)
    void request(node.engine)
      .catch(error => {
        if (error instanceof TypeError || error instanceof RangeError) throw error
        return messageOf(error)
      })
      .then(result => {
        this.#pending.delete(pending)
        this.#chronicle.note(`response to ${text}: ${result ?? 'accepted'}`)
      })
  }
}
