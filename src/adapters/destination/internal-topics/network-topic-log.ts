/**
 * An internal topic that the link coordinator reads and writes over the network, because it need not be the leader.
 * Joined mode and client mode use it for `__lockstep_status`.
 */
import type { StateLog, StateRecord } from '../../../link/ports/index.ts'
import { ReplayedTopic } from '../replayed-topic.ts'
import { CommittedReader, type CommittedReaderOptions } from './committed-reader.ts'
import type { TopicWriter } from './topic-writer.ts'

export interface NetworkTopicLogOptions
  extends Pick<CommittedReaderOptions, 'topic' | 'connections' | 'clock' | 'random' | 'logger'> {
  readonly writer: Pick<TopicWriter, 'append'>
}

/**
 * Appends need no compare-and-set: the records are derived state, which the publisher checks and corrects periodically.
 */
export class NetworkTopicLog implements StateLog {
  readonly #options: NetworkTopicLogOptions
  readonly #replayed: ReplayedTopic
  #reader: CommittedReader | undefined

  constructor(options: NetworkTopicLogOptions) {
    this.#options = options
    this.#replayed = new ReplayedTopic(options.topic.name)
  }

  async open(onRecords: (records: readonly StateRecord[]) => void): Promise<void> {
    const replayed = this.#replayed
    replayed.onRecords = records => onRecords(records)
    await this.#options.topic.ensure()
    this.#reader ??= new CommittedReader({
      ...this.#options,
      position: () => replayed.offset,
      onBatches: bytes => replayed.deliver(bytes),
      onGone: logStartOffset => replayed.skipTo(logStartOffset),
    })
    this.#reader.start()
    await this.#reader.caughtUp()
  }

  async append(records: readonly StateRecord[]): Promise<void> {
    await this.#options.writer.append(records)
    await this.#reader?.caughtUp()
  }

  async close(): Promise<void> {
    await this.#reader?.stop()
  }
}
