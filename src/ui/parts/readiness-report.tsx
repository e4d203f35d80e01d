/** The readiness report of a cutover. The link's tab and the dialog that starts a cutover show it. */
import { useSignal } from '@preact/signals'
import type { ReadinessData } from '../../rest/schemas/cutover.ts'
import { counted } from '../text/numbers.ts'
import { Button } from './button.tsx'
import { Moment } from './moment.tsx'
import { Notice } from './notice.tsx'
import { Status } from './status.tsx'

const FINDINGS_SHOWN = 5

const TITLES: Readonly<Record<string, string>> = {
  mirrors: 'Mirror states',
  topics: 'Source topics',
  lag: 'Lag',
  producers: 'Live producers',
  forwarding: 'Produce forwarding',
  groups: 'Consumer groups',
  transactions: 'Transactions',
  configs: 'Topic configs',
  acls: 'ACLs',
  users: 'Users',
  'write-block': 'Write block',
  cutover: 'Cutover',
}

interface ReadinessReportProps {
  readonly report: ReadinessData
  /** Leaves out the checks that passed. */
  readonly isBrief?: boolean
}

export function ReadinessReport({ report, isBrief = false }: ReadinessReportProps) {
  const checks = report.checks.filter(({ status }) => !isBrief || status !== 'PASSED')
  const hasWarnings = report.checks.some(({ status }) => status === 'WARNING')
  return (
    <>
      <Notice tone={report.ready ? (hasWarnings ? 'warn' : 'good') : 'bad'}>
        <strong>
          {report.ready ? `Ready for cutover${hasWarnings ? ', with warnings' : ''}.` : 'Not ready for cutover.'}
        </strong>{' '}
        Checked {counted(report.mirror_topic_names.length, 'topic')} at <Moment ms={report.checked_time_ms} />.
      </Notice>
      {checks.length > 0 ? (
        <ul class="card padded checks">
          {checks.map(check => (
            <Check key={check.name} check={check} />
          ))}
        </ul>
      ) : null}
    </>
  )
}

function Check({ check: { name, status, findings } }: { readonly check: ReadinessData['checks'][number] }) {
  const showsAll = useSignal(false)
  const shown = showsAll.value ? findings : findings.slice(0, FINDINGS_SHOWN)
  return (
    <li>
      <Status value={status} />
      <div>
        <strong>{TITLES[name] ?? name}</strong>
        {shown.map(finding => (
          <p key={`${finding.subject} ${finding.message}`} class={finding.status === 'FAILED' ? 'bad-text' : ''}>
            <code>{finding.subject}</code>: {finding.message}
            {finding.commands?.map(command => (
              <span key={command}>
                <br />
                <code>{command}</code>
              </span>
            ))}
          </p>
        ))}
        {shown.length < findings.length ? (
          <Button tone="quiet" onClick={() => (showsAll.value = true)}>
            Show all {counted(findings.length, 'finding')}
          </Button>
        ) : null}
      </div>
    </li>
  )
}
