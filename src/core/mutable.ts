/** For an object that the data path updates in place. */
export type Mutable<T> = { -readonly [Key in keyof T]: T[Key] }
