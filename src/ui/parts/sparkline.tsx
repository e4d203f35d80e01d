/** A small chart of a link's recent samples. Its axes show the largest value and the time span. */
import type { LagSample } from '../../rest/schemas/lag.ts'
import { durationText } from '../text/numbers.ts'

interface SparklineProps {
  /** Oldest first. */
  readonly samples: readonly LagSample[]
  /** Null if the value was unknown. */
  readonly pick: (sample: LagSample) => number | null
  readonly format: (value: number) => string
  readonly tone?: 'accent' | 'good'
}

const WIDTH = 120
const HEIGHT = 40

/** An entry of a description list. */
export function Sparkline({ samples, pick, format, tone = 'accent' }: SparklineProps) {
  const startMs = samples[0]?.time_ms ?? 0
  const spanMs = (samples.at(-1)?.time_ms ?? 0) - startMs
  const max = Math.max(0, ...samples.map(sample => pick(sample) ?? 0))
  let line = ''
  let isOpen = false
  for (const sample of samples) {
    const value = pick(sample)
    const x = ((sample.time_ms - startMs) / spanMs) * WIDTH
    const y = HEIGHT - ((value ?? 0) / (max || 1)) * HEIGHT
    if (value !== null) line += `${isOpen ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`
    isOpen = value !== null
  }
  if (line === '' || spanMs <= 0) return null
  const span = durationText(spanMs)
  return (
    <dd>
      <div class={`sparkline ${tone}`} role="img" aria-label={`At most ${format(max)} in the last ${span}`}>
        <span class="value-axis">
          <span>{max > 0 ? format(max) : ''}</span>
          <span>0</span>
        </span>
        <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
          <path d={line} />
        </svg>
        <span class="time-axis">
          <span>−{span}</span>
          <span>now</span>
        </span>
      </div>
    </dd>
  )
}
