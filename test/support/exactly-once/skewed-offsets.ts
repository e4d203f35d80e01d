/**
 * Makes one broker report the offsets of its partitions as of different moments, as several brokers do. Otherwise a
 * link would hardly ever read the end offsets between two markers of one transaction.
 */
import { connect, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../../src/core/async/random.ts'
import { ListOffsetsApi, ListOffsetsResponse } from '../../../src/kafka/protocol/messages/02-list-offsets.ts'
import { type Amend, framesOf } from '../recovery/lagging-line.ts'

const SKEW_MS_MAX = 300
/** The size, the correlation id and no tagged fields. */
const HEADER_BYTES = 9

export class SkewedOffsets {
  isOn = false
  /** Each ListOffsets response waits for it, so that an application can work between any two readings. */
  beforeResponse: (() => Promise<void>) | undefined
  readonly #brokerPort: number
  readonly #random: Random
  readonly #sockets: Socket[] = []
  readonly #idle: { readonly socket: Socket; readonly frames: AsyncGenerator<Buffer> }[] = []

  constructor(brokerPort: number, random: Random) {
    this.#brokerPort = brokerPort
    this.#random = random
  }

  /** Repeats a ListOffsets request after a pause, and takes each partition from one of the two responses. */
  readonly amend: Amend = async (request, response) => {
    if (request.readInt16BE(4) !== ListOffsetsApi.key) return response
    await this.beforeResponse?.()
    if (!this.isOn) return response
    const version = request.readInt16BE(6)
    const decoded = (frame: Buffer) => ListOffsetsResponse.decode(frame.subarray(HEADER_BYTES), version)
    await delay(SKEW_MS_MAX * this.#random())
    const [first, second] = [decoded(response), decoded(await this.#send(request))]
    const topics = first.topics.map(topic => {
      const later = second.topics.find(({ name }) => name === topic.name)?.partitions.filter(() => this.#random() < 0.5)
      const partitions = topic.partitions.map(
        partition => later?.find(({ partitionIndex }) => partitionIndex === partition.partitionIndex) ?? partition,
      )
      return { ...topic, partitions }
    })
    const body = ListOffsetsResponse.encode({ ...first, topics }, version)
    const mixed = Buffer.concat([response.subarray(0, HEADER_BYTES), body])
    mixed.writeInt32BE(mixed.length - 4)
    return mixed
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
  }

  async #send(request: Buffer): Promise<Buffer> {
    const connection = this.#idle.pop() ?? this.#connect()
    connection.socket.write(request)
    const { done, value } = await connection.frames.next()
    if (done) throw new Error('the broker has closed the connection')
    this.#idle.push(connection)
    return value
  }

  #connect() {
    const socket = connect({ host: '127.0.0.1', port: this.#brokerPort, noDelay: true }).on('error', () => {})
    this.#sockets.push(socket)
    return { socket, frames: framesOf(socket) }
  }
}
