/** Decodes uuids. The same topic ids recur in every Fetch and Produce, and a known string need not be hashed again. */
import { type Uuid, uuidFromBytes, ZERO_UUID } from '../../../core/uuid.ts'

const SLOTS = 4096
const WORDS = 4
const words = new Int32Array(SLOTS * WORDS)
const texts: Uuid[] = new Array(SLOTS).fill(ZERO_UUID)

export function uuidAt(view: DataView, position: number): Uuid {
  const slot = view.getUint16(position + 14) % SLOTS
  let isKnown = true
  for (let index = 0; index < WORDS; index++) {
    const word = view.getInt32(position + 4 * index)
    isKnown &&= words[slot * WORDS + index] === word
    words[slot * WORDS + index] = word
  }
  if (!isKnown) texts[slot] = uuidFromBytes(new Uint8Array(view.buffer, view.byteOffset + position, 16))
  return texts[slot] as Uuid
}
