/**
 * A short-lived child process that runs the Kerberos exchanges of one link.
 *
 * The Kerberos library blocks while it waits for a KDC, and takes its keytab from the environment. In the node's own
 * process, an unreachable KDC would occupy the threads that write logs, and all links would share one identity.
 * The fixed lifetime is the timeout for the KDC, and it replaces ticket renewal: the next process gets new tickets.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { extname } from 'node:path'
import type { Clock } from '../../../../core/async/clock.ts'
import { AuthenticationAborted, type ClientExchange } from '../../../network/sasl/client-exchange.ts'
import type { GssNames } from './gss-context.ts'
import type { StepRequest, StepResponse } from './kerberos-worker.ts'

/** Connections that authenticate within this time share the process and its tickets. */
const ACCEPT_MS = 10_000
const LIFETIME_MS = 30_000

export class KerberosProcess {
  readonly #child: ChildProcess
  readonly #clock: Clock
  readonly #startedAtMs: number
  readonly #waiting = new Map<number, (response: StepResponse) => void>()
  #exchanges = 0
  #endReason: string | undefined

  constructor(environment: Readonly<Record<string, string>>, clock: Clock) {
    this.#clock = clock
    this.#startedAtMs = clock.monotonicMs()
    this.#child = fork(new URL(`./kerberos-worker${extname(import.meta.filename)}`, import.meta.url), {
      env: { ...process.env, ...environment },
      execArgv: [],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
    this.#child.on('message', (response: StepResponse) => this.#waiting.get(response.id)?.(response))
    this.#child.on('error', error => this.#end(`the Kerberos process failed: ${error.message}`))
    this.#child.on('exit', (code, signal) => this.#end(`the Kerberos process exited with ${signal ?? `code ${code}`}`))
    // Nothing here delays the node's shutdown. The child exits when its channel closes.
    clock.after(LIFETIME_MS, () => this.#end('Kerberos timed out. Check that this node can reach the KDC'))
    this.#child.unref()
    this.#child.channel?.unref()
  }

  get acceptsExchanges(): boolean {
    return this.#endReason === undefined && this.#clock.monotonicMs() - this.#startedAtMs < ACCEPT_MS
  }

  begin(names: GssNames): ClientExchange {
    const id = this.#exchanges++
    return { next: challenge => this.#step({ id, names, challenge }) }
  }

  async #step(request: StepRequest): Promise<Buffer | undefined> {
    if (this.#endReason !== undefined) throw new AuthenticationAborted(this.#endReason)
    const response = await new Promise<StepResponse>(resolve => {
      this.#waiting.set(request.id, resolve)
      this.#child.send(request)
    })
    this.#waiting.delete(request.id)
    if ('error' in response) throw new AuthenticationAborted(response.error)
    return response.message
  }

  #end(reason: string): void {
    this.#endReason ??= reason
    this.#child.kill('SIGKILL')
    for (const [id, resolve] of this.#waiting) resolve({ id, error: this.#endReason })
  }
}
