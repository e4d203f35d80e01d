/** Implements the port through which a link writes forwarded batches to its source. It connects on first use. */

import type { ForwardedBatch, ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import type { DirectoryListener, TopicDirectory } from '../../../kafka/client/topic-directory.ts'
import type { SourceProducer } from '../../../link/ports/index.ts'
import type { LaneConnectionOptions } from './lane-connection.ts'
import type { AddressedBatch } from './produce-exchange.ts'
import { ProduceLane } from './produce-lane.ts'
import { ProduceLeaders } from './produce-leaders.ts'

/** A broker handles one request of a connection at a time, so clients are spread over this many connections to it. */
const LANES = 8

export interface SourceProducerOptions extends LaneConnectionOptions {
  readonly openDirectory: (listener: DirectoryListener) => TopicDirectory
}

export class KafkaSourceProducer implements SourceProducer {
  readonly #leaders: ProduceLeaders
  readonly #lanes: readonly ProduceLane[]

  constructor(options: SourceProducerOptions) {
    this.#leaders = new ProduceLeaders(options.openDirectory, options.clock, () => {
      for (const lane of this.#lanes) lane.dispatchSoon()
    })
    this.#lanes = Array.from({ length: LANES }, () => new ProduceLane(options, this.#leaders))
  }

  send(topic: AddressedBatch['topic'], batch: ForwardedBatch, signal: AbortSignal): Promise<ForwardResult> {
    return (this.#lanes[batch.sender % LANES] as ProduceLane).send({ topic, batch }, signal)
  }

  /** Fails the batches that were not sent. The others fail when the pool closes their connections. */
  close(): void {
    this.#leaders.close()
    for (const lane of this.#lanes) lane.close()
  }
}
