/**
 * The data path returns a promise only where it must wait. With small batches, a chain of `await` would cost several
 * times as much as the checks and the write. A rare branch there uses `bind`, because V8 allocates the variables of a
 * closure in every call of the enclosing function.
 */
export type MaybePromise<T> = T | Promise<T>

/** Undefined if the work is done already. */
export type Pending = Promise<void> | undefined

/** Calls `next` at once, unless the value is a promise. */
export const andThen = <T, R>(value: MaybePromise<T>, next: (value: T) => MaybePromise<R>): MaybePromise<R> =>
  value instanceof Promise ? value.then(next) : next(value)

export const resolvedTo = <T>(value: T, work: Promise<unknown>): Promise<T> => work.then(() => value)
