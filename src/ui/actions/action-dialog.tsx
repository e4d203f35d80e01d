/**
 * One verb on mirrors, from the dry run over the confirmation to the end state of each topic. Opened by the buttons of
 * mirrors.
 */
import { type Signal, useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { findMirrorAction, type MirrorActionOption, mirrorActionOptions } from '../../core/vocabulary/mirror-actions.ts'
import type { AlterMirrorsResponse } from '../../rest/schemas/mirrors.ts'
import { hadStopped } from '../../rest/text/failover-text.ts'
import { call } from '../api/api-client.ts'
import { mirrorActionPath } from '../api/paths.ts'
import { isClientMode, links } from '../live/cluster-state.ts'
import { Button } from '../parts/button.tsx'
import { Dialog } from '../parts/dialog.tsx'
import { Failure, Nothing, Notice } from '../parts/notice.tsx'
import { counted } from '../text/numbers.ts'
import { type AlterRow, capitalized, isRefused, textOf } from './action-text.ts'
import { ImpactOfRows } from './impact.tsx'
import { LossChoice } from './loss-choice.tsx'
import { Progress } from './progress.tsx'
import { TypedName } from './typed-name.tsx'

export interface ActionDialogProps {
  readonly link: string
  readonly action: string
  readonly topics: readonly string[]
  /** Also selects the mirrors that are still being created, which would otherwise refuse the producers later. */
  readonly isWholeLink?: boolean
  readonly close: () => void
}

/** Where groups resume after a failover. The first choice is the default, and has no option. */
const RECOVERY_CHOICES: readonly (readonly [MirrorActionOption | undefined, string])[] = [
  [undefined, 'The recovery point, within consumer.offset.rewind.max.ms if the link sets that limit'],
  ['useRecoveryPoint', 'The recovery point, however old it is, even beyond that limit'],
  [
    'useLatestOffsets',
    'Their latest offsets, even if their output is not mirrored. This also gives up any consistent cut',
  ],
]

const isRecoveryOption = (flag: MirrorActionOption): boolean => RECOVERY_CHOICES.some(([option]) => option === flag)

export function ActionDialog({ link, action, topics, isWholeLink, close }: ActionDialogProps) {
  const { flags, accepted, dry, done, error, isLoading, act } = useAction(
    link,
    action,
    isWholeLink ? undefined : topics,
  )
  const isConfirmed = useSignal(false)
  const isOfSets = action === 'failover' && hasSets(link)
  const facts = findMirrorAction(action)
  const { label, what } = textOf(action)
  const subject = topics.length === 1 ? (topics[0] ?? '') : counted(topics.length, 'mirror')
  const canDo = (dry.value ?? []).some(row => !isRefused(row))
  const typed = facts?.losesData ? (topics.length === 1 ? (topics[0] ?? '') : link) : undefined
  if (done.value)
    return (
      <Dialog title={`${label}: ${subject}`} close={close} isWide foot={<Button onClick={close}>Close</Button>}>
        <Progress link={link} action={action} rows={done.value} />
      </Dialog>
    )
  return (
    <Dialog
      title={`${label}: ${subject}`}
      close={close}
      isWide
      foot={
        <>
          <Button onClick={close}>Cancel</Button>
          <Button
            tone={facts?.losesData ? 'danger' : 'primary'}
            disabled={!canDo || isLoading.value || (typed !== undefined && !isConfirmed.value)}
            onClick={act}
          >
            {label} {topics.length > 1 ? counted(topics.length, 'mirror') : ''}
          </Button>
        </>
      }
    >
      <p>{what}</p>
      {action !== 'failover' ? null : isResponding(link) ? (
        <Notice tone="calm">
          The source cluster is reachable. To avoid data loss, use Promote, which waits for the lag to reach 0.
        </Notice>
      ) : (
        <Notice tone="warn">
          The link is not fetching from the source. The lag below excludes records produced since the last fetch.
        </Notice>
      )}
      {(facts?.options ?? [])
        .filter(flag => flag !== 'together' || topics.length > 1)
        .filter(flag => !['acceptMissingRecords', 'recopy', 'requireCut', 'exportDivergent'].includes(flag))
        .filter(flag => flag !== 'acceptFillers' || isClientMode.value)
        .filter(flag => !isRecoveryOption(flag))
        .map(flag => (
          <label key={flag} class="check">
            <input
              type="checkbox"
              checked={flags.value.has(flag)}
              onClick={() => (flags.value = toggled(flags.peek(), flag))}
            />
            {capitalized(mirrorActionOptions[flag].summary)}
          </label>
        ))}
      {isOfSets || (action === 'failover' && dry.value?.some(row => row.recovery_point)) ? (
        <RecoveryChoice flags={flags} />
      ) : null}
      <h3>Dry run: nothing has been changed yet</h3>
      <Failure error={error.value} />
      {dry.value ? <ImpactOfRows action={action} rows={dry.value} /> : error.value ? null : <Nothing>Loading…</Nothing>}
      <LossChoice
        found={lossesOf(action, dry.value ?? [])}
        accepted={accepted.value}
        choose={codes => (accepted.value = codes)}
      />
      {typed !== undefined && canDo ? <TypedName name={typed} isConfirmed={isConfirmed} /> : null}
    </Dialog>
  )
}

/** A promote is not refused because of its producers, but waits for them. */
const lossesOf = (action: string, rows: readonly AlterRow[]): string[] =>
  rows.flatMap(
    row =>
      row.loss_code ?? (action === 'promote' && row.warning_codes.includes('SOURCE_WRITES') ? 'SOURCE_WRITES' : []),
  )

function RecoveryChoice({ flags }: { readonly flags: Signal<ReadonlySet<MirrorActionOption>> }) {
  const chosen = [...flags.value].find(isRecoveryOption)
  const others = [...flags.value].filter(flag => !isRecoveryOption(flag))
  return (
    <fieldset class="choices">
      <legend>Consumer groups resume from</legend>
      {RECOVERY_CHOICES.map(([option, text]) => (
        <label key={text} class="check">
          <input
            type="radio"
            name="recovery"
            checked={option === chosen}
            onChange={() => (flags.value = new Set(option ? [...others, option] : others))}
          />
          {text}
        </label>
      ))}
    </fieldset>
  )
}

/** Only the latest offsets let a part of a set fail over, and its refused dry run has no recovery point. */
const hasSets = (link: string): boolean =>
  links.value?.some(each => each.link_name === link && each.consistency_sets) ?? false

function isResponding(link: string): boolean {
  const found = links.value?.find(each => each.link_name === link)
  return found?.link_state === 'ACTIVE' && found.link_error === 'NO_ERROR'
}

/** The answers to the dry run, again for each choice of flags, and to the verb itself. */
function useAction(link: string, action: string, topics: readonly string[] | undefined) {
  const flags = useSignal<ReadonlySet<MirrorActionOption>>(new Set())
  const accepted = useSignal<readonly string[]>([])
  const dry = useSignal<readonly AlterRow[] | undefined>(undefined)
  const done = useSignal<readonly AlterRow[] | undefined>(undefined)
  const error = useSignal<unknown>(undefined)
  const isLoading = useSignal(false)
  const loadInto = async (into: typeof dry, isDry: boolean) => {
    const [requested, losses] = [flags.peek(), accepted.peek()]
    const body = {
      ...(topics ? { mirror_topic_names: topics } : { mirror_topic_name_pattern: '.*' }),
      ...Object.fromEntries([...requested].map(flag => [mirrorActionOptions[flag].field, true])),
      ...(losses.length > 0 && { accept: losses }),
    }
    const query = { validate_only: isDry ? 'true' : undefined }
    // Of a dry run whose flags somebody has changed meanwhile nothing is told: another one is on its way.
    const isWanted = () => !isDry || (requested === flags.peek() && losses === accepted.peek())
    isLoading.value = true
    error.value = undefined
    try {
      const { data } = await call<AlterMirrorsResponse>('POST', mirrorActionPath(link, action), { query, body })
      if (isWanted()) into.value = topics ? data : data.filter(row => !hadStopped(row))
    } catch (problem) {
      if (isWanted()) error.value = problem
    }
    if (isWanted()) isLoading.value = false
  }
  useEffect(() => {
    void loadInto(dry, true)
  }, [flags.value, accepted.value])
  return {
    flags,
    accepted,
    dry,
    done,
    error,
    isLoading,
    act: () => loadInto(done, false),
  }
}

function toggled<T>(flags: ReadonlySet<T>, flag: T): ReadonlySet<T> {
  const changed = new Set(flags)
  if (!changed.delete(flag)) changed.add(flag)
  return changed
}
