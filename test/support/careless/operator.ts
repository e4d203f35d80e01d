/**
 * An operator who runs any line of the table at either cluster, and reads no warning. After a refusal that offers an
 * `--accept` code, the operator sometimes repeats the request with that code.
 */
import { RestClient } from '../../../src/admin/rest-client.ts'
import { resolveEndpoint } from '../../../src/cli/endpoint.ts'
import type { Random } from '../../../src/core/async/random.ts'
import { messageOf } from '../../../src/core/errors.ts'
import { pick } from '../scenarios/chance.ts'
import { COMMAND_LINES, type CommandLine, REMEDIES, type WeightedLine } from './commands.ts'
import { type NamedLoss, namedLosses } from './named-losses.ts'

export interface Cluster {
  readonly name: string
  readonly clusterId: string
  /** The path of a context that names this cluster first, and the other one as its peer. */
  readonly context: string
  /** The path of the file that declares this cluster's half of the link. */
  readonly linksFile: string
}

export interface OperatorRequest {
  readonly line: string
  readonly cluster: Cluster
  readonly topics: readonly string[]
  readonly losses: readonly NamedLoss[]
}

/** What the simulator and the year each give the operator. */
export interface Desk {
  readonly link: string
  readonly clusters: readonly Cluster[]
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  readonly exportDirectory: string
  /** Resolves to the exit code, and to all that the command has printed. */
  run(args: readonly string[]): Promise<Result>
  /** Runs `send`, and records what the request gives up. */
  during(request: OperatorRequest, send: () => Promise<Result>): Promise<Result>
  note(text: string): void
}

export interface Result {
  readonly code: number | null
  readonly text: string
}

const HABIT_SHARE = 0.45
const ACCEPTING_SHARE = 0.4
/** Longer than a stop's waits for a late request and for an open transaction. */
export const FAILOVER_MS = 45_000
const OFFER = /--accept[\s=]+([A-Z][A-Z_,]+)/g
const NAMES = /\b(?:LINK|TOPICS?|GROUP|CLUSTER|EXPORTS|FILE)\b/g

export class CarelessOperator {
  readonly #desk: Desk
  readonly #random: Random
  /** With all lines, nearly every history would begin with a failover, and never reach what follows a planned switch. */
  readonly #habits: readonly WeightedLine[]

  constructor(desk: Desk, random: Random) {
    this.#desk = desk
    this.#random = random
    this.#habits = COMMAND_LINES.filter(() => random() < HABIT_SHARE)
  }

  /** Resolves when the drawn command has ended, with its repetitions. */
  async act(lines = this.#habits, clusters = this.#desk.clusters): Promise<void> {
    const [{ topics }, random] = [this.#desk, this.#random]
    let left = random() * lines.reduce((sum, { weight }) => sum + weight, 0)
    const drawn = lines.find(({ weight }) => {
      left -= weight
      return left < 0
    })
    const topic = pick(topics, random)
    // After an error, the operator tries the same line at the other cluster.
    for (const cluster of random() < 0.5 ? clusters : clusters.toReversed())
      if (!drawn || (await this.#insist(drawn, cluster, topic, ACCEPTING_SHARE)).code === 0) return
  }

  /** Accepts every loss on the way. `isWritable` waits for that long, and then resolves to false. */
  async makeWritable(cluster: Cluster, topic: string, isWritable: (ms: number) => Promise<boolean>): Promise<boolean> {
    const peer = this.#desk.clusters.find(other => other !== cluster) ?? cluster
    for (const remedy of REMEDIES) {
      const { code } = await this.#insist(remedy, remedy.isAtPeer ? peer : cluster, topic, 1)
      if (await isWritable(code === 0 && remedy.means === 'failover' && !remedy.isAtPeer ? FAILOVER_MS : 3000))
        return true
    }
    return false
  }

  /** `share` is that of the refusals after which the operator accepts the loss. */
  async #insist(command: CommandLine, cluster: Cluster, topic: string, share: number): Promise<Result> {
    const desk = this.#desk
    const group = pick(desk.groups, this.#random)
    const isOfAll = command.line.includes('TOPICS') ? this.#random() < 0.5 : !JSON.stringify(command).includes('TOPIC')
    const names: Readonly<Record<string, string>> = {
      LINK: desk.link,
      TOPIC: topic,
      TOPICS: isOfAll ? '--pattern=.*' : topic,
      GROUP: group,
      CLUSTER: cluster.clusterId,
      EXPORTS: desk.exportDirectory,
      FILE: cluster.linksFile,
    }
    const filled = (text: string): string => text.replace(NAMES, name => names[name] ?? name)
    const words = command.line.split(' ').map(filled)
    const body = command.body && filled(JSON.stringify(command.body))
    const accepted = new Map<string, string>()
    for (;;) {
      const accept = [...accepted.keys()]
      const typed = [...words, body ?? [], ...accept.map(code => `--accept=${code}`)].flat()
      const losses = namedLosses({ means: command.means, group, accepted, groups: desk.groups })
      desk.note(`the operator runs at ${cluster.name}: ${typed.join(' ')}`)
      const request = { line: command.line, cluster, topics: isOfAll ? desk.topics : [topic], losses }
      const { code, text } = await desk.during(request, () =>
        body === undefined
          ? desk.run([...typed, '--context', cluster.context])
          : post(cluster, words[1] ?? '', { ...JSON.parse(body), ...(accept.length > 0 && { accept }) }),
      )
      desk.note(`${words.slice(0, 2).join(' ')} ends with ${code}: ${text.replaceAll(/\s+/g, ' ').slice(-500)}`)
      const offered = [...text.matchAll(OFFER)].flatMap(([, codes = '']) => codes.split(',').filter(Boolean))
      const fresh = offered.filter(each => !accepted.has(each))
      if (code === 0 || fresh.length === 0 || this.#random() >= share) return { code, text }
      for (const each of fresh) accepted.set(each, text)
    }
  }
}

/** A row with an error counts as a failure, as it does for a command. */
async function post({ context }: Cluster, path: string, body: object): Promise<Result> {
  const rest = new RestClient(() => resolveEndpoint({ context }, {}), {})
  try {
    const { data = [] } = await rest.post<{ data?: { error_message: string | null }[] }>(path, { body })
    const errors = data.flatMap(row => row.error_message ?? [])
    return { code: errors.length > 0 ? 1 : 0, text: errors.join('\n') }
  } catch (error) {
    return { code: 1, text: `${messageOf(error)} ${(error as { hint?: string }).hint ?? ''}` }
  }
}
