/** A cluster of one broker in memory, behind connections that can delay and lose requests and responses. */
import { EventEmitter } from 'node:events'
import type { Duplex } from 'node:stream'
import { MemoryFileSystem } from '../../../../src/broker/log/fakes/memory-file-system.ts'
import { type Authorizer, allowAll } from '../../../../src/broker/metadata/authorizer.ts'
import { ConfigResourceType, configOverrides } from '../../../../src/broker/metadata/metadata-image.ts'
import { StandardAuthorizer } from '../../../../src/broker/metadata/standard-authorizer.ts'
import { clientOf, TestNode } from '../../../../src/broker/server/fakes/test-node.ts'
import { type Clock, sleep } from '../../../../src/core/async/clock.ts'
import type { Random } from '../../../../src/core/async/random.ts'
import { randomUuid } from '../../../../src/core/uuid.ts'
import { ConnectionError } from '../../../../src/kafka/network/connection-error.ts'
import type { Dial } from '../../../../src/kafka/network/dial.ts'
import { parseRequestHeader, responsePrefix } from '../../../../src/kafka/network/headers.ts'
import { unwatchedProgress } from '../../../../src/kafka/network/request-handler.ts'
import type { ProcessClock } from './virtual-time.ts'

export interface Request {
  readonly apiKey: number
  readonly frame: Buffer
  /** When the process began to write it, or the request behind which it had to wait. */
  readonly beganMs: number
  readonly sender: ProcessClock
}

/** What happens to one request. Without a fault, it and its response each take a few milliseconds. */
export interface Fault {
  /** What the network drops. Everything behind it on the connection is dropped too. */
  readonly loses?: 'request' | 'response'
  /** The client sees its connection close, although the request may still arrive. */
  readonly closes?: boolean
  readonly requestDelayMs?: number
  readonly responseDelayMs?: number
  /** Receives the function that ends the request's delay early. */
  readonly onHeld?: (release: () => void) => void
}

export interface BrokerOptions {
  readonly hasAuthorizer?: boolean
  readonly superUsers?: readonly string[]
  readonly allowIfNoAcl?: boolean
  /** Further lines of its properties file. */
  readonly properties?: Readonly<Record<string, string>>
}

const FILE = new Map([
  ['group.initial.rebalance.delay.ms', '0'],
  ['offsets.topic.num.partitions', '1'],
  ['transaction.state.log.num.partitions', '1'],
])

export class SimulatedBroker {
  readonly authorizer: Authorizer
  node!: TestNode
  /** False while it restarts. */
  isUp = false
  /** How new connections fail. */
  outage: 'refused' | 'silent' | undefined
  faultOf: (request: Request) => Fault | undefined = () => undefined
  /** Called when a node has written all of a request but its last byte, which it withholds for a deadline. */
  onWithheld: (request: Request) => void = () => {}
  /** Called before the broker handles a request. */
  onArrival: (request: Request) => void = () => {}
  /** Called for each incarnation of the broker, before it accepts connections. */
  onStarted: (node: TestNode) => Promise<void> = async () => {}
  readonly #time: Clock
  readonly #random: Random
  readonly #file: ReadonlyMap<string, string>
  readonly #disk = { fs: new MemoryFileSystem(), clusterId: randomUuid() }
  readonly #connections = new Set<() => void>()

  /** The simulation's own requests are anonymous, and always allowed. */
  constructor(time: Clock, random: Random, options: BrokerOptions = {}) {
    const { hasAuthorizer = true, superUsers = [], allowIfNoAcl = false, properties = {} } = options
    this.#time = time
    this.#random = random
    this.#file = new Map([...FILE, ...Object.entries(properties)])
    this.authorizer = hasAuthorizer
      ? new StandardAuthorizer({ superUsers: new Set(['User:ANONYMOUS', ...superUsers]), allowIfNoAcl })
      : allowAll
  }

  async start(): Promise<void> {
    const { authorizer } = this
    this.node = await TestNode.start({ ...this.#disk, clock: this.#time, file: this.#file, authorizer })
    await this.onStarted(this.node)
    this.isUp = true
  }

  /** Its next start has new leader epochs, and loads producers, groups and transactions from the logs. */
  async stop(): Promise<void> {
    this.isUp = false
    this.closeConnections()
    await this.node.close()
  }

  /** Its next start has the same cluster id, and no data. */
  loseDisks(): void {
    this.#disk.fs = new MemoryFileSystem()
  }

  closeConnections(): void {
    for (const close of this.#connections) close()
  }

  overrides(topic: string): ReadonlyMap<string, string> {
    return configOverrides(this.node.controller.image, { type: ConfigResourceType.TOPIC, name: topic })
  }

  mayWrite(user: string, topic: string): boolean {
    const requester = { principal: `User:${user}`, host: '127.0.0.1' }
    const action = { operation: 'WRITE', resource: 'TOPIC', name: topic } as const
    return this.authorizer.allows(this.node.controller.image, requester, action)
  }

  /** Connects a process as `User:lockstep`. */
  dial(sender: ProcessClock): Dial {
    return async ({ host, port, connectTimeoutMs, signal, onBytes }) => {
      const { outage } = this
      await sleep(sender, outage === 'silent' ? connectTimeoutMs : this.#latencyMs(), signal)
      signal?.throwIfAborted()
      if (outage === 'silent') throw new ConnectionError('timeout', `${host}:${port} did not respond`)
      if (outage || !this.isUp) throw new ConnectionError('tcp', `${host}:${port}: connection refused`)
      return this.#connect(sender, onBytes)
    }
  }

  #latencyMs(): number {
    return 1 + Math.floor(this.#random() * 3)
  }

  /** Like Kafka, it handles the requests of a connection one at a time, and also those that arrive after a close. */
  #connect(sender: ProcessClock, onBytes: (bytes: Buffer) => void): Duplex {
    const [time, { node }] = [this.#time, this]
    const client = clientOf('lockstep')
    const [toBroker, toClient] = [orderedPath(time), orderedPath(time)]
    let served = Promise.resolve()
    let written = Buffer.alloc(0)
    let beganMs = 0
    const close = (): void => {
      if (!this.#connections.delete(close)) return
      toClient.send(this.#latencyMs(), () => sender.deliver(() => socket.emit('close')))
      toClient.isCut = true
    }
    const serve = async (request: Request, fault: Fault): Promise<void> => {
      if (!this.isUp || this.node !== node) return
      this.onArrival(request)
      const header = parseRequestHeader(request.frame, node.broker.served)
      const body = request.frame.subarray(header.bodyStart)
      const incoming = { ...header, body, receivedMs: time.monotonicMs(), progress: unwatchedProgress }
      const chunks = await node.broker.handle(incoming, client).catch(close)
      toClient.isCut ||= fault.loses === 'response'
      if (!chunks) return
      const bytes = Buffer.concat([responsePrefix(header, chunks), ...chunks])
      const receive = (): unknown => socket.destroyed || onBytes(bytes)
      toClient.send(this.#latencyMs() + (fault.responseDelayMs ?? 0), () => sender.deliver(receive))
    }
    const send = (request: Request): void => {
      const fault = this.faultOf(request) ?? {}
      toBroker.isCut ||= fault.loses === 'request'
      toBroker.send(this.#latencyMs(), () => {
        const released = new AbortController()
        const held = fault.requestDelayMs ? sleep(time, fault.requestDelayMs, released.signal) : undefined
        fault.onHeld?.(() => released.abort())
        served = served.then(() => held).then(() => serve(request, fault))
      })
      if (fault.closes) close()
    }
    const write = (chunk: Buffer, done?: () => void): void => {
      if (socket.destroyed || sender.isKilled) return done?.()
      written = Buffer.concat([written, chunk])
      const requestIn = (frame: Buffer): Request => ({ apiKey: frame.readInt16BE(0), frame, beganMs, sender })
      while (written.length >= 4 && written.length >= 4 + written.readInt32BE(0)) {
        const end = 4 + written.readInt32BE(0)
        send(requestIn(written.subarray(4, end)))
        written = written.subarray(end)
      }
      if (!done || written.length === 0) return done?.()
      this.onWithheld(requestIn(written.subarray(4)))
      sender.deliver(done)
    }
    const cork = (): void => {
      if (written.length === 0) beganMs = time.monotonicMs()
    }
    const destroy = (): void => {
      socket.destroyed = true
      this.#connections.delete(close)
    }
    const socket = Object.assign(new EventEmitter(), { destroyed: false, write, destroy, cork, uncork() {} })
    this.#connections.add(close)
    return socket as unknown as Duplex
  }
}

/** One direction of a TCP connection, in which nothing overtakes. */
function orderedPath(time: Clock): { isCut: boolean; send(delayMs: number, arrive: () => void): void } {
  let lastMs = 0
  return {
    isCut: false,
    send(delayMs, arrive) {
      if (this.isCut) return
      lastMs = Math.max(lastMs, time.monotonicMs() + delayMs)
      time.after(lastMs - time.monotonicMs(), arrive)
    },
  }
}
