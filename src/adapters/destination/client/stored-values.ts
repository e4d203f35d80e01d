/** JSON values under one prefix of the adapter's store. */
import type { Store } from './members/members.ts'

export class StoredValues<Value> {
  readonly #store: Store
  readonly #prefix: string

  constructor(store: Store, prefix: string) {
    this.#store = store
    this.#prefix = prefix
  }

  get(key: string): Value | undefined {
    const bytes = this.#store.get(this.#prefix + key)
    return bytes && (JSON.parse(bytes.toString()) as Value)
  }

  keys(): string[] {
    return this.#store.keys(this.#prefix).map(key => key.slice(this.#prefix.length))
  }

  /** Undefined deletes the key. An unchanged value is not written. */
  async put(key: string, value: Value | undefined): Promise<void> {
    const text = value === undefined ? undefined : JSON.stringify(value)
    if (this.#store.get(this.#prefix + key)?.toString() === text) return
    await this.#store.put(this.#prefix + key, text === undefined ? null : Buffer.from(text))
  }
}
