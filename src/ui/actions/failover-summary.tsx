/** What a failover has lost and repeated, and one finding for each cause. */
import { failoverSummary } from '../../rest/schemas/failover-text.ts'
import { byteText } from '../text/numbers.ts'
import type { AlterRow } from './action-text.ts'

export function FailoverSummary({ rows }: { readonly rows: readonly AlterRow[] }) {
  const { lost, repeated, risks } = failoverSummary(rows, byteText)
  return (
    <dl class="facts">
      <dt>Lost</dt>
      <dd>{lost}</dd>
      <dt>Repeated</dt>
      <dd>{repeated}</dd>
      {risks.length === 0 ? null : (
        <>
          <dt>Check</dt>
          <dd class="stack tight">
            {risks.map(({ full }) => (
              <p key={full}>{full}</p>
            ))}
          </dd>
        </>
      )}
    </dl>
  )
}
