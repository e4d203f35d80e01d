/**
 * The roster is the store's record of the nodes that may have a lease. The link coordinator writes it for each
 * assignment, and a node takes its lease only when it has replayed it. That proves that the node knows every earlier
 * decision, such as the stop of a mirror while it was frozen.
 */
import { isDeepStrictEqual } from 'node:util'
import { Backoff } from '../../../../core/async/backoff.ts'
import { sleep } from '../../../../core/async/clock.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Assignment, Exceptions, GroupNode } from './assignment.ts'
import type { Environment } from './environment.ts'
import type { Store } from './members.ts'
import type { NodeGroup } from './node-group.ts'
import type { StateReplica } from './state-replica.ts'
import type { StateWriter } from './state-writer.ts'
import { ROSTER_KEY, storeRecord } from './store-records.ts'

export interface Roster {
  readonly assignmentId: string
  /** Counts the rosters. A node that finds a number missing knows that others may have owned its partitions. */
  readonly sequence: number
  readonly nodes: readonly GroupNode[]
  /** False while requests of a node that did not drain may be in flight. */
  readonly isClean: boolean
  /** The nodes that have left without a clean shutdown, and that no new node has replaced. */
  readonly lost?: readonly GroupNode[]
  /** They change only with the assignment, so all nodes that have a lease agree on the owners. */
  readonly exceptions?: Exceptions
}

const departureKey = (nodeId: number): string => `node/${nodeId}/departed`

/** After this long, the requests of a lost node count as ended. It is far above a lease plus a request timeout. */
const SETTLED_MS = 5 * 60_000

/** A roster can be large, and is read for every proposal and every change of the store. */
const parsed = new WeakMap<Buffer, Roster>()

export function rosterIn(replica: StateReplica): Roster | undefined {
  const value = replica.stored.get(ROSTER_KEY)
  if (value && !parsed.has(value)) parsed.set(value, JSON.parse(value.toString()) as Roster)
  return value && parsed.get(value)
}

const hasDeparted = (store: Pick<Store, 'get'>, { nodeId, incarnation }: GroupNode): boolean =>
  store.get(departureKey(nodeId))?.toString() === incarnation

export function lostNodes(store: Pick<Store, 'get'>): GroupNode[] {
  const { lost = [] } = JSON.parse(store.get(ROSTER_KEY)?.toString() ?? '{}') as Partial<Roster>
  return lost.filter(node => !hasDeparted(store, node))
}

/** Records that the node has drained its writers, and will never take a lease again. */
export const recordDeparture = (store: Store, { nodeId, incarnation }: GroupNode): Promise<void> =>
  store.put(departureKey(nodeId), Buffer.from(incarnation))

export interface RosterWriterOptions extends Environment {
  readonly group: NodeGroup
  readonly replica: StateReplica
  readonly writer: StateWriter
}

export class RosterWriter {
  readonly #options: RosterWriterOptions
  #current: { readonly assignment: Assignment; readonly ended: AbortController } | undefined
  #error: Error | undefined
  readonly #onError: () => void
  #planned: Exceptions | undefined

  /** `onError` is called after each failed attempt. */
  constructor(options: RosterWriterOptions, onError: () => void) {
    this.#options = options
    this.#onError = onError
    options.group.changes.add(() => this.#groupChanged())
  }

  /** Why this node has not written the roster yet. */
  get error(): Error | undefined {
    return this.#error
  }

  /** The roster of the next assignment gets these exceptions, unless this node loses its role first. */
  plan(exceptions: Exceptions): void {
    this.#planned = exceptions
  }

  #groupChanged(): void {
    const { group } = this.#options
    const assignment = group.mandate && group.assignment
    if (assignment === this.#current?.assignment) return
    this.#current?.ended.abort()
    this.#error = undefined
    this.#current = assignment && { assignment, ended: new AbortController() }
    if (this.#current) void this.#maintain(this.#current.assignment, this.#current.ended.signal, this.#planned)
    this.#planned = undefined
  }

  async #maintain(assignment: Assignment, signal: AbortSignal, planned?: Exceptions): Promise<void> {
    const { replica, clock } = this.#options
    await this.#update(signal, previous =>
      previous?.assignmentId === assignment.id ? undefined : nextRoster(previous, assignment, replica, planned),
    )
    if (rosterIn(replica)?.isClean !== false) return
    await sleep(clock, SETTLED_MS, signal)
    await this.#update(signal, roster => (roster?.isClean === false ? { ...roster, isClean: true } : undefined))
  }

  /** Writes what `next` returns for the stored roster, until it returns undefined or `signal` aborts. */
  async #update(signal: AbortSignal, next: (stored: Roster | undefined) => Roster | undefined): Promise<void> {
    const { replica, writer, clock, random, logger } = this.#options
    const backoff = new Backoff({ initialMs: 100, maxMs: 2000, random })
    while (!signal.aborted) {
      try {
        const roster = next(rosterIn(replica))
        if (!roster) return
        const record = storeRecord(ROSTER_KEY, Buffer.from(JSON.stringify(roster)))
        await writer.write([record], () => !signal.aborted && isDeepStrictEqual(next(rosterIn(replica)), roster))
        this.#error = undefined
      } catch (error) {
        if (signal.aborted) return
        logger.warn('the list of nodes could not be stored', { error: messageOf(error) })
        this.#error = error instanceof Error ? error : new Error(messageOf(error))
        this.#onError()
        await sleep(clock, backoff.nextMs(), signal)
      }
    }
  }
}

function nextRoster(
  previous: Roster | undefined,
  { id, nodes }: Assignment,
  replica: StateReplica,
  planned?: Exceptions,
): Roster {
  const hasDrained = (known: GroupNode): boolean =>
    nodes.some(node => node.incarnation === known.incarnation) || hasDeparted(replica.stored, known)
  const isIn = (some: readonly GroupNode[], { nodeId }: GroupNode): boolean => some.some(node => node.nodeId === nodeId)
  const known = [...(previous?.lost ?? []), ...(previous?.nodes ?? [])]
  // A node that returns after a clean shutdown replaces no other.
  const added = nodes.filter(node => !isIn(known, node) && !replica.stored.get(departureKey(node.nodeId)))
  const lost = known.filter(node => !isIn(nodes, node) && !hasDrained(node)).slice(added.length)
  const isClean = !previous || (previous.isClean && previous.nodes.every(hasDrained))
  const exceptions = planned ?? previous?.exceptions
  return {
    assignmentId: id,
    sequence: (previous?.sequence ?? 0) + 1,
    nodes,
    isClean,
    ...(lost.length > 0 && { lost }),
    ...(exceptions && { exceptions }),
  }
}
