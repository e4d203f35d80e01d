/** Bounds the blocks of an LZ4 or Snappy frame: even an empty block costs time and memory. */
import { BatchError } from '../batch-error.ts'

/** Clients write blocks of 32 KiB or more, so this allows 2 GiB. */
const BLOCKS_MAX = 65_536

export function checkBlockCount(codec: string, count: number): void {
  if (count > BLOCKS_MAX)
    throw new BatchError('too-large', `${codec}: the batch exceeds the limit of ${BLOCKS_MAX} blocks`)
}
