/** Fields of Lockstep's own records that convert between their stored form and the type that the engine uses. */

import { type WarningCode, warningRowOf } from '../../../core/vocabulary/warning-codes.ts'
import type { Warning } from '../../../core/vocabulary/warnings.ts'
import {
  array,
  converted,
  type Field,
  type FieldOptions,
  int32,
  int64,
  list,
  type Struct,
  string,
  struct,
} from '../../../kafka/protocol/schema/field.ts'

type Options = Pick<FieldOptions<never>, 'tag' | 'versions'>
type Stored<T, I = T> = Field<T, I, false>
type Optional<T, I = T> = Field<T | undefined, I | undefined, true>

/** An int64 that is below 2^53, such as an offset or a time. */
export const long = (options: Options = {}): Stored<number> =>
  converted(int64(options), Number, (value: number) => BigInt(value))

export const longs = (): Stored<number[], readonly number[]> =>
  converted(
    list(int64),
    values => values.map(Number),
    (values: readonly number[]) => values.map(BigInt),
  )

/** Undefined is stored as -1. */
export const optionalLong = (options: Options = {}): Optional<number> =>
  converted(
    int64({ ...options, default: -1n }),
    value => (value < 0n ? undefined : Number(value)),
    (value?: number) => BigInt(value ?? -1),
  )

/** Undefined is stored as -1. */
export const optionalInt32 = (): Optional<number> =>
  converted(
    int32({ default: -1 }),
    value => (value < 0 ? undefined : value),
    (value?: number) => value ?? -1,
  )

/** Undefined is stored as null. */
export const optionalString = (options: Options = {}): Optional<string> =>
  converted(
    string({ ...options, nullable: '0+', default: null }),
    value => value ?? undefined,
    (value?: string) => value ?? null,
  )

/** Stored as an array with one element or none. */
export const optional = <T, I>(of: Struct<T, I>, options: Options): Optional<T, I> =>
  converted(
    array(of, options),
    ([value]) => value,
    (value?: I) => (value === undefined ? [] : [value]),
  )

export const stringMap = (options: Options = {}): Stored<ReadonlyMap<string, string>> =>
  converted(
    array(struct({ key: string(), value: string() }), options),
    entries => new Map(entries.map(({ key, value }) => [key, value])),
    (map: ReadonlyMap<string, string>) => [...map].map(([key, value]) => ({ key, value })),
  )

/** A string field holds 32,767 bytes, and a character takes at most three. */
const MESSAGE_LENGTH_MAX = 10_000

const shortened = (text: string): string =>
  text.length > MESSAGE_LENGTH_MAX ? `${text.slice(0, MESSAGE_LENGTH_MAX)}…` : text

/** For a message of any length. */
export const optionalText = (): Optional<string> =>
  converted(
    string({ nullable: '0+', default: null }),
    value => value ?? undefined,
    (value?: string) => (value === undefined ? null : shortened(value)),
  )

/** A code of a later release is read as RECORDED_EARLIER. */
export const storedWarnings = (): Stored<readonly Warning[]> =>
  converted(
    array(struct({ code: string(), message: string() })),
    all =>
      all.map(({ code, message }) => ({
        code: warningRowOf(code) ? (code as WarningCode) : 'RECORDED_EARLIER',
        message,
      })),
    (all: readonly Warning[]) =>
      all.map(({ code, message }) => ({
        code,
        message: shortened(message),
      })),
  )

/** Throws RangeError for a name of a newer release. */
export function known<T extends string>(what: string, names: readonly T[], text: string): T {
  if (!names.includes(text as T)) throw new RangeError(`unknown ${what} ${text}`)
  return text as T
}
