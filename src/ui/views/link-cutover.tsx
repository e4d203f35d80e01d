/** A link's Cutover tab: its last cutover, and the readiness of the topics that are still mirrored. */
import { useSignal } from '@preact/signals'
import type { CutoverData, ReadinessData } from '../../rest/schemas/cutover.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import { hasEnded } from '../../rest/text/cutover-text.ts'
import { StartCutover } from '../actions/start-cutover.tsx'
import { call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { runningCutover } from '../live/problems.ts'
import { Button } from '../parts/button.tsx'
import { useLoaded } from '../parts/loaded.ts'
import { Failure, Nothing } from '../parts/notice.tsx'
import { ReadinessReport } from '../parts/readiness-report.tsx'
import { CutoverGroups } from './cutover-groups.tsx'
import { CutoverProgress } from './cutover-progress.tsx'

const REFRESH_MS = 1000

export function LinkCutover({ link }: { readonly link: LinkData }) {
  const { link_name: name } = link
  const { value, error, reload } = useLoaded(
    async signal => (link.cutover ? await call<CutoverData>('GET', linkPath(name, 'cutover'), { signal }) : null),
    `${name} ${!link.cutover}`,
    REFRESH_MS,
  )
  const cutover = value.value
  if (cutover === undefined) return error.value ? <Failure error={error.value} /> : <Nothing>Loading…</Nothing>
  const isRunning = runningCutover(link) !== undefined || (cutover !== null && !hasEnded(cutover))
  const isFinished = cutover !== null && link.mirror_status_counts.every(each => each.mirror_status === 'STOPPED')
  return (
    <>
      <Failure error={error.value} />
      {cutover ? <CutoverProgress cutover={cutover} changed={reload} /> : null}
      {cutover?.state === 'COMPLETED' ? <CutoverGroups key={cutover.start_time_ms} link={name} /> : null}
      {isRunning || isFinished ? null : (
        <Readiness key={`after ${cutover?.start_time_ms}`} link={name} begun={reload} />
      )}
    </>
  )
}

/** The check queries the source, so it runs only on opening and on request. */
function Readiness({ link, begun }: { readonly link: string; readonly begun: () => Promise<void> }) {
  const typed = useSignal('')
  const request = useSignal({ pattern: '', count: 0 })
  const isStarting = useSignal(false)
  const { pattern, count } = request.value
  const body = pattern === '' ? {} : { mirror_topic_name_pattern: pattern }
  const { value: report, error } = useLoaded(
    signal => call<ReadinessData>('POST', `${linkPath(link, 'cutover')}:check`, { body, signal }),
    `${link} ${count}`,
  )
  const isChecking = !report.value && !error.value
  const submit = (event: Event): void => {
    event.preventDefault()
    request.value = { pattern: typed.value.trim(), count: count + 1 }
  }
  return (
    <section class="stack tight" aria-label="Cutover readiness">
      <h2>Readiness</h2>
      <form class="tools" onSubmit={submit}>
        <input
          class="filter"
          placeholder="All topics, or a regular expression"
          aria-label="Topic pattern"
          value={typed.value}
          onInput={event => (typed.value = event.currentTarget.value)}
        />
        <Button type="submit" disabled={isChecking}>
          Check again
        </Button>
        <Button tone="primary" onClick={() => (isStarting.value = true)}>
          Start cutover…
        </Button>
        <span class="muted">The check changes nothing.</span>
      </form>
      <Failure error={error.value} />
      {isChecking ? <Nothing>Loading…</Nothing> : null}
      {report.value ? <ReadinessReport report={report.value} /> : null}
      {isStarting.value ? (
        <StartCutover link={link} pattern={typed.value.trim()} begun={begun} close={() => (isStarting.value = false)} />
      ) : null}
    </section>
  )
}
