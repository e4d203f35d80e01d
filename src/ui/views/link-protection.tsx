/** The head of a link's view: which cluster is the primary, whether it is protected, why not, and the failover. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import type { GroupSelectionReport } from '../../rest/schemas/groups.ts'
import type { LinkData } from '../../rest/schemas/links.ts'
import type { SourceTopicDataList } from '../../rest/schemas/source-topics.ts'
import {
  type Cause,
  causesOf,
  groupCausesOf,
  isSourceLost,
  isSourceSound,
  isStandbyStatus,
  type Protection,
  protectionOf,
  standbyCount,
  stoppedCount,
  worstFirst,
} from '../../rest/text/protection-text.ts'
import { ActionDialog } from '../actions/action-dialog.tsx'
import { call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { connectionProblem, nodes } from '../live/cluster-state.ts'
import { mirrorRows } from '../live/mirror-rows.ts'
import { remoteOf } from '../live/remote-clusters.ts'
import { Button } from '../parts/button.tsx'
import { useLoaded } from '../parts/loaded.ts'
import { Moment } from '../parts/moment.tsx'
import type { Tone } from '../parts/status.tsx'
import { lossText } from '../text/lag.ts'
import { counted } from '../text/numbers.ts'

const VERDICTS: Readonly<Record<Protection, { readonly text: string; readonly tone: Tone }>> = {
  PROTECTED: { text: 'Protected', tone: 'good' },
  AT_RISK: { text: 'At risk', tone: 'warn' },
  UNKNOWN: { text: 'Protection unknown', tone: 'warn' },
  NOT_PROTECTED: { text: 'Not protected', tone: 'bad' },
}

/** Each request lists all topics or groups of the other cluster. */
const PEER_REFRESH_MS = 15_000

export function LinkProtection({ link }: { readonly link: LinkData }) {
  // The dialog keeps its topics, and stays open after the last of them has stopped.
  const requested = useSignal<readonly string[] | undefined>(undefined)
  const isFollowing = standbyCount(link) > 0 && isSourceSound(link)
  const { value: selection } = useLoaded(
    async signal =>
      isFollowing
        ? await call<GroupSelectionReport>('GET', linkPath(link.link_name, 'unselected-groups'), { signal })
        : { losses: [] },
    `${link.link_name} ${isFollowing}`,
    PEER_REFRESH_MS,
  )
  const causes = worstFirst([...causesOf(link, nodes.value), ...groupCausesOf(selection.value ?? { losses: [] })])
  // The last response of a node that is gone proves nothing.
  const protection = connectionProblem.value === undefined ? protectionOf(causes) : 'UNKNOWN'
  // A cutover has its own notice.
  const shown = causes.filter(({ code }) => code !== 'CUTOVER_IN_PROGRESS')
  const [isStandby, isPrimary] = [standbyCount(link) > 0, stoppedCount(link) > 0]
  return (
    <>
      {isStandby || isPrimary || shown.length > 0 ? (
        <section class="card padded stack tight" aria-label="Protection">
          {isStandby ? (
            <Standby link={link} protection={protection} failOver={topics => (requested.value = topics)} />
          ) : null}
          {!isPrimary ? null : link.link_mode === 'BIDIRECTIONAL' ? (
            <PrimaryOfPair link={link} />
          ) : (
            <Unprotected count={stoppedCount(link)}>
              To get a standby, create a link that has this cluster as its source.
            </Unprotected>
          )}
          {shown.length === 0 ? null : (
            <ul aria-label="Causes">
              {shown.map(cause => (
                <CauseEntry key={cause.title} link={link} cause={cause} />
              ))}
            </ul>
          )}
        </section>
      ) : null}
      {requested.value ? (
        <ActionDialog
          link={link.link_name}
          action="failover"
          topics={requested.value}
          isWholeLink
          close={() => (requested.value = undefined)}
        />
      ) : null}
    </>
  )
}

interface StandbyProps {
  readonly link: LinkData
  readonly protection: Protection
  readonly failOver: (topics: readonly string[]) => void
}

function Standby({ link, protection, failOver }: StandbyProps) {
  const rows = [...(mirrorRows.value?.values() ?? [])].filter(({ status }) => isStandbyStatus(status))
  const lagsMs = rows.map(({ lagMs }) => lagMs)
  const cutAgesMs = (link.consistency_sets ?? []).flatMap(({ cut_age_ms: ageMs }) => ageMs ?? [])
  const isLost = isSourceLost(link)
  return (
    <div class="heading">
      <div>
        <Verdict {...VERDICTS[protection]} />
        <p>
          The primary is the cluster <code>{remoteOf(link)}</code>. This cluster is the standby for{' '}
          {counted(standbyCount(link), 'topic')}.
        </p>
        {rows.length === 0 ? null : <p class="live-figure">{lossText([...lagsMs, ...cutAgesMs])}</p>}
        {isLost ? <p>Mirroring resumes when the primary returns. If you cannot wait for that, fail over.</p> : null}
      </div>
      {/* The link takes minutes to declare its source lost, so the button does not wait for that. */}
      <Button
        tone={isLost ? 'primary' : 'plain'}
        disabled={rows.length === 0}
        onClick={() => failOver(rows.map(({ name }) => name))}
      >
        Fail over link
      </Button>
    </div>
  )
}

/** A mirror stays STOPPED after a reverse or a failback, so only the other cluster shows whether it is the standby. */
function PrimaryOfPair({ link }: { readonly link: LinkData }) {
  const { link_name: name } = link
  const count = stoppedCount(link)
  const isLost = isSourceLost(link)
  const { value, error } = useLoaded(
    async signal =>
      isLost ? [] : (await call<SourceTopicDataList>('GET', linkPath(name, 'source-topics'), { signal })).data,
    `${count} ${isLost}`,
    PEER_REFRESH_MS,
  )
  const topics = error.value ? [] : value.value
  const followed = topics?.filter(
    topic => topic.mirror_status === 'STOPPED' && topic.num_partitions > 0 && !topic.mirroring_ended,
  )
  if (followed && followed.length < count)
    return (
      <Unprotected count={count - followed.length}>
        When the other cluster is available, make it the standby: <code>lockstep failback --link {name}</code>
      </Unprotected>
    )
  return (
    <p>
      This cluster is the primary for {counted(count, 'topic')}.{' '}
      {followed ? (
        <>
          The other cluster is the standby. To check that it is in sync, run <code>lockstep status</code>.
        </>
      ) : (
        'Checking the other cluster…'
      )}
    </p>
  )
}

/** Only a warning, because this is also how a migration ends. */
function Unprotected({ count, children }: { readonly count: number; readonly children: ComponentChildren }) {
  return (
    <div>
      <Verdict text={VERDICTS.NOT_PROTECTED.text} tone="warn" />
      <p>This cluster is the primary for {counted(count, 'topic')} that this link does not mirror.</p>
      <p>{children}</p>
    </div>
  )
}

function Verdict({ text, tone }: { readonly text: string; readonly tone: Tone }) {
  return (
    <h2 class={`verdict ${tone}`} aria-live="polite">
      {text}
    </h2>
  )
}

function CauseEntry({ link, cause }: { readonly link: LinkData; readonly cause: Cause }) {
  return (
    <li class={`problem ${VERDICTS[cause.protection].tone}`}>
      <strong>{cause.title}</strong>{' '}
      {cause.message === link.link_error_message ? (
        <span class="muted">
          {link.link_error} since <Moment ms={link.link_error_time_ms} />
        </span>
      ) : null}
      <p>{cause.message}</p>
    </li>
  )
}
