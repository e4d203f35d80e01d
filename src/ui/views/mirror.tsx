/**
 * One mirror: how far behind each partition is, how that went lately, what has happened to it, why it is (not)
 * mirrored, and whether it is equal to its source.
 */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { MirrorData } from '../../rest/schemas/mirrors.ts'
import { isProgress, reasonText } from '../../rest/text/health-text.ts'
import { trafficText } from '../../rest/text/traffic-text.ts'
import { textOf } from '../actions/action-text.ts'
import { MirrorActions } from '../actions/mirror-actions.tsx'
import { SplitTransactions } from '../actions/split-transactions.tsx'
import { ApiError, call } from '../api/api-client.ts'
import { mirrorPath } from '../api/paths.ts'
import { watchEvents } from '../live/cluster-state.ts'
import { rowOf } from '../live/mirror-rows.ts'
import { type BytesSample, withSample } from '../live/partition-rates.ts'
import { linkHref } from '../live/problems.ts'
import { CatchUpBar } from '../parts/catch-up.tsx'
import { Chart } from '../parts/chart.tsx'
import { useLoaded } from '../parts/loaded.ts'
import { Moment } from '../parts/moment.tsx'
import { Failure, Nothing, Notice } from '../parts/notice.tsx'
import { MirrorStatus, toneOf } from '../parts/status.tsx'
import { toneOfHealth } from '../text/health.ts'
import { currentLag, sampledLag, throughputText, timeLagText } from '../text/lag.ts'
import { byteText, counted, durationText, shortNumber, statusWords } from '../text/numbers.ts'
import { CutoverNotice } from './cutover-notice.tsx'
import { MirrorExplanation } from './mirror-explanation.tsx'
import { MirrorHistory } from './mirror-history.tsx'
import { MirrorPartitions } from './mirror-partitions.tsx'
import { MirrorStranded } from './mirror-stranded.tsx'
import { MirrorVerification } from './mirror-verification.tsx'

const PERIOD_MS = 2000

interface Seen {
  readonly mirror: MirrorData
  readonly samples: readonly BytesSample[]
}

export function MirrorView({ link, topic }: { readonly link: string; readonly topic: string }) {
  const seen = useSignal<Seen | undefined>(undefined)
  const key = `${link}/${topic}`
  useEffect(() => {
    seen.value = undefined
  }, [key])
  const loaded = useLoaded(
    async signal => {
      const query = { include_state_transition_errors: 'true', include_lag_history: 'true' }
      const mirror = await call<MirrorData>('GET', mirrorPath(link, topic), { query, signal })
      if (!signal.aborted) seen.value = seenWith(seen.peek(), mirror)
      return mirror
    },
    key,
    PERIOD_MS,
  )
  useEffect(
    () =>
      watchEvents(event => {
        if (event.type === 'state' && event.link_name === link && event.mirror_topic_name === topic)
          void loaded.reload()
      }),
    [key],
  )
  const now = seen.value
  if (!now || now.mirror.mirror_topic_name !== topic)
    return loaded.error.value ? <Failure error={loaded.error.value} /> : <Nothing>Loading…</Nothing>
  const { mirror } = now
  const isGone = loaded.error.value instanceof ApiError && loaded.error.value.status === 404
  return (
    <div class="stack">
      <div class="heading">
        <div>
          <p class="crumbs">
            <a href="#/">Overview</a> / <a href={linkHref(link)}>{link}</a> / Mirror
          </p>
          <div class="title-line">
            <h1 class="mono">{topic}</h1>
            {isGone ? null : <Since mirror={mirror} />}
          </div>
        </div>
        {/* The dialog of what has ended the mirror stays until it is closed. */}
        <MirrorActions link={link} mirrors={isGone ? [] : [rowOf(mirror)]} refused={mirror.refused_actions} />
      </div>
      {isGone ? (
        <Notice tone="warn">
          Link "{link}" has no mirror "{topic}".
        </Notice>
      ) : (
        <>
          <Failure error={loaded.error.value} />
          <Metrics seen={now} link={link} />
        </>
      )}
    </div>
  )
}

function Since({ mirror }: { readonly mirror: MirrorData }) {
  return (
    <>
      <MirrorStatus status={mirror.mirror_status} reasons={mirror.health_reasons} catchUp={mirror.catch_up} />
      <span class="muted">
        since <Moment ms={mirror.state_time_ms} />
      </span>
    </>
  )
}

function Metrics({ seen, link }: { readonly seen: Seen; readonly link: string }) {
  const { mirror, samples } = seen
  const topic = mirror.mirror_topic_name
  return (
    <>
      <CutoverNotice link={link} topic={topic} />
      <MirrorStranded mirror={mirror} />
      <Reasons mirror={mirror} />
      <SplitTransactions rows={[mirror]} />
      {mirror.produce_traffic ? <Notice tone="calm">{trafficText(mirror.produce_traffic)}</Notice> : null}
      {mirror.catch_up ? (
        <div class="card padded">
          <CatchUpBar catchUp={mirror.catch_up} />
        </div>
      ) : null}
      <Charts mirror={mirror} />
      <MirrorPartitions mirror={mirror} samples={samples} />
      <div class="halves">
        <MirrorHistory link={link} topic={topic} version={`${mirror.mirror_status} ${mirror.state_time_ms}`} />
        <div class="stack">
          <MirrorVerification link={link} topic={topic} />
          <MirrorExplanation link={link} topic={topic} />
        </div>
      </div>
    </>
  )
}

function seenWith(known: Seen | undefined, mirror: MirrorData): Seen {
  const bytes = new Map(mirror.mirror_lags.map(lag => [lag.partition, lag.mirrored_bytes]))
  return { mirror, samples: withSample(known?.samples ?? [], { timeMs: performance.now(), bytes }) }
}

/** Stranded records have a section of their own. */
function Reasons({ mirror }: { readonly mirror: MirrorData }) {
  const reasons = mirror.health_reasons.filter(({ code }) => code !== 'STRANDED_RECORDS')
  const { reason, mirror_topic_error: error } = mirror
  const isShown = reason === null || reasons.some(({ message }) => message.includes(reason) || reason.includes(message))
  return (
    <>
      {reasons.map(each => (
        <Notice key={each.code} tone={isProgress(each, mirror.catch_up) ? 'calm' : toneOfHealth(each.health)}>
          <strong>{each.code === 'MIRROR_FAILED' ? error : each.code}</strong> {reasonText(each)}
        </Notice>
      ))}
      {isShown ? null : <Notice tone={toneOf(mirror.mirror_status) === 'calm' ? 'calm' : 'warn'}>{reason}</Notice>}
      {mirror.write_fence_warning ? <Notice tone="warn">{mirror.write_fence_warning}</Notice> : null}
      <Reversal reversal={mirror.reversal} />
      <Refusals refused={mirror.refused_actions ?? []} />
      {mirror.held ? (
        <Notice tone="warn">The pending state transition is paused until you resume the mirror.</Notice>
      ) : null}
      {(mirror.mirror_state_transition_errors ?? []).map(
        ({ error_code: code, error_message: message, since_ms: since }) => (
          <Notice key={code} tone="warn">
            <strong>{code}</strong> since <Moment ms={since} />: {message}
          </Notice>
        ),
      )}
    </>
  )
}

function Refusals({ refused }: { readonly refused: NonNullable<MirrorData['refused_actions']> }) {
  const [first] = refused
  if (!first) return null
  return (
    <p class="muted">
      Not possible: {refused.map(({ action }) => `"${textOf(action).label}"`).join(' and ')}, because {first.reason}.
    </p>
  )
}

/** Both ends change their roles, or did so last. */
function Reversal({ reversal }: Pick<MirrorData, 'reversal'>) {
  if (reversal === null) return null
  const { peer_status: status, read_only_ms: readOnlyMs, aborted_transactions: aborted } = reversal
  return (
    <Notice tone={readOnlyMs === null ? 'warn' : 'calm'}>
      {readOnlyMs === null
        ? 'A reverse is in progress. The topic is read-only on both clusters.'
        : `The reverse has ended. Both topics were read-only for ${durationText(readOnlyMs)}, ` +
          `with ${counted(aborted, 'transaction')} aborted.`}{' '}
      Remote topic: {statusWords(status ?? 'unknown')}.
    </Notice>
  )
}

function Charts({ mirror }: { readonly mirror: MirrorData }) {
  if (mirror.mirror_status === 'STOPPED') return null
  const samples = mirror.lag_history ?? []
  const timesMs = samples.map(sample => sample.time_ms)
  const total = mirror.total_lag
  const lag = currentLag(total, mirror.lag_ms)
  return (
    <div class="halves">
      <Chart
        title="Lag"
        summary={`${lag === null ? '' : `${counted(lag, 'record')}. `}${timeLagText(total, mirror.lag_ms)}`}
        timesMs={timesMs}
        values={samples.map(sample => sampledLag(sample, samples, mirror.lag_ms))}
        format={shortNumber}
        tone="accent"
      />
      <Chart
        title="Throughput"
        summary={throughputText(samples)}
        timesMs={timesMs}
        values={samples.map(sample => sample.bytes_per_second)}
        format={value => `${byteText(value)}/s`}
        isBytes
        tone="good"
      />
    </div>
  )
}
