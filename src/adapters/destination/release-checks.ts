/** Validates the configs that would replace those of a write fence, and remembers the results. */

import type { Clock } from '../../core/async/clock.ts'
import { within } from '../../core/async/time-limit.ts'
import { durationText } from '../../core/duration-text.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { RefusedConfig, ReleaseCheck, ReleaseChecks } from '../../link/ports/index.ts'
import type { ConfigChanges } from './accepted-configs.ts'
import { type ConfigTarget, validateConfigs } from './config-changes.ts'

export interface PlannedRelease {
  readonly target: ConfigTarget
  readonly changes: ConfigChanges
}

export interface ReleaseValidatorOptions {
  plan(topicId: Uuid, intended: ReadonlyMap<string, string>): PlannedRelease
  /** True if clients cannot write to a topic that keeps this value. */
  blocksWrites(config: RefusedConfig): boolean
  readonly clock: Clock
}

interface Validation {
  /** The topic's overrides and the changes. */
  readonly input: string
  readonly result: Promise<ReleaseCheck>
  expiresMs: number
  endedMs: number
}

/** A policy can change without a trace in the metadata. An operator who has fixed a refusal waits for its end. */
const VALID_MS = { accepted: 300_000, refused: 30_000 }
const WAIT_MS = 5000

export class ReleaseValidator implements ReleaseChecks {
  readonly #options: ReleaseValidatorOptions
  readonly #validations = new Map<Uuid, Validation>()
  readonly #refused = new Map<Uuid, readonly RefusedConfig[]>()

  constructor(options: ReleaseValidatorOptions) {
    this.#options = options
  }

  async check(topicId: Uuid, intended: ReadonlyMap<string, string>, maxAgeMs = Infinity): Promise<ReleaseCheck> {
    const { clock, plan } = this.#options
    const { target, changes } = plan(topicId, intended)
    const input = JSON.stringify([[...target.overrides].sort(), [...changes]])
    const known = this.#validations.get(topicId)
    const isCurrent =
      known?.input === input && clock.monotonicMs() < Math.min(known.expiresMs, known.endedMs + maxAgeMs)
    const { result } = isCurrent ? known : this.#validate(topicId, input, { target, changes })
    const silence = (): string => `the destination's controller has not validated them within ${durationText(WAIT_MS)}`
    return await within(result, clock, WAIT_MS, silence)
  }

  refused(topicId: Uuid): readonly RefusedConfig[] {
    return this.#refused.get(topicId) ?? []
  }

  /** Records the result of the topic's release, or of its deletion. */
  end(topicId: Uuid, refused: readonly RefusedConfig[] = []): void {
    this.#validations.delete(topicId)
    this.#remember(topicId, refused)
  }

  #validate(topicId: Uuid, input: string, { target, changes }: PlannedRelease): Validation {
    const { clock, blocksWrites } = this.#options
    const isNewest = (): boolean => this.#validations.get(topicId) === validation
    const result = validateConfigs(target, changes).then(refused => {
      validation.endedMs = clock.monotonicMs()
      validation.expiresMs = validation.endedMs + VALID_MS[refused.length > 0 ? 'refused' : 'accepted']
      if (isNewest()) this.#remember(topicId, refused)
      return { refused, blocker: refused.find(blocksWrites) }
    })
    result.catch(() => isNewest() && this.#validations.delete(topicId))
    const validation: Validation = { input, result, expiresMs: Infinity, endedMs: Infinity }
    this.#validations.set(topicId, validation)
    return validation
  }

  #remember(topicId: Uuid, refused: readonly RefusedConfig[]): void {
    if (refused.length > 0) this.#refused.set(topicId, refused)
    else this.#refused.delete(topicId)
  }
}
