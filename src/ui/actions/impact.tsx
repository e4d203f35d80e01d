/** What a dry run says, in numbers: the sum first, then topic by topic. Dialogs of actions show it. */
import { isNarrow } from '../parts/narrow.ts'
import { currentLag } from '../text/lag.ts'
import { byteText, counted, durationText, numberText } from '../text/numbers.ts'
import { type AlterRow, type Impact, impactOf, isRefused } from './action-text.ts'
import { Findings } from './findings.tsx'

/** Topics that are listed one by one. */
const ROWS_SHOWN = 100

interface Metric {
  readonly text: string
  readonly value: string
  readonly tone: 'bad' | 'warn' | 'good' | 'calm'
}

export function ImpactOfRows({ action, rows }: { readonly action: string; readonly rows: readonly AlterRow[] }) {
  const impact = impactOf(rows)
  return (
    <div class="stack tight">
      <ul class="toll">
        {metricsOf(action, impact).map(({ text, value, tone }) => (
          <li key={text} class={tone}>
            <strong>{value}</strong>
            <span>{text}</span>
          </li>
        ))}
      </ul>
      <Findings rows={rows} />
      <Groups title="Groups not in sync yet" names={impact.groupsBehind} />
      <Groups title="Groups active on this cluster, whose offsets are not overwritten" names={impact.groupsInUse} />
      <details open={rows.length === 1 || impact.refused.length > 0}>
        <summary>Details by topic</summary>
        <div class="scrolled">
          <table>
            <thead>
              <tr>
                <th>Topic</th>
                <th class="figure">Lag</th>
                {isNarrow.value ? null : <th class="figure">Sum of end offsets</th>}
                <th>Result</th>
              </tr>
            </thead>
            <tbody>
              {rows.slice(0, ROWS_SHOWN).map(row => (
                <TopicRow key={row.mirror_topic_name} row={row} />
              ))}
            </tbody>
          </table>
        </div>
        {rows.length > ROWS_SHOWN ? <p class="muted">and {counted(rows.length - ROWS_SHOWN, 'more topic')}</p> : null}
      </details>
    </div>
  )
}

function TopicRow({ row }: { readonly row: AlterRow }) {
  const lags = row.mirror_lags.map(({ lag }) => lag)
  const total = lags.includes(null) ? null : lags.reduce<number>((sum, lag) => sum + (lag ?? 0), 0)
  const behind = currentLag(total, impactOf([row]).behindMs)
  const ends = row.partitions.map(({ end_offset: end }) => end)
  const end =
    ends.length === 0 || ends.includes(null) ? null : ends.reduce<number>((total, one) => total + (one ?? 0), 0)
  const waits = row.partitions.flatMap(({ waiting_for: what }) => (what === null ? [] : [what]))
  return (
    <tr>
      <td class="mono topic-cell">{row.mirror_topic_name}</td>
      <td class="figure">{isRefused(row) ? '–' : numberText(behind)}</td>
      {isNarrow.value ? null : <td class="figure">{isRefused(row) ? '–' : numberText(end)}</td>}
      <td>{isRefused(row) ? <span class="bad-text">{row.error_message}</span> : (waits[0] ?? 'ready')}</td>
    </tr>
  )
}

function Groups({ title, names }: { readonly title: string; readonly names: readonly string[] }) {
  if (names.length === 0) return null
  return (
    <p class="muted">
      {title}: <code>{names.slice(0, 20).join(', ')}</code>
      {names.length > 20 ? ` and ${names.length - 20} more` : ''}
    </p>
  )
}

function metricsOf(action: string, impact: Impact): Metric[] {
  const lag = currentLag(impact.missing, impact.behindMs)
  const missing = lag === null ? 'unknown' : `${numberText(lag)}${impact.unknown > 0 ? '+' : ''}`
  const metrics: Metric[] = [
    { text: impact.topics === 1 ? 'topic' : 'topics', value: numberText(impact.topics), tone: 'calm' },
  ]
  const add = (value: number, metric: Metric) => {
    if (value > 0) metrics.push(metric)
  }
  add(impact.refused.length, { text: 'rejected', value: numberText(impact.refused.length), tone: 'bad' })
  if (action === 'failover')
    metrics.push({
      text: 'records not mirrored (last known lag)',
      value: missing,
      tone: impact.missing + impact.unknown > 0 ? 'bad' : impact.behindMs > 0 ? 'warn' : 'good',
    })
  if (action === 'failover')
    add(impact.behindMs, {
      text: 'since last in sync with the source',
      value: durationText(impact.behindMs),
      tone: 'warn',
    })
  if (action !== 'failover' && action !== 'truncate-and-restore')
    metrics.push({ text: 'records of lag', value: missing, tone: 'calm' })
  add(impact.unknown, { text: 'partitions with unknown lag', value: numberText(impact.unknown), tone: 'warn' })
  add(impact.transactions, {
    text: 'open transactions that will be aborted',
    value: numberText(impact.transactions),
    tone: 'warn',
  })
  add(impact.repeated, { text: 'records that groups will repeat', value: numberText(impact.repeated), tone: 'warn' })
  add(impact.estimated, {
    text: 'records repeated if the groups kept running after the last offset sync',
    value: `~${numberText(impact.estimated)}`,
    tone: 'warn',
  })
  if (action === 'promote')
    metrics.push({
      text: 'groups not in sync yet',
      value: numberText(impact.groupsBehind.length),
      tone: impact.groupsBehind.length > 0 ? 'warn' : 'good',
    })
  add(impact.recentlyWritten, {
    text: 'with recent writes at the source',
    value: counted(impact.recentlyWritten, 'topic'),
    tone: 'bad',
  })
  add(impact.retentionBytes, {
    text: 'of old data that retention will delete soon',
    value: byteText(impact.retentionBytes),
    tone: 'warn',
  })
  add(impact.deletedAtSource, {
    text: 'offsets already deleted at the source',
    value: numberText(impact.deletedAtSource),
    tone: 'warn',
  })
  add(impact.truncated, { text: 'records that will be truncated', value: numberText(impact.truncated), tone: 'bad' })
  add(impact.overlappingIds, {
    text: 'producer IDs that both clusters may have assigned',
    value: numberText(impact.overlappingIds),
    tone: 'warn',
  })
  return metrics
}
