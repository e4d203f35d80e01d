/** A proxy before a broker that withholds the records of chosen partitions from Fetch responses, and nothing else. */
import { once } from 'node:events'
import { createConnection, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { FetchApi, FetchResponse } from '../../../src/protocol/messages/01-fetch.ts'

const FLEXIBLE_FETCH = 12
/** The broker responds at once while it has records, so a fetcher would spin. */
const WITHHELD_MS = 50

export interface LaggingLine {
  /** `TOPIC_ID-PARTITION` */
  readonly withheld: Set<string>
  readonly close: () => Promise<void>
}

export async function startLaggingLine(port: number, brokerPort: number): Promise<LaggingLine> {
  const withheld = new Set<string>()
  const sockets = new Set<Socket>()
  const server = createServer({ noDelay: true }, client => {
    const broker = createConnection({ host: '127.0.0.1', port: brokerPort, noDelay: true })
    const fetchVersions = new Map<number, number>()
    const end = () => {
      for (const socket of [client, broker]) sockets.delete(socket.destroy())
    }
    for (const socket of [client, broker]) sockets.add(socket.on('error', end).on('close', end))
    const requests = async () => {
      for await (const frame of framesOf(client)) {
        if (frame.readInt16BE(4) === FetchApi.key) fetchVersions.set(frame.readInt32BE(8), frame.readInt16BE(6))
        broker.write(frame)
      }
    }
    const responses = async () => {
      for await (const frame of framesOf(broker)) {
        const version = fetchVersions.get(frame.readInt32BE(4))
        fetchVersions.delete(frame.readInt32BE(4))
        const changed = version === undefined ? undefined : withoutRecords(frame, version, withheld)
        if (changed) await delay(WITHHELD_MS)
        client.write(changed ?? frame)
      }
    }
    Promise.all([requests(), responses()]).catch(end)
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const close = async () => {
    for (const socket of sockets) socket.destroy()
    await once(server.close(), 'close')
  }
  return { withheld, close }
}

async function* framesOf(socket: Socket): AsyncGenerator<Buffer> {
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
