/** Everything at a glance: what is wrong, which clusters are linked, how far behind each link is. The first view. */
import { useSignal } from '@preact/signals'
import type { LinkData } from '../../rest/schemas/links.ts'
import { isCatchingUp } from '../../rest/text/health-text.ts'
import { recoveryNotes } from '../../rest/text/recovery-text.ts'
import { CreateLink } from '../actions/create-link.tsx'
import { connectionProblem, links, nodes } from '../live/cluster-state.ts'
import { linkHref, linkStatus, type Problem, problemsOf, TROUBLED } from '../live/problems.ts'
import { remoteOf } from '../live/remote-clusters.ts'
import { Button } from '../parts/button.tsx'
import { CatchUpBar } from '../parts/catch-up.tsx'
import { Moment } from '../parts/moment.tsx'
import { Nothing, Notice } from '../parts/notice.tsx'
import { Sparkline } from '../parts/sparkline.tsx'
import { Status, toneOf } from '../parts/status.tsx'
import { currentLag, sampledLag, throughputText, timeLagText } from '../text/lag.ts'
import { counted, durationText, numberText, rateText, shortNumber, statusWords } from '../text/numbers.ts'
import { LinkMap } from './link-map.tsx'

export function Overview() {
  const found = links.value
  const isCreating = useSignal(false)
  return (
    <div class="stack">
      <div class="heading">
        <h1>Overview</h1>
        <Button tone="primary" onClick={() => (isCreating.value = true)}>
          New link
        </Button>
      </div>
      {isCreating.value ? <CreateLink close={() => (isCreating.value = false)} /> : null}
      {connectionProblem.value === undefined ? null : <Notice tone="bad">{connectionProblem.value}</Notice>}
      {found === undefined ? <Nothing>Loading…</Nothing> : <Known links={found} />}
    </div>
  )
}

function Known({ links: found }: { readonly links: readonly LinkData[] }) {
  const problems = problemsOf(found, nodes.value)
  return (
    <>
      <Attention problems={problems} links={found} />
      {found.length === 0 ? (
        <div class="card empty">
          <h2>No links yet</h2>
          <p>A cluster link mirrors topics from a source cluster to this cluster and preserves their offsets.</p>
        </div>
      ) : (
        <>
          <LinkMap links={found} />
          <ul class="link-cards">
            {found.map(link => (
              <LinkCard key={link.link_name} link={link} />
            ))}
          </ul>
        </>
      )}
    </>
  )
}

/** How many are told before somebody asks for all. */
const PROBLEMS_SHOWN = 6

function Attention({
  problems,
  links: found,
}: {
  readonly problems: readonly Problem[]
  readonly links: readonly LinkData[]
}) {
  const all = useSignal(false)
  const isCopying = found.some(link => isCatchingUp(link.health_reasons, link.catch_up))
  if (problems.length === 0)
    return found.length > 0 ? (
      <p class="all-well">
        {isCopying ? <Status value="CATCHING_UP" text="Catching up" /> : <Status value="ACTIVE" text="Healthy" />}
        <span class="muted">No link, mirror, task or node reports an error.</span>
      </p>
    ) : null
  const shown = all.value ? problems : problems.slice(0, PROBLEMS_SHOWN)
  return (
    <section class="card attention" aria-label="Problems">
      <h2>
        {counted(problems.length, 'problem')} {problems.length === 1 ? 'needs' : 'need'} attention
      </h2>
      <ul>
        {shown.map(problem => (
          <li key={problem.title} class={`problem ${problem.tone}`}>
            <a href={problem.href}>{problem.title}</a>
            {problem.sinceMs === null ? null : (
              <span class="muted">
                since <Moment ms={problem.sinceMs} />
              </span>
            )}
            {problem.detail === null ? null : <p>{problem.detail}</p>}
            {problem.mirrors?.map(({ name, reason, href }) => (
              <p key={name}>
                <a class="mono" href={href}>
                  {name}
                </a>{' '}
                {reason}
              </p>
            ))}
            {problem.moreMirrors ? <p>and {counted(problem.moreMirrors, 'more mirror')}</p> : null}
          </li>
        ))}
      </ul>
      {shown.length < problems.length ? (
        <button type="button" class="button quiet" onClick={() => (all.value = true)}>
          Show all {problems.length}
        </button>
      ) : null}
    </section>
  )
}

export const remoteLabel = ({ link_mode: mode }: LinkData): string =>
  mode === 'DESTINATION' ? 'Source cluster' : 'Remote cluster'

function LinkCard({ link }: { readonly link: LinkData }) {
  return (
    <li class="card link-card">
      <div class="link-card-head">
        <a class="link-name" href={linkHref(link.link_name)}>
          {link.link_name}
        </a>
        <Status {...linkStatus(link)} />
      </div>
      <p class="muted">
        {remoteOf(link) === null ? (
          'Not connected yet'
        ) : (
          <>
            {remoteLabel(link)} <code>{remoteOf(link)}</code>
          </>
        )}
      </p>
      <dl class="figures">
        <CopyMetrics link={link} />
      </dl>
      {link.catch_up ? <CatchUpBar catchUp={link.catch_up} /> : null}
      <MirrorCounts link={link} />
    </li>
  )
}

/** How far a link is behind and how fast it copies, now and lately: entries of a list of figures. */
export function CopyMetrics({ link }: { readonly link: LinkData }) {
  const samples = link.lag_history ?? []
  const isMirroring = link.mirror_status_counts.some(({ mirror_status: status }) => status !== 'STOPPED')
  const lags = link.active_lag ?? link
  const lag = currentLag(link.max_lag, lags.max_lag_ms)
  const hasTimeLag = link.max_lag !== null && !link.catch_up
  return (
    <>
      <div>
        <dt>Max partition lag</dt>
        {lag === null ? (
          <dd class="not-known">{isMirroring ? 'unknown' : 'no running mirrors'}</dd>
        ) : (
          <dd class="live-figure">
            <strong>{numberText(lag)}</strong> {lag === 1 ? 'record' : 'records'}
          </dd>
        )}
        <Sparkline
          samples={samples}
          pick={sample => sampledLag(sample, samples, lags.max_lag_ms)}
          format={shortNumber}
        />
        {hasTimeLag ? (
          <dd class="note">
            {link.active_lag ? 'Active mirrors: ' : ''}
            {timeLagText(lags.max_lag, lags.max_lag_ms)}
          </dd>
        ) : null}
      </div>
      <div>
        <dt>Throughput</dt>
        <dd class="live-figure">
          <strong>{throughputText(isMirroring ? samples : [])}</strong>
        </dd>
        <Sparkline samples={samples} pick={sample => sample.bytes_per_second} format={rateText} tone="good" />
      </div>
      {link.recovery_point ? (
        <div>
          <dt>Recovery point age</dt>
          {link.recovery_point.age_ms === null ? (
            <dd class="not-known">unknown</dd>
          ) : (
            <dd class="live-figure">
              <strong>{durationText(link.recovery_point.age_ms)}</strong>
            </dd>
          )}
          <Sparkline samples={samples} pick={sample => sample.recovery_point_age_ms ?? null} format={durationText} />
          <dd class="note">{recoveryNotes(link.recovery_point).join('; ')}</dd>
        </div>
      ) : null}
    </>
  )
}

/** How many mirrors are how, as a bar and in words. */
export function MirrorCounts({ link }: { readonly link: LinkData }) {
  const active = link.mirror_status_counts.find(({ mirror_status: status }) => status === 'ACTIVE')?.count ?? 0
  // Only an active mirror can be healthy.
  const healthy = link.mirror_health_counts.find(({ health }) => health === 'HEALTHY')?.count ?? 0
  const degraded = active - healthy
  const counts = [
    ...link.mirror_status_counts.map(({ mirror_status: status, count }) => ({
      status,
      count: status === 'ACTIVE' ? count - degraded : count,
    })),
    { status: TROUBLED, count: degraded },
  ].filter(({ count }) => count > 0)
  const total = counts.reduce((sum, { count }) => sum + count, 0)
  const isCopying = isCatchingUp(link.health_reasons, link.catch_up)
  const shownAs = (status: string): string => (status === TROUBLED && isCopying ? 'CATCHING_UP' : status)
  if (total === 0) return link.link_mode === 'SOURCE' ? null : <p class="muted">No mirrors yet.</p>
  return (
    <div class="counts">
      <svg class="count-bar" viewBox="0 0 100 6" preserveAspectRatio="none" aria-hidden="true">
        {segments(counts, total).map(({ status, x, width }) => (
          <rect key={status} x={x} width={width} height="6" class={toneOf(shownAs(status))} />
        ))}
      </svg>
      <ul>
        {counts.map(({ status, count }) => (
          <li key={status}>
            <a href={`${linkHref(link.link_name)}?status=${status}`} class={`count ${toneOf(shownAs(status))}`}>
              <strong>{numberText(count)}</strong>{' '}
              {shownAs(status) === TROUBLED ? 'not healthy' : statusWords(shownAs(status))}
            </a>
          </li>
        ))}
      </ul>
    </div>
  )
}

function segments(counts: readonly { status: string; count: number }[], total: number) {
  let x = 0
  return counts.map(({ status, count }) => {
    const width = (count / total) * 100
    const segment = { status, x, width }
    x += width
    return segment
  })
}
