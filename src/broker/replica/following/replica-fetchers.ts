/** The replica fetchers of a node, one per leader. */
import type { FollowedPartition } from './followed-partition.ts'
import { type FetcherOptions, LeaderFetcher } from './leader-fetcher.ts'

export class ReplicaFetchers {
  readonly #options: FetcherOptions
  readonly #fetchers = new Map<number, LeaderFetcher>()
  readonly #leaders = new Map<FollowedPartition, number>()
  readonly #ending = new Set<Promise<void>>()
  #closed = false

  constructor(options: FetcherOptions) {
    this.#options = options
  }

  /** Assigns the partition to the fetcher of its current leader, if it has one. */
  follow(partition: FollowedPartition): void {
    const { leader } = partition
    if (this.#leaders.get(partition) !== leader) this.forget(partition)
    if (leader < 0 || this.#closed) return
    const fetcher = this.#fetchers.getOrInsertComputed(leader, () => new LeaderFetcher(leader, this.#options))
    this.#leaders.set(partition, leader)
    fetcher.add(partition)
  }

  /** Stops fetching the partition. A response in flight is dropped, because the epoch changed or the replica closed. */
  forget(partition: FollowedPartition): void {
    const leader = this.#leaders.get(partition)
    if (leader === undefined) return
    this.#leaders.delete(partition)
    const fetcher = this.#fetchers.get(leader)
    fetcher?.remove(partition)
    if (!fetcher || fetcher.size > 0) return
    this.#fetchers.delete(leader)
    const ending: Promise<void> = fetcher.close().finally(() => this.#ending.delete(ending))
    this.#ending.add(ending)
  }

  /** Resolves when no append is in flight. */
  async close(): Promise<void> {
    this.#closed = true
    const running = [...this.#fetchers.values()].map(fetcher => fetcher.close())
    this.#fetchers.clear()
    this.#leaders.clear()
    await Promise.all([...running, ...this.#ending])
  }
}
