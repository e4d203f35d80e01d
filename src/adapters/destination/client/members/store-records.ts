/** The records of the state topic that belong to the adapter's store, not to the link engine. */
import type { StateRecord } from '../../../../link/ports/index.ts'

/** The engine's keys begin with a record kind, which is never -1. */
const STORE_PREFIX = Buffer.from([0xff, 0xff])

export const ROSTER_KEY = 'node/roster'

export const storeRecord = (key: string, value: Buffer | null): StateRecord => ({
  key: Buffer.concat([STORE_PREFIX, Buffer.from(key)]),
  value,
})

export const isStoreRecord = ({ key }: StateRecord): boolean =>
  STORE_PREFIX.equals(key.subarray(0, STORE_PREFIX.length))

export const storeKeyOf = ({ key }: StateRecord): string => key.subarray(STORE_PREFIX.length).toString()
