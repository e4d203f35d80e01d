/**
 * The state topic behind its two users, the link engine and the store. The link coordinator writes it, and other nodes
 * propose records through the inbox topic.
 */
import { Batcher } from '../../../../core/async/batcher.ts'
import {
  type LeadsPartition,
  NotLinkCoordinator,
  type StateLeadership,
  type StateProposal,
  type StateRecord,
} from '../../../../link/ports/index.ts'
import { InboxReader } from '../../internal-topics/inbox-reader.ts'
import { PendingProposals } from '../../internal-topics/pending-proposals.ts'
import type { InboxProposal, ProposalSignatures } from '../../internal-topics/proposal-codec.ts'
import { ownerAmong } from './assignment.ts'
import type { Environment } from './environment.ts'
import { Listeners } from './listeners.ts'
import type { Members, Store } from './members.ts'
import type { NodeGroup } from './node-group.ts'
import type { RemoteTopic } from './remote-topic.ts'
import { rosterIn } from './roster.ts'
import type { StateReplica } from './state-replica.ts'
import type { StateWriter } from './state-writer.ts'
import { isStoreRecord, storeRecord } from './store-records.ts'

export interface SharedStateOptions extends Environment {
  readonly group: NodeGroup
  readonly replica: StateReplica
  readonly writer: StateWriter
  readonly inbox: RemoteTopic
  readonly signatures: ProposalSignatures
}

interface Put {
  readonly record: StateRecord
  /** The node that decided had replayed the state below this offset. */
  readonly decidedAt: number
}

/** How long a request from a deposed link coordinator can still be in flight. */
export const LATE_REQUESTS_MS = 10_000
const PROPOSALS_PER_BATCH = 200
/** A node that takes over proposes records for all its new partitions at once. */
const PROPOSALS_IN_FLIGHT_MAX = 50_000
const PUTS_PER_BATCH = 2000

const conflict = (): Error => new NotLinkCoordinator('the link state changed concurrently; try again')

export class SharedState {
  readonly stateLog: Members['stateLog']
  readonly store: Store
  readonly #options: SharedStateOptions
  readonly #proposals: PendingProposals
  readonly #inboxReader: InboxReader
  readonly #leadershipChanges = new Listeners()
  readonly #puts = new Batcher<Put, undefined>(puts => this.#writePuts(puts), {
    serial: true,
    itemsMax: PUTS_PER_BATCH,
  })
  #onProposal: ((proposal: StateProposal) => Promise<void>) | undefined
  #seen = ''

  constructor(options: SharedStateOptions) {
    const { group, replica, inbox, client } = options
    this.#options = options
    const toInbox = new Batcher<readonly StateRecord[], undefined>(
      lists => inbox.append(lists.flat()).then(() => lists.map(() => undefined)),
      { serial: true, itemsMax: PROPOSALS_PER_BATCH },
    )
    this.#proposals = new PendingProposals({
      ...options,
      sender: group.nodeId,
      inbox: { append: records => toInbox.call(records) },
      vacancy: () => this.#vacancy(),
    })
    const connections = { open: (brokerId: number) => client.pool.connectTo(brokerId) }
    this.#inboxReader = new InboxReader({ ...options, topic: inbox, connections, inFlightMax: PROPOSALS_IN_FLIGHT_MAX })
    replica.onReplayed = (records, offset) => this.#proposals.replayed(records, offset)
    group.changes.add(() => this.#groupChanged())
    this.stateLog = {
      leadership: this.#leadership(),
      open: async onRecords => {
        await replica.catchUp()
        replica.subscribe(onRecords)
      },
      append: records => this.#append(records),
      // The store outlives the engine, because writers use it while they drain.
      close: async () => {
        this.#onProposal = undefined
        replica.unsubscribe()
      },
    }
    this.store = {
      get: key => replica.stored.get(key),
      version: () => replica.storeVersion,
      keys: prefix => [...replica.stored.keys()].filter(key => key.startsWith(prefix)),
      put: (key, value) => this.#put({ record: storeRecord(key, value), decidedAt: replica.position }),
      refresh: () => replica.catchUp(),
    }
  }

  async close(): Promise<void> {
    this.#proposals.giveUp('this node is stopping')
    await this.#inboxReader.stop()
  }

  #leadership(): StateLeadership {
    const { group, replica } = this.#options
    const vacancy = () => this.#vacancy()
    return {
      propose: (records, refusal) =>
        this.#proposals.propose(records, replica.position, () => refusal(this.#ownedBy(group.nodeId))),
      onProposal: listener => {
        this.#onProposal = listener
      },
      // The leader of the group of nodes chooses the coordinator.
      handOver: async () => false,
      get term() {
        return group.mandate?.term
      },
      get vacancy() {
        return vacancy()
      },
      get readError() {
        return replica.readError
      },
      get lateRequestsMs() {
        // In a clean roster, every earlier coordinator has had the responses to its requests.
        const roster = rosterIn(replica)
        return roster?.isClean && roster.assignmentId === group.assignment?.id ? 0 : LATE_REQUESTS_MS
      },
      get position() {
        return replica.position
      },
      onChanged: listener => this.#leadershipChanges.add(listener),
      reached: position => replica.reached(position),
      caughtUp: () => replica.catchUp(),
    }
  }

  #vacancy(): string | undefined {
    const { group } = this.#options
    return group.isMember ? undefined : group.fault
  }

  #groupChanged(): void {
    const { isMember, assignment, mandate } = this.#options.group
    this.#proposals.recheck()
    const seen = `${isMember} ${assignment?.coordinatorId} ${assignment?.term}`
    if (seen === this.#seen) return
    this.#seen = seen
    if (mandate) {
      this.#proposals.giveUp('this node has become the link coordinator')
      this.#inboxReader.start(proposal => this.#proposed(proposal))
    } else void this.#inboxReader.stop()
    this.#leadershipChanges.notify()
  }

  async #append(records: readonly StateRecord[]): Promise<void> {
    const { replica, writer } = this.#options
    const { engineOffset } = replica
    if (!(await writer.write(records, () => replica.engineOffset === engineOffset))) throw conflict()
  }

  #put(put: Put): Promise<void> {
    if (this.#options.group.mandate) return this.#puts.call(put)
    return this.#proposals.propose([put.record], put.decidedAt, () => undefined)
  }

  /** Writes one batch. A put that is outdated fails alone. */
  async #writePuts(puts: readonly Put[]): Promise<(undefined | Error)[]> {
    const isCurrent = ({ record, decidedAt }: Put): boolean => this.#options.replica.writtenAt(record) < decidedAt
    for (;;) {
      const byKey = Map.groupBy(puts.filter(isCurrent), ({ record }) => record.key.toString('latin1'))
      const chosen = [...byKey.values()].flatMap(ofKey => ofKey.slice(0, 1))
      const records = chosen.map(({ record }) => record)
      if (chosen.length > 0 && !(await this.#options.writer.write(records, () => chosen.every(isCurrent)))) continue
      const written = new Set(chosen)
      return puts.map(put => (written.has(put) ? undefined : conflict()))
    }
  }

  async #proposed({ sender, decidedAt, records }: InboxProposal): Promise<void> {
    const { group, replica } = this.#options
    const isMember = group.assignment?.nodes.some(({ nodeId }) => nodeId === sender)
    if (!isMember || sender === group.nodeId || !group.mandate) return
    const isCurrent = (): boolean => records.every(record => replica.writtenAt(record) < decidedAt)
    if (!records.some(isStoreRecord))
      await this.#onProposal?.({ sender: `node ${sender}`, records, isCurrent, leads: this.#ownedBy(sender) })
    else if (isCurrent()) await Promise.all(records.map(record => this.#puts.call({ record, decidedAt })))
  }

  #ownedBy(nodeId: number): LeadsPartition {
    const { group, replica } = this.#options
    return (topicId, partition) =>
      ownerAmong(group.assignment?.nodes ?? [], topicId, partition, rosterIn(replica)?.exceptions) === nodeId
  }
}
