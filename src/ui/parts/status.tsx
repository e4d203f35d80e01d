/** A state as a coloured word, never by its colour alone; used for links, mirrors, partitions, tasks and nodes. */

import type { HealthReason } from '../../rest/schemas/health.ts'
import type { MirrorData } from '../../rest/schemas/mirrors.ts'
import { isCatchingUp } from '../../rest/text/health-text.ts'
import { healthText, toneOfHealth } from '../text/health.ts'
import { statusWords } from '../text/numbers.ts'

export type Tone = 'good' | 'warn' | 'bad' | 'calm' | 'busy'

/** Only how a state is painted; what it means and allows is the node's. */
const TONES: Readonly<Record<string, Tone>> = {
  ACTIVE: 'good',
  HEALTHY: 'good',
  SYNCED: 'good',
  SYNCED_BY_PEER: 'good',
  PASSED: 'good',
  YES: 'good',
  EQUAL: 'good',
  COMPLETED: 'good',
  CONSISTENT: 'good',
  INACTIVE: 'calm',
  PAUSED: 'calm',
  LINK_PAUSED: 'calm',
  STOPPED: 'calm',
  RELEASED: 'calm',
  NOT_CONFIGURED: 'calm',
  SKIPPED: 'calm',
  UNKNOWN: 'calm',
  CANCELLED: 'calm',
  INFO: 'busy',
  CATCHING_UP: 'busy',
  WAITING: 'busy',
  RUNNING: 'busy',
  STARTING: 'busy',
  PREPARING: 'busy',
  BLOCKING: 'busy',
  DRAINING: 'busy',
  PROMOTING: 'busy',
  ROLLING_BACK: 'warn',
  ROLLED_BACK: 'warn',
  WARNING: 'warn',
  TROUBLED: 'warn',
  DEGRADED: 'warn',
  IN_USE: 'warn',
  STALLED: 'warn',
  STALE: 'warn',
  CLAMPED: 'warn',
  CONFLICT: 'warn',
  INCOMPLETE: 'warn',
  LEAVING: 'warn',
}

export function toneOf(status: string): Tone {
  return TONES[status] ?? (status.startsWith('PENDING') ? 'busy' : 'bad')
}

interface StatusProps {
  readonly value: string
  readonly text?: string
  /** The health that its worst reason implies, if it has one. It replaces the colour of the state. */
  readonly health?: string | undefined
}

export function Status({ value, text, health }: StatusProps) {
  const tone = toneOf(value)
  const words = text ?? statusWords(value)
  if (health === undefined || tone === 'bad' || tone === 'busy') return <span class={`status ${tone}`}>{words}</span>
  return (
    <span class={`status ${toneOfHealth(health)}`}>
      {words}, {healthText(health)}
    </span>
  )
}

interface MirrorStatusProps {
  readonly status: string
  readonly reasons: readonly HealthReason[]
  readonly catchUp: MirrorData['catch_up']
}

export function MirrorStatus({ status, reasons, catchUp }: MirrorStatusProps) {
  return isCatchingUp(reasons, catchUp) ? (
    <Status value="CATCHING_UP" text={`${statusWords(status)}, catching up`} />
  ) : (
    <Status value={status} health={reasons[0]?.health} />
  )
}
