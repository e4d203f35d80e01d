/**
 * Under which incarnation this node registers, and what it may claim about its last life; kept in the data directory,
 * durable before each registration.
 */
import { isUuid, randomUuid, type Uuid } from '../../../core/uuid.ts'
import { type FileSystem, loadText, saveFile } from '../../log/file-system.ts'

const FILE_NAME = 'lockstep-incarnation.json'

/**
 * How the last life ended. crashed: nobody said otherwise. clean: every log was flushed and closed. leaving: it had
 * asked the controller to take its leaderships, and the rest is not known; its registration says "shutting down" from
 * then on. handed-over: leaving, and clean.
 */
type Ending = 'crashed' | 'clean' | 'leaving' | 'handed-over'

interface Stored {
  readonly version: 1
  readonly incarnationId: string
  /** The lock scope; null if unknown. */
  readonly bootId: string | null
  /** Under which the cluster knew us last; −1 = never. */
  readonly brokerEpoch: number
  readonly ending: Ending
}

export interface IncarnationOptions {
  readonly fs: FileSystem
  readonly directory: string
  /** Where the directory lock proves that an earlier process has ended; undefined if unknown. */
  readonly lockScope: string | undefined
}

export class BrokerIncarnation {
  #id: Uuid
  /** For the registration: the broker epoch of the last life if it ended cleanly, else −1, which is "unclean". */
  readonly previousEpoch: number
  /** The last process with this directory was registered. */
  readonly wasRegistered: boolean
  readonly #options: IncarnationOptions
  #brokerEpoch: number

  private constructor(
    options: IncarnationOptions,
    of: { id: Uuid; previousEpoch: number; brokerEpoch: number; wasRegistered: boolean },
  ) {
    this.wasRegistered = of.wasRegistered
    this.#options = options
    this.#id = of.id
    this.previousEpoch = of.previousEpoch
    this.#brokerEpoch = of.brokerEpoch
  }

  get id(): Uuid {
    return this.#id
  }

  /**
   * Reuses the last incarnation if its process has provably ended and had not begun a controlled shutdown. That lets
   * the node fence the old session instead of waiting for it to expire. It says nothing about the state of the logs.
   */
  static async begin(options: IncarnationOptions): Promise<BrokerIncarnation> {
    const last = await load(options)
    const hasEnded = last !== undefined && last.bootId === options.lockScope
    const goesOn = hasEnded && (last.ending === 'clean' || last.ending === 'crashed')
    const incarnation = new BrokerIncarnation(options, {
      id: goesOn ? (last.incarnationId as Uuid) : randomUuid(),
      previousEpoch: last?.ending === 'clean' || last?.ending === 'handed-over' ? last.brokerEpoch : -1,
      brokerEpoch: goesOn ? last.brokerEpoch : -1,
      wasRegistered: last !== undefined && last.brokerEpoch >= 0,
    })
    await incarnation.#save('crashed')
    return incarnation
  }

  /** Switches to a new id before the first registration. */
  async renew(): Promise<void> {
    this.#id = randomUuid()
    await this.registered(-1)
  }

  /** The cluster took us, under this epoch. */
  async registered(brokerEpoch: number): Promise<void> {
    this.#brokerEpoch = brokerEpoch
    await this.#save('crashed')
  }

  /** Before the first heartbeat that asks to shut down: this incarnation will never serve again. */
  async leaving(): Promise<void> {
    await this.#save('leaving')
  }

  /** Only after every log is flushed and closed. */
  async ended(how: 'clean' | 'handed-over'): Promise<void> {
    await this.#save(how)
  }

  async #save(ending: Ending): Promise<void> {
    const { fs, directory, lockScope } = this.#options
    const stored: Stored = {
      version: 1,
      incarnationId: this.id,
      bootId: lockScope ?? null,
      brokerEpoch: this.#brokerEpoch,
      ending,
    }
    await saveFile(fs, `${directory}/${FILE_NAME}`, `${JSON.stringify(stored)}\n`)
  }
}

/** What cannot be understood counts as nothing: a new incarnation is always safe. */
async function load({ fs, directory }: IncarnationOptions): Promise<Stored | undefined> {
  const text = await loadText(fs, `${directory}/${FILE_NAME}`)
  if (text === undefined) return undefined
  try {
    const stored = JSON.parse(text) as Partial<Stored>
    const { version, incarnationId = '', bootId = null, brokerEpoch = -1, ending = 'crashed' } = stored
    if (version !== 1 || !isUuid(incarnationId) || !Number.isSafeInteger(brokerEpoch)) return undefined
    return { version, incarnationId, bootId, brokerEpoch, ending }
  } catch {
    return undefined
  }
}
