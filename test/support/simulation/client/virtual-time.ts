/** The time and the randomness of one history, including what the product takes from Node instead of an argument. */
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { setImmediate as nextTurn } from 'node:timers'
import type { Clock, Timer } from '../../../../src/core/async/clock.ts'
import type { Random } from '../../../../src/core/async/random.ts'

const START_MS = 1_700_000_000_000
/** Node runs all promise chains between two immediates, so a timer does not need a whole poll of the event loop. */
const TURNS_PER_POLL = 64
const FILE_REQUESTS = new Set(['FSReqPromise', 'FSReqCallback', 'CloseReq', 'FileHandleCloseReq'])

/**
 * Unlike ManualClock, it takes over `setImmediate`, so no time passes while a broker flushes, and it stays fast with
 * hundreds of pending timers.
 */
export class VirtualTime implements Clock {
  /** While true, no time passes during an operation on a real file, so the speed of the disk changes no history. */
  awaitsFiles = false
  #elapsedMs = 0
  readonly #originals: (readonly [owner: object, members: object])[] = []
  /** The next one last. */
  readonly #timers: { readonly atMs: number; action: (() => void) | undefined }[] = []

  nowMs(): number {
    return START_MS + this.#elapsedMs
  }

  monotonicMs(): number {
    return this.#elapsedMs
  }

  after(delayMs: number, action: () => void): Timer {
    const timer = {
      atMs: this.#elapsedMs + Math.ceil(Math.max(0, delayMs)),
      action: action as (() => void) | undefined,
    }
    const index = this.#timers.findLastIndex(({ atMs }) => atMs > timer.atMs) + 1
    this.#timers.splice(index, 0, timer)
    return {
      cancel: () => {
        if (timer.action) this.#timers.splice(this.#timers.indexOf(timer), 1)
        timer.action = undefined
      },
    }
  }

  /** Fires the timers, each in its own turn of the event loop, until the script has ended. */
  async run(random: Random, script: () => Promise<void>): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#replaceGlobals(random)
    let isRunning = true
    const turn = (): void => {
      if (!isRunning) return
      nextTurn(turn)
      if (this.awaitsFiles && process.getActiveResourcesInfo().some(name => FILE_REQUESTS.has(name))) return
      const timer = this.#timers.pop()
      if (!timer) return reject(new Error('the history waits for something that no timer causes'))
      const { atMs, action } = timer
      timer.action = undefined
      this.#elapsedMs = atMs
      action?.()
    }
    // Either would end a real node.
    process.on('unhandledRejection', reject).on('uncaughtException', reject)
    script().then(resolve, reject)
    for (let turns = 0; turns < TURNS_PER_POLL; turns++) nextTurn(turn)
    try {
      await promise
    } finally {
      isRunning = false
      await new Promise(done => nextTurn(done))
      process.off('unhandledRejection', reject).off('uncaughtException', reject)
      for (const [owner, members] of this.#originals.splice(0)) Object.assign(owner, members)
      syncBuiltinESMExports()
    }
  }

  /** Replaces members of a global object or a built-in module until the history ends. */
  replace(owner: object, members: object): void {
    const originals = Object.fromEntries(Object.keys(members).map(name => [name, Reflect.get(owner, name)]))
    this.#originals.unshift([owner, originals])
    Object.assign(owner, members)
    syncBuiltinESMExports()
  }

  /** Random ids decide which node owns a partition, and which one coordinates. */
  #replaceGlobals(random: Random): void {
    const randomBytes = (size: number): Buffer => Buffer.from(Array.from({ length: size }, () => random() * 256))
    const timeout = (delayMs: number): AbortSignal => {
      const controller = new AbortController()
      this.after(delayMs, () => controller.abort(new DOMException('timed out', 'TimeoutError')))
      return controller.signal
    }
    this.replace(crypto, { randomBytes, randomUUID: () => randomBytes(16).toString('hex') })
    this.replace(globalThis, { setImmediate: (action: () => void) => this.after(0, action) })
    this.replace(AbortSignal, { timeout })
  }
}

/** The clock of one process, through which every event reaches it. A freeze holds them, and a kill drops them. */
export class ProcessClock implements Clock {
  isKilled = false
  readonly #time: Clock
  #frozen: { readonly held: (() => void)[]; readonly stoppedAtMs: number | undefined } | undefined
  #lostMs = 0

  constructor(time: Clock) {
    this.#time = time
  }

  get isRunning(): boolean {
    return !this.isKilled && !this.#frozen
  }

  nowMs(): number {
    return this.#time.nowMs()
  }

  monotonicMs(): number {
    return (this.#frozen?.stoppedAtMs ?? this.#time.monotonicMs()) - this.#lostMs
  }

  after(delayMs: number, action: () => void): Timer {
    const dueMs = this.monotonicMs() + delayMs
    let isCancelled = false
    const fire = (): void => {
      if (isCancelled) return
      const leftMs = dueMs - this.monotonicMs()
      if (leftMs > 0) timer = this.#time.after(leftMs, () => this.deliver(fire))
      else action()
    }
    let timer = this.#time.after(delayMs, () => this.deliver(fire))
    return {
      cancel: () => {
        isCancelled = true
        timer.cancel()
      },
    }
  }

  deliver(event: () => void): void {
    if (this.#frozen) this.#frozen.held.push(event)
    else if (!this.isKilled) event()
  }

  /** The monotonic clock runs on under SIGSTOP, and stops in a suspended virtual machine. */
  freeze({ stopsClock }: { readonly stopsClock: boolean }): void {
    this.#frozen ??= { held: [], stoppedAtMs: stopsClock ? this.#time.monotonicMs() : undefined }
  }

  /** The held events keep their order, and each gets its own turn. */
  thaw(): void {
    const frozen = this.#frozen
    if (!frozen) return
    const event = frozen.held.shift()
    this.#lostMs = this.#time.monotonicMs() - this.monotonicMs()
    if (!event) this.#frozen = undefined
    else {
      this.#frozen = { held: frozen.held, stoppedAtMs: undefined }
      this.#time.after(0, () => this.thaw())
      if (!this.isKilled) event()
    }
  }
}
