/**
 * Keeps other clients from changing the link state. The last record of a node's batch signs that batch, and vouches for
 * the log before it. Records after it take no effect until a later signature vouches for them.
 *
 * Ignoring a foreign record is not enough, because compaction would delete the true value of its key. So the next batch
 * writes that value again. Compaction keeps only the last signature, which makes a change of the secret key free.
 */

import { createHash } from 'node:crypto'
import { keptCopy } from '../../../../core/kept-copy.ts'
import type { StateRecord } from '../../../../link/ports/index.ts'
import type { ProposalSignatures } from '../../internal-topics/proposal-codec.ts'
import { decodeSigned, encodeSigned, type StateSignature } from './assignment.ts'
import { Refused } from './refusals.ts'
import { ROSTER_KEY, storeRecord } from './store-records.ts'

/** What a starting node does with unsigned records that look like those of a node. */
export type UnsignedPolicy = 'refuse' | 'accept' | 'discard'

export interface SignedStateOptions {
  readonly signatures: ProposalSignatures
  readonly unsignedPolicy?: UnsignedPolicy | undefined
  /** True while no other node can have become the link coordinator unnoticed. */
  readonly isMember: () => boolean
}

interface Unsigned {
  readonly record: StateRecord
  readonly offset: number
}

type Apply = (records: readonly StateRecord[], offset: number) => void

const SIGNATURE_KEY = 'node/signature'
const idOf = ({ key }: StateRecord): string => key.toString('latin1')
const SIGNATURE_ID = idOf(storeRecord(SIGNATURE_KEY, null))
/** The first batch of every link coordinator has one of these. */
const NODE_IDS = [SIGNATURE_ID, idOf(storeRecord(ROSTER_KEY, null))]
/** No node writes a longer key, and its repair might not fit into a batch. */
const KEY_BYTES_MAX = 128 * 1024
const REPAIR_BYTES_MAX = 512 * 1024

const IN_DOUBT =
  'the link state ends with records that look like those of a node, but have no signature of a key that this node ' +
  'has. If other nodes have used another secret key, add it. Otherwise start once with ' +
  'lockstep.client.unsigned.state.policy set: to accept if a node wrote them, or to discard if another client did'

export class SignedState {
  readonly #options: SignedStateOptions
  readonly #apply: Apply
  /** What has taken effect, by key. */
  readonly #values = new Map<string, Buffer>()
  /** The last record of each key that no signature covers, in the order of the log. */
  readonly #unsigned = new Map<string, Unsigned>()
  /** Undefined before the first signature. */
  #isEnforced: boolean | undefined
  #isLoaded = false
  #isInDoubt = false
  #acceptedOffset = -1

  constructor(options: SignedStateOptions, apply: Apply) {
    this.#options = options
    this.#apply = apply
  }

  /** The offset of the last batch that has taken effect, or -1. */
  get acceptedOffset(): number {
    return this.#acceptedOffset
  }

  /** The number of keys that the next batch must repair. */
  get foreignKeys(): number {
    return this.#isLoaded && !this.#isInDoubt ? this.#unsigned.size : 0
  }

  /** Why this node may not write the state. */
  get refusal(): string | undefined {
    return this.#isInDoubt ? IN_DOUBT : undefined
  }

  /** Takes a committed batch. If `apply` throws, the same batch can be taken again. */
  take(records: readonly StateRecord[], offset: number): void {
    const signature = this.#signatureOf(records)
    if (signature) {
      const body = records.slice(0, -1)
      this.#release(signature.isEnforced ? signature.vouchedBelow : offset, new Set(records.map(idOf)))
      // A repair changes nothing, so it must not make a concurrent decision look outdated.
      const changes = body.filter(record => !(this.#unsigned.has(idOf(record)) && this.#holds(record)))
      this.#accept(changes, offset)
      for (const record of records) this.#unsigned.delete(idOf(record))
      this.#isEnforced = signature.isEnforced
      this.#isInDoubt &&= NODE_IDS.some(id => this.#unsigned.has(id))
    } else if (this.#isEnforced === false) this.#accept(records, offset)
    else for (const record of records) if (record.key.length <= KEY_BYTES_MAX) this.#hold(record, offset)
  }

  /** A log without a signature of this node's keys comes from 0.3.0, or its key is lost. It counts as it is. */
  endLoad(): void {
    const { unsignedPolicy = 'refuse' } = this.#options
    if (!this.#isEnforced || (this.#isInDoubt && unsignedPolicy === 'accept')) {
      this.#release(Number.POSITIVE_INFINITY, new Set())
      this.#isEnforced = false
    }
    this.#isInDoubt &&= this.#isEnforced && unsignedPolicy === 'refuse'
    this.#isLoaded = true
  }

  /**
   * The batch for these records, with repairs and the signature. The caller has replayed the log below `position`, and
   * commits only if `acceptedOffset` stays the same up to the batch. Throws Refused if a repair could undo a node's work.
   */
  sign(records: readonly StateRecord[], position: number): StateRecord[] {
    if (this.#isInDoubt) throw new Refused(IN_DOUBT)
    const written = new Set([SIGNATURE_ID, ...records.map(idOf)])
    const body: StateRecord[] = []
    let vouchedBelow = position
    let bytes = 0
    for (const [id, { record, offset }] of this.#unsigned) {
      if (bytes > REPAIR_BYTES_MAX) {
        vouchedBelow = offset
        break
      }
      const value = this.#values.get(id) ?? null
      bytes += record.key.length + (value?.length ?? 0)
      if (!written.has(id)) body.push({ key: record.key, value })
    }
    const batch = body.concat(records)
    const signature = { position, vouchedBelow, isEnforced: true, digest: digestOf(batch) }
    return [...batch, storeRecord(SIGNATURE_KEY, encodeSigned('state', signature, this.#options.signatures))]
  }

  /** A copy of an earlier batch has an outdated position. */
  #signatureOf(records: readonly StateRecord[]): StateSignature | undefined {
    const last = records.at(-1)
    if (!last?.value || idOf(last) !== SIGNATURE_ID) return undefined
    const signature = decodeSigned('state', last.value, this.#options.signatures)
    const isCurrent = signature !== undefined && signature.position > this.#acceptedOffset
    return isCurrent && signature.digest === digestOf(records.slice(0, -1)) ? signature : undefined
  }

  #hold(record: StateRecord, offset: number): void {
    const id = idOf(record)
    const copy = { key: keptCopy(record.key), value: record.value && keptCopy(record.value) }
    this.#unsigned.delete(id)
    this.#unsigned.set(id, { record: copy, offset })
    if (NODE_IDS.includes(id) && !this.#options.isMember()) this.#isInDoubt = true
  }

  #release(belowOffset: number, overwritten: ReadonlySet<string>): void {
    const due = [...this.#unsigned].filter(([id, { offset }]) => offset < belowOffset && !overwritten.has(id))
    for (const [offset, batch] of Map.groupBy(due, ([, held]) => held.offset)) {
      const changes = batch.map(([, { record }]) => record).filter(record => !this.#holds(record))
      this.#accept(changes, offset)
      for (const [id] of batch) this.#unsigned.delete(id)
    }
  }

  #holds(record: StateRecord): boolean {
    const value = this.#values.get(idOf(record))
    return value && record.value ? value.equals(record.value) : !value && !record.value
  }

  #accept(batch: readonly StateRecord[], offset: number): void {
    const records = batch.filter(record => idOf(record) !== SIGNATURE_ID)
    if (records.length > 0) this.#apply(records, offset)
    for (const record of records)
      if (record.value) this.#values.set(idOf(record), keptCopy(record.value))
      else this.#values.delete(idOf(record))
    this.#acceptedOffset = Math.max(this.#acceptedOffset, offset)
  }
}

function digestOf(records: readonly StateRecord[]): string {
  const hash = createHash('sha256')
  for (const { key, value } of records)
    hash
      .update(`${key.length} ${value?.length} `)
      .update(key)
      .update(value ?? '')
  return hash.digest('base64')
}
