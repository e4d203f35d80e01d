/** Encodes and decodes uuids. The same topic ids recur in every Fetch and Produce, and a known string need not be hashed again. */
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

const DIGITS = 22
/** The value of each character in base64, or -1. */
const values = Int8Array.from(
  { length: 128 },
  (_, code) => Buffer.from(`AAA${String.fromCharCode(code)}`, 'base64url')[2] ?? -1,
)

/** False if the text is no uuid. A call of Buffer's native decoder costs more than this loop. */
export function writeUuid(buffer: Buffer, position: number, text: string): boolean {
  if (text.length !== DIGITS) return false
  for (let index = 0, at = position, bits = 0, count = 0; index < DIGITS; index++) {
    const value = values[text.charCodeAt(index)] ?? -1
    if (value < 0) return false
    bits = (bits << 6) | value
    count += 6
    if (count < 8) continue
    count -= 8
    buffer[at++] = bits >> count
  }
  return true
}
