/**
 * Sends consumers to in-sync Java brokers (KIP-392), so that a Lockstep node replicates and does not serve. A client
 * that keeps fetching here does not follow, or could not: it is served here for a while. Made by node/ for a joined
 * broker.
 */
import type { Clock } from '../../../core/async/clock.ts'
import type { ClientContext } from '../../../kafka/network/request-handler.ts'
import { isActiveBroker, isLockstepNode } from '../../metadata/lockstep-nodes.ts'
import type { BrokerImage } from '../../metadata/metadata-image.ts'
import { addressOf } from '../endpoints.ts'
import { type ConsumerRead, NO_REPLICA, type ReadRedirect } from '../read-redirect.ts'

/** A client that follows stays away for its `metadata.max.age.ms`, minutes. */
const REPEATED_REQUEST_MS = 5000
/** For which a client that does not follow is served, before it is sent away once more. */
const SERVED_MS = 60_000

type Step = 'redirect' | 'withhold' | 'serve'

/**
 * The response to a client that fetches the same partition again. librdkafka follows a redirect, but can include the
 * partition in one more fetch, whose records it discards. A second redirect would make it back off, so that fetch gets
 * an empty response.
 */
const STEP_AFTER: Readonly<Record<Step, Step>> = { redirect: 'withhold', withhold: 'serve', serve: 'serve' }

interface LastStep {
  readonly step: Step
  /** A fetch after this time is redirected again. */
  readonly untilMs: number
}

export class ReplicaRedirect implements ReadRedirect {
  readonly #clock: Clock
  /** By connection, then by partition. */
  readonly #lastSteps = new WeakMap<ClientContext, Map<string, LastStep>>()

  #redirected = 0
  #served = 0

  constructor({ clock }: { readonly clock: Clock }) {
    this.#clock = clock
  }

  replicaFor(read: ConsumerRead): number | undefined {
    const chosen = chosenOf(readableReplicas(read), read)
    const step = !chosen || mishandlesRedirects(read.client) ? 'serve' : this.#nextStep(read)
    if (step === 'withhold') return NO_REPLICA
    if (step === 'redirect') {
      this.#redirected++
      return chosen?.id
    }
    this.#served++
    return undefined
  }

  /** Since the start: how often a consumer was sent away from a partition, and how often one was to be served here. */
  get metrics(): { readonly redirected: number; readonly served: number } {
    return { redirected: this.#redirected, served: this.#served }
  }

  #nextStep({ client, topic, partition }: ConsumerRead): Step {
    const now = this.#clock.monotonicMs()
    const ofClient = this.#lastSteps.getOrInsertComputed(client, () => new Map<string, LastStep>())
    const key = `${topic.id}:${partition}`
    const last = ofClient.get(key)
    const step = last && now < last.untilMs ? STEP_AFTER[last.step] : 'redirect'
    if (step === 'serve' && last?.step === 'serve') return step
    ofClient.set(key, { step, untilMs: now + (step === 'serve' ? SERVED_MS : REPEATED_REQUEST_MS) })
    return step
  }
}

/**
 * librdkafka before 2.1.0 waits for a stopped preferred replica until its lease expires, after five minutes, and 2.1.0
 * can crash when a lease expires. Its bindings report its version either as their own or after `rdkafka-`.
 */
function mishandlesRedirects({ clientSoftware }: ClientContext): boolean {
  if (!clientSoftware) return false
  const { name, version } = clientSoftware
  const parts = version.split('rdkafka-')
  const isLibrdkafka = parts.length > 1 || /^(librdkafka|confluent-kafka-(go|dotnet))$/.test(name)
  return isLibrdkafka && /^v?(1\.|2\.0\.|2\.1\.0)/.test(parts.at(-1) ?? '')
}

/** In the order of the replicas: members of the ISR have everything below the high watermark. */
const readableReplicas = ({ image, topic, partition, client }: ConsumerRead): BrokerImage[] =>
  (topic.partitions[partition]?.isr ?? []).flatMap(id => {
    const broker = image.brokers.get(id)
    if (!broker || !isActiveBroker(broker) || isLockstepNode(image, id)) return []
    return addressOf(broker, client.listener) ? [broker] : []
  })

/**
 * One of the client's rack if there is one. Partitions are spread over the brokers, and each client of a partition is
 * sent to the same one.
 */
function chosenOf(replicas: readonly BrokerImage[], { rack, topic, partition }: ConsumerRead): BrokerImage | undefined {
  const near = rack === '' ? [] : replicas.filter(broker => broker.rack === rack)
  const from = near.length > 0 ? near : replicas
  const place = [...topic.id].reduce((sum, letter) => sum + letter.charCodeAt(0), partition)
  return from[place % from.length]
}
