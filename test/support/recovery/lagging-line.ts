/** A proxy before a broker that withholds the records of chosen partitions from Fetch responses, or drops a client. */
import { once } from 'node:events'
import { createConnection, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { FetchApi, FetchResponse } from '../../../src/kafka/protocol/messages/01-fetch.ts'

const FLEXIBLE_FETCH = 12
/** The broker responds at once while it has records, so a fetcher would spin. */
const WITHHELD_MS = 50

export interface LaggingLine {
  /** `TOPIC_ID-PARTITION` */
  readonly withheld: Set<string>
  /** The client ids for which the broker is lost. */
  readonly dropped: Set<string>
  readonly close: () => Promise<void>
}

/** Resolves to the frame that the client gets in place of the response. */
export type Amend = (request: Buffer, response: Buffer) => Promise<Buffer>

export async function startLaggingLine(port: number, brokerPort: number, amend?: Amend): Promise<LaggingLine> {
  const withheld = new Set<string>()
  const dropped = new Set<string>()
  const sockets = new Set<Socket>()
  const server = createServer({ noDelay: true }, client => {
    const broker = createConnection({ host: '127.0.0.1', port: brokerPort, noDelay: true })
    const inFlight = new Map<number, Buffer>()
    let clientId = ''
    const end = () => {
      for (const socket of [client, broker]) sockets.delete(socket.destroy())
    }
    for (const socket of [client, broker]) sockets.add(socket.on('error', end).on('close', end))
    const requests = async () => {
      for await (const frame of framesOf(client)) {
        clientId = frame.toString('utf8', 14, 14 + frame.readInt16BE(12))
        if (dropped.has(clientId)) return end()
        inFlight.set(frame.readInt32BE(8), frame)
        broker.write(frame)
      }
    }
    const responses = async () => {
      for await (const frame of framesOf(broker)) {
        const request = inFlight.get(frame.readInt32BE(4))
        inFlight.delete(frame.readInt32BE(4))
        const isFetch = request?.readInt16BE(4) === FetchApi.key
        const changed = isFetch ? withoutRecords(frame, request.readInt16BE(6), withheld) : undefined
        if (changed) await delay(WITHHELD_MS)
        const response = changed ?? (request && (await amend?.(request, frame))) ?? frame
        if (dropped.has(clientId)) return end()
        client.write(response)
      }
    }
    Promise.all([requests(), responses()]).catch(end)
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const close = async () => {
    for (const socket of sockets) socket.destroy()
    await once(server.close(), 'close')
  }
  return { withheld, dropped, close }
}

export async function* framesOf(socket: Socket): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0)
  for await (const chunk of socket) {
    rest = Buffer.concat([rest, chunk])
    while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
      const size = 4 + rest.readInt32BE(0)
      yield rest.subarray(0, size)
      rest = rest.subarray(size)
    }
  }
}

/** Undefined if the response has no records of these partitions. */
function withoutRecords(frame: Buffer, version: number, withheld: ReadonlySet<string>): Buffer | undefined {
  const headerBytes = version >= FLEXIBLE_FETCH ? 9 : 8
  const response = FetchResponse.decode(frame.subarray(headerBytes), version)
  let isChanged = false
  const responses = response.responses.map(topic => ({
    ...topic,
    partitions: topic.partitions.map(partition => {
      if (!partition.records?.length || !withheld.has(`${topic.topicId}-${partition.partitionIndex}`)) return partition
      isChanged = true
      return { ...partition, records: Buffer.alloc(0) }
    }),
  }))
  if (!isChanged) return undefined
  const changed = Buffer.concat([
    frame.subarray(0, headerBytes),
    FetchResponse.encode({ ...response, responses }, version),
  ])
  changed.writeInt32BE(changed.length - 4)
  return changed
}
