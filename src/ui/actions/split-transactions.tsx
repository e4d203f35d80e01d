/** The transactional producers whose transactions a failover may split. */
import { listed } from '../../core/listed.ts'
import { counted, numberText } from '../text/numbers.ts'
import type { AlterRow } from './action-text.ts'

const ROWS_SHOWN = 100

type Row = Pick<AlterRow, 'mirror_topic_name' | 'split_transactions'>

export function SplitTransactions({ rows }: { readonly rows: readonly Row[] }) {
  const writes = rows
    .flatMap(row => (row.split_transactions?.producers ?? []).map(each => ({ ...each, topic: row.mirror_topic_name })))
    .sort((a, b) => a.producer_id - b.producer_id)
  const unknown = rows.flatMap(row => (row.split_transactions?.is_complete === false ? row.mirror_topic_name : []))
  const producers = new Set(writes.map(({ producer_id: id }) => id)).size
  return (
    <>
      {writes.length === 0 ? null : (
        <details>
          <summary>Transactions that may be split ({counted(producers, 'producer')})</summary>
          <div class="scrolled">
            <table>
              <thead>
                <tr>
                  <th>Producer</th>
                  <th>Partition</th>
                  <th class="figure">First offset</th>
                  <th class="figure">Last offset</th>
                  <th class="figure">Aborted from</th>
                </tr>
              </thead>
              <tbody>
                {writes
                  .slice(0, ROWS_SHOWN)
                  .map(({ producer_id: id, transactional_id: name, topic, partition, ...offsets }) => (
                    <tr key={`${id} ${topic} ${partition}`}>
                      <td class="mono">{name ? `${name} (${id})` : id}</td>
                      <td class="mono">{`${topic}-${partition}`}</td>
                      <td class="figure">{numberText(offsets.first_offset)}</td>
                      <td class="figure">{numberText(offsets.last_offset)}</td>
                      <td class="figure">
                        {offsets.aborted_offset === null ? '' : numberText(offsets.aborted_offset)}
                      </td>
                    </tr>
                  ))}
              </tbody>
            </table>
          </div>
          {writes.length > ROWS_SHOWN ? <p class="muted">and {writes.length - ROWS_SHOWN} more</p> : null}
        </details>
      )}
      {unknown.length === 0 ? null : (
        <p class="muted">Not all recent transactional producers of these topics are known: {listed(unknown)}.</p>
      )}
    </>
  )
}
