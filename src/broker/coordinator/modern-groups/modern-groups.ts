/** The consumer groups or the share groups of one partition of `__consumer_offsets`. */
import type { StateRecord } from '../runtime/load-records.ts'
import type { AnyChange, ChangeRecords } from './change-records.ts'

export class ModernGroups<
  Group extends { readonly id: string; apply(change: Change): void },
  Change extends AnyChange,
> {
  readonly #groups = new Map<string, Group>()
  readonly #records: ChangeRecords<Change>
  readonly #create: (id: string) => Group

  constructor(records: ChangeRecords<Change>, create: (id: string) => Group) {
    this.#records = records
    this.#create = create
  }

  get(id: string): Group | undefined {
    return this.#groups.get(id)
  }

  all(): Group[] {
    return [...this.#groups.values()]
  }

  put(group: Group): void {
    this.#groups.set(group.id, group)
  }

  remove(id: string): void {
    this.#groups.delete(id)
  }

  /** Returns the id of the record's group, or undefined for a record of another group type. Throws DecodeError. */
  replay(type: number, record: StateRecord): string | undefined {
    const read = this.#records.changeOf(type, record)
    if (!read) return undefined
    const { groupId, change } = read
    // Any record creates the group: a share group whose offsets were set before a member joined has no epoch yet.
    if (change.value !== undefined && !this.#groups.has(groupId)) this.put(this.#create(groupId))
    if (change.kind === 'epoch' && change.value === undefined) this.remove(groupId)
    else this.get(groupId)?.apply(change)
    return groupId
  }
}
