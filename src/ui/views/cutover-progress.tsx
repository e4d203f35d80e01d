/** A cutover while it runs, with the button that aborts it, and its result. */
import { useSignal } from '@preact/signals'
import { RESTART_CLIENTS } from '../../core/vocabulary/mirror-actions.ts'
import type { CutoverData } from '../../rest/schemas/cutover.ts'
import { blockText, hasEnded, writableText } from '../../rest/text/cutover-text.ts'
import { AbortCutover } from '../actions/abort-cutover.tsx'
import { mirrorRows } from '../live/mirror-rows.ts'
import { mirrorHref } from '../live/problems.ts'
import { Button } from '../parts/button.tsx'
import { Moment } from '../parts/moment.tsx'
import { Notice } from '../parts/notice.tsx'
import { Status } from '../parts/status.tsx'
import { counted, durationText, namesText } from '../text/numbers.ts'

const STRANDED_SHOWN = 10

interface CutoverProgressProps {
  readonly cutover: CutoverData
  readonly changed: () => Promise<void>
}

export function CutoverProgress({ cutover, changed }: CutoverProgressProps) {
  const isAborting = useSignal(false)
  const { state, deadline_ms: deadlineMs, waiting_for: waitingFor, rollback_reason: cause } = cutover
  const canAbort = state === 'PREPARING' || state === 'BLOCKING' || state === 'DRAINING'
  const hasProblem = state === 'COMPLETED' && (cutover.stranded_records !== 0 || cutover.write_block === 'MISSING')
  return (
    <section class="stack tight" aria-label="Cutover">
      <div class="heading">
        <div class="title-line" role="status">
          <h2>{hasEnded(cutover) ? 'Last cutover' : 'Cutover in progress'}</h2>
          {hasProblem ? <Status value="WARNING" text="completed" /> : <Status value={state} />}
        </div>
        {canAbort ? (
          <Button tone="danger" onClick={() => (isAborting.value = true)}>
            Abort cutover
          </Button>
        ) : null}
      </div>
      {state === 'COMPLETED' ? <Result cutover={cutover} /> : null}
      {cause === null ? null : <Notice tone="warn">Cause of the rollback: {cause}</Notice>}
      {cutover.warnings.map(warning => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      <dl class="card padded facts">
        <dt>Topics</dt>
        <dd>{namesText(cutover.topics.map(topic => topic.mirror_topic_name))}</dd>
        <dt>Write block</dt>
        <dd>{blockText(cutover) || 'none'}</dd>
        <dt>Started</dt>
        <dd>
          <Moment ms={cutover.start_time_ms} />
        </dd>
        {(canAbort || state === 'PROMOTING') && deadlineMs ? (
          <>
            <dt>Deadline</dt>
            <dd>
              <Moment ms={deadlineMs} />. The cutover rolls back then, unless its promote is decided.
            </dd>
          </>
        ) : null}
        {waitingFor && !hasEnded(cutover) ? (
          <>
            <dt>Waiting because</dt>
            <dd>{waitingFor}</dd>
          </>
        ) : null}
        {cutover.time_without_writers_ms === null ? null : (
          <>
            <dt>Without writers</dt>
            <dd>{durationText(cutover.time_without_writers_ms)}</dd>
          </>
        )}
      </dl>
      {isAborting.value ? (
        <AbortCutover link={cutover.link_name} changed={changed} close={() => (isAborting.value = false)} />
      ) : null}
    </section>
  )
}

function Result({ cutover }: { readonly cutover: CutoverData }) {
  const { stranded_records: stranded, link_name: link, write_block: block } = cutover
  const mirrors = cutover.topics.flatMap(topic => mirrorRows.value?.get(topic.mirror_topic_name) ?? [])
  const affected = mirrors
    .filter(({ healthReasons }) => healthReasons.some(({ code }) => code === 'STRANDED_RECORDS'))
    .map(({ name }) => name)
  // A restore or a reverse may have followed the cutover.
  const isMirroredAgain = mirrors.some(({ status }) => status !== 'STOPPED')
  return (
    <>
      {stranded ? (
        <Notice tone="bad">
          <strong>{counted(stranded, 'record')} stranded at the source.</strong> Move the remaining producers to this
          cluster, then copy the offsets that each topic lists.
          {affected.slice(0, STRANDED_SHOWN).map(name => (
            <div key={name}>
              <a href={mirrorHref(link, name)}>{name}</a>
            </div>
          ))}
          {affected.length > STRANDED_SHOWN ? `and ${counted(affected.length - STRANDED_SHOWN, 'more topic')}` : null}
        </Notice>
      ) : null}
      {stranded === null ? <Notice tone="warn">The source could not be checked for stranded records.</Notice> : null}
      {isMirroredAgain ? null : (
        <Notice tone={stranded === 0 && block !== 'MISSING' && !cutover.read_only_topics ? 'good' : 'calm'}>
          <strong>{writableText(cutover)}</strong>{' '}
          {stranded === 0 ? 'No stranded records were found at the source. ' : ''}
          {RESTART_CLIENTS}
        </Notice>
      )}
    </>
  )
}
