/** What a SASL mechanism is built from. */
import type { Clock } from '../../../core/async/clock.ts'

export interface SaslSettings {
  /** The link's `sasl.*` properties that are set, with secrets decrypted and references resolved. */
  readonly properties: Readonly<Record<string, string | undefined>>
  /** The options in `sasl.jaas.config`. */
  readonly options: ReadonlyMap<string, string>
  readonly clock: Clock
}
