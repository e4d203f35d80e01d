/** The warnings and group offset ages of an action. Both its dry run and its result show them. */
import { useMemo } from 'preact/hooks'
import { setOutcomes, withoutSetWarnings } from '../../rest/text/consistency-text.ts'
import { healthWords } from '../../rest/text/health-text.ts'
import { Notice } from '../parts/notice.tsx'
import { Status } from '../parts/status.tsx'
import { counted, durationText, numberText } from '../text/numbers.ts'
import type { AlterRow } from './action-text.ts'
import { SplitTransactions } from './split-transactions.tsx'

const WARNINGS_SHOWN = 3
const GROUPS_SHOWN = 100

interface FindingsProps {
  readonly rows: readonly AlterRow[]
  /** Of a failover in the past. */
  readonly timeMs?: number
}

export function Findings({ rows: all, timeMs }: FindingsProps) {
  // The age of a cut must not grow while the result stays open.
  const sets = useMemo(() => setOutcomes(all, timeMs ?? Date.now()), [all, timeMs])
  const rows = all.map(withoutSetWarnings)
  const notices = [...healthWarnings(rows), ...new Set(rows.flatMap(row => row.warnings))].map(warning => (
    <Notice key={warning} tone="warn">
      {warning}
    </Notice>
  ))
  return (
    <>
      {sets.map(({ set, isConsistent, full, writeBack }) => (
        <Notice key={set} tone={isConsistent ? 'good' : 'bad'}>
          {full}
          {writeBack ? (
            <>
              {' '}
              {writeBack.text} <code>{writeBack.command}</code>
            </>
          ) : null}
        </Notice>
      ))}
      {notices.slice(0, WARNINGS_SHOWN)}
      {notices.length > WARNINGS_SHOWN ? (
        <details>
          <summary>{counted(notices.length - WARNINGS_SHOWN, 'more warning')}</summary>
          <div class="stack tight">{notices.slice(WARNINGS_SHOWN)}</div>
        </details>
      ) : null}
      <GroupAges rows={rows} />
      <SplitTransactions rows={rows} />
    </>
  )
}

/** One sentence per cause, about the first mirror that has it. */
function healthWarnings(rows: readonly AlterRow[]): string[] {
  const found = rows.flatMap(row =>
    (row.health_reasons ?? []).map(reason => ({ ...reason, topic: row.mirror_topic_name })),
  )
  return found
    .filter((reason, index) => found.findIndex(({ code }) => code === reason.code) === index)
    .map(({ topic, code, health, message }) => {
      const others = found.filter(each => each.code === code).length - 1
      const subject = others > 0 ? `"${topic}" and ${counted(others, 'other mirror')} are` : `"${topic}" is`
      return `${subject} ${healthWords(health)}: ${message}`
    })
}

function GroupAges({ rows }: { readonly rows: readonly AlterRow[] }) {
  const groups = rows
    .flatMap(row => row.group_offsets.map(group => ({ ...group, topic: row.mirror_topic_name })))
    .sort((a, b) => Number(a.state === 'SYNCED') - Number(b.state === 'SYNCED'))
  if (groups.length === 0) return null
  const synced = groups.filter(({ state }) => state === 'SYNCED').length
  return (
    <details open={rows.length === 1 || synced < groups.length}>
      <summary>
        Group offsets ({synced}/{groups.length} synced)
      </summary>
      <div class="scrolled">
        <table>
          <thead>
            <tr>
              <th>Group</th>
              <th>Topic</th>
              <th class="figure">Offset age</th>
              <th class="figure">Repeats</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {groups
              .slice(0, GROUPS_SHOWN)
              .map(
                ({
                  group_id: group,
                  topic,
                  age_ms: ageMs,
                  repeated_records: repeats,
                  estimated_repeats: more,
                  state,
                  reason,
                }) => (
                  <tr key={`${topic} ${group}`}>
                    <td class="mono">{group}</td>
                    <td class="mono">{topic}</td>
                    <td class="figure">{durationText(ageMs)}</td>
                    <td class="figure">
                      {numberText(repeats)}
                      {more ? ` + about ${numberText(more)}` : ''}
                    </td>
                    <td>
                      <Status value={state} /> <span class="muted">{reason}</span>
                    </td>
                  </tr>
                ),
              )}
          </tbody>
        </table>
      </div>
      {groups.length > GROUPS_SHOWN ? <p class="muted">and {groups.length - GROUPS_SHOWN} more</p> : null}
    </details>
  )
}
