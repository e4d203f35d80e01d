/** Durable changes of link records. They run one at a time per link, so that none overwrites another. */
import type { Uuid } from '../../core/uuid.ts'
import { linkError } from '../api/errors.ts'
import type { StateRecord } from '../ports/index.ts'
import type { DesiredState } from './desired-state.ts'
import { KeyedQueues } from './keyed-queues.ts'
import type { LinkRecord } from './records/link-record.ts'
import { linkStateRecord } from './records/record-codec.ts'
import type { StateJournal } from './state-journal.ts'

export class LinkChanges {
  readonly #desired: DesiredState
  readonly #journal: StateJournal
  readonly #queues = new KeyedQueues()

  constructor(options: { desired: DesiredState; journal: StateJournal }) {
    this.#desired = options.desired
    this.#journal = options.journal
  }

  /**
   * `change` receives the replayed record. If it returns that record, nothing is written. Resolves to the resulting
   * record, or to undefined if the link is deleted.
   */
  update(linkId: Uuid, change: (link: LinkRecord) => LinkRecord): Promise<LinkRecord | undefined> {
    return this.#queues.run(linkId, async () => {
      await this.#journal.certain()
      const link = this.#desired.link(linkId)
      if (!link) return undefined
      const next = change(link)
      if (next !== link) await this.#journal.append([linkStateRecord(next)])
      return next
    })
  }

  /**
   * Appends the records of the link's syncs. Rejects with LINK_NOT_FOUND once the link is deleted, because nothing
   * would ever remove those records.
   */
  append(linkId: Uuid, records: readonly StateRecord[]): Promise<void> {
    return this.#queues.runShared(linkId, async () => {
      await this.#journal.certain()
      if (!this.#desired.link(linkId)) throw linkError('LINK_NOT_FOUND', { link: linkId })
      await this.#journal.append(records)
    })
  }

  /**
   * Deletes the link by appending the result of `records`, which must include the link's tombstone. This runs in the
   * link's queue, so no later `update` or `append` can recreate a record.
   */
  remove(linkId: Uuid, records: () => readonly StateRecord[]): Promise<void> {
    return this.#queues.run(linkId, async () => {
      await this.#journal.certain()
      await this.#journal.appendRemoval(linkId, records)
    })
  }

  async idle(): Promise<void> {
    await this.#queues.idle()
  }
}
