/** Values that cost a codec what an application's events do: repeated field names around ids, numbers and words. */
import { randomUUID } from 'node:crypto'

const WORDS = (
  'black blue cable case charger cotton desk glass green kettle lamp large leather medium paper red shirt small steel ' +
  'table towel travel white wireless wooden'
).split(' ')
const STATES = ['created', 'paid', 'packed', 'shipped', 'returned']

const below = (bound: number): number => Math.floor(Math.random() * bound)
const oneOf = (choices: readonly string[]): string => choices[below(choices.length)] ?? ''

/** An order with as many items as fit, truncated to exactly `bytes`. */
export function jsonEvent(bytes: number): Buffer {
  const time = new Date(Date.now() - below(60_000)).toISOString()
  const items = Array.from({ length: Math.ceil(bytes / 90) }, () => ({
    sku: `SKU-${below(1e6)}`,
    description: `${oneOf(WORDS)} ${oneOf(WORDS)} ${oneOf(WORDS)}`,
    quantity: 1 + below(5),
    price: below(20_000) / 100,
    currency: 'EUR',
  }))
  const order = { id: randomUUID(), time, state: oneOf(STATES), customer: below(1e7), items }
  return Buffer.from(JSON.stringify(order)).subarray(0, bytes)
}
