/** The stored report of the mirrors that a failover has stopped. */
import type { FailoverReportData } from '../../rest/schemas/mirrors.ts'
import { Findings } from '../actions/findings.tsx'
import { call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { useLoaded } from '../parts/loaded.ts'
import { Moment } from '../parts/moment.tsx'
import { Failure, Nothing } from '../parts/notice.tsx'
import { counted } from '../text/numbers.ts'

export function LinkFailover({ link }: { readonly link: string }) {
  const load = (signal: AbortSignal) => call<FailoverReportData>('GET', linkPath(link, 'failover-report'), { signal })
  const loaded = useLoaded(load, link, 15_000)
  const report = loaded.value.value
  if (!report) return loaded.error.value ? <Failure error={loaded.error.value} /> : <Nothing>Loading…</Nothing>
  if (report.time_ms === null) return <Nothing>No mirror topic of this link is failed over.</Nothing>
  return (
    <section class="stack tight" aria-label="Failover report">
      <Failure error={loaded.error.value} />
      <div class="card padded stack tight">
        <p>
          Failed over {counted(report.data.length, 'topic')} by <Moment ms={report.time_ms} />.
        </p>
        <dl class="facts">
          <dt>Lost</dt>
          <dd>{report.summary.lost}</dd>
          <dt>Repeated</dt>
          <dd>{report.summary.repeated}</dd>
          {report.summary.findings.map(text => (
            <>
              <dt>Check</dt>
              <dd>{text}</dd>
            </>
          ))}
        </dl>
      </div>
      <details>
        <summary>Details</summary>
        <div class="stack tight">
          <Findings rows={report.data} timeMs={report.time_ms} />
        </div>
      </details>
    </section>
  )
}
