/** The simulated world with the nodes that run in it, and the requests that operators send them. */
import type { Engine } from '../../../src/link/engine.ts'
import { SimulatedNodes } from './simulated-nodes.ts'
import type { SimulatedProcess } from './simulated-process.ts'
import { SimulatedWorld } from './world.ts'

export class SimulationFixture extends SimulatedWorld {
  readonly nodes = new SimulatedNodes(this)
  /** The names of the topics that the operator has deleted at the destination. */
  readonly deletedMirrors = new Set<string>()
  /** The requests that have no response yet. */
  readonly #requests = new Set<{ readonly text: string; readonly process: SimulatedProcess }>()

  /** Of the link coordinator, to which operators send their requests. */
  get engine(): Engine {
    return this.nodes.coordinator.engine
  }

  get process(): SimulatedProcess {
    return this.nodes.coordinator.process
  }

  /**
   * Follows an operator's request, which the history does not wait for. `onAccepted` is skipped if the link
   * coordinator has changed meanwhile. Resolves after any response.
   */
  async request<T>(text: string, response: Promise<T>, onAccepted: (result: T) => void = () => {}): Promise<void> {
    const request = { text, process: this.process }
    const { term } = this.nodes
    this.note(`${text}: requested`)
    this.#requests.add(request)
    await response.then(
      result => {
        this.note(`${text}: accepted`)
        if (term === this.nodes.term) onAccepted(result)
      },
      error => this.note(`${text}: ${error}`),
    )
    this.#requests.delete(request)
  }

  /** The requests that a running process has yet to respond to. */
  get openRequests(): string[] {
    return [...this.#requests].flatMap(({ text, process }) => (process.killed ? [] : text))
  }
}
