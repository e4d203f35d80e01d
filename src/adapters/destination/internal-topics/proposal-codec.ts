/** Encodes the records of `__lockstep_inbox`: state records that a node proposes, signed with the nodes' shared key. */

import { array, bytes, int32, int64, struct } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { StateRecord } from '../../../link/ports/index.ts'

export interface InboxProposal {
  /** Broker id of the node. */
  readonly sender: number
  /** The sender had replayed the link state below this offset when it decided. */
  readonly decidedAt: number
  readonly records: readonly StateRecord[]
}

/** Only nodes can sign. Otherwise any client with WRITE permission on the inbox could change the link state. */
export interface ProposalSignatures {
  sign(bytes: Buffer): Buffer
  /** True if a node of this cluster signed the bytes. */
  isGenuine(bytes: Buffer, signature: Buffer): boolean
}

/** Version 0 was unsigned, and is ignored. */
const VERSION = 1
const VERSION_BYTES = 2
const SIGNATURE_BYTES = 32

const table = message({
  name: 'LockstepProposal',
  versions: '1',
  flexibleFrom: 0,
  fields: {
    sender: int32(),
    decidedAt: int64(),
    records: array(struct({ key: bytes(), value: bytes({ nullable: '0+' }) })),
  },
})

/** Layout: version, signature of the body, body. */
export function encodeProposal({ sender, decidedAt, records }: InboxProposal, signatures: ProposalSignatures): Buffer {
  const version = Buffer.alloc(VERSION_BYTES)
  version.writeInt16BE(VERSION)
  const body = table.encode({ sender, decidedAt: BigInt(decidedAt), records: [...records] }, VERSION)
  return Buffer.concat([version, signatures.sign(body), body])
}

/**
 * Returns `forged` if the signature matches none of this node's keys. Returns undefined for another version or a
 * malformed value, and the sender then times out.
 */
export function decodeProposal(
  value: Buffer | null,
  signatures: ProposalSignatures,
): InboxProposal | 'forged' | undefined {
  const head = VERSION_BYTES + SIGNATURE_BYTES
  if (value === null || value.length < head || value.readInt16BE(0) !== VERSION) return undefined
  const body = value.subarray(head)
  if (!signatures.isGenuine(body, value.subarray(VERSION_BYTES, head))) return 'forged'
  try {
    const { sender, decidedAt, records } = table.decode(body, VERSION)
    return { sender, decidedAt: Number(decidedAt), records }
  } catch {
    return undefined
  }
}
