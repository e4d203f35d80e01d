/** Starts a cutover: its options, the readiness report for them, and the typed confirmation. */
import { useSignal } from '@preact/signals'
import type { CutoverBody, ReadinessData } from '../../rest/schemas/cutover.ts'
import { call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { refreshSoon } from '../live/cluster-state.ts'
import { Button } from '../parts/button.tsx'
import { Dialog } from '../parts/dialog.tsx'
import { useLoaded } from '../parts/loaded.ts'
import { Failure, Nothing, Notice } from '../parts/notice.tsx'
import { ReadinessReport } from '../parts/readiness-report.tsx'
import { TextField } from '../parts/text-field.tsx'
import { counted, namesText } from '../text/numbers.ts'
import { type CutoverDraft, cutoverBody, draftProblem, EMPTY_DRAFT, lossesIn } from './cutover-draft.ts'
import { LossChoice } from './loss-choice.tsx'
import { TypedName } from './typed-name.tsx'

/** The check queries the source, so it waits for a pause in typing. */
const SETTLE_MS = 300

interface StartCutoverProps {
  readonly link: string
  /** Empty for all topics. */
  readonly pattern: string
  readonly begun: () => Promise<void>
  readonly close: () => void
}

export function StartCutover({ link, pattern, begun, close }: StartCutoverProps) {
  const draft = useSignal(EMPTY_DRAFT)
  const isConfirmed = useSignal(false)
  const isSending = useSignal(false)
  const error = useSignal<unknown>(undefined)
  const problem = draftProblem(draft.value)
  const body = cutoverBody(draft.value, pattern)
  const key = JSON.stringify([body, problem])
  const dry = useLoaded(async signal => ({ key, report: problem ? undefined : await check(link, body, signal) }), key)
  const report = dry.value.value?.key === key ? dry.value.value.report : undefined
  const start = async () => {
    isSending.value = true
    try {
      await call('POST', linkPath(link, 'cutover'), { body })
      close()
    } catch (failure) {
      error.value = failure
    }
    isSending.value = false
    // A request without a response may have begun the cutover too.
    refreshSoon()
    await begun()
  }
  const topics = report?.mirror_topic_names ?? []
  const { accept, blockWrites } = draft.value
  const blocks = blockWrites || report?.checks.some(({ name }) => name === 'write-block')
  const change = (changed: Partial<CutoverDraft>) => (draft.value = { ...draft.peek(), ...changed })
  return (
    <Dialog
      title={`Cut over link ${link}`}
      close={close}
      isWide
      foot={
        <>
          <Button onClick={close}>Cancel</Button>
          <Button tone="danger" disabled={!report?.ready || !isConfirmed.value || isSending.value} onClick={start}>
            {report ? `Cut over ${counted(topics.length, 'topic')}` : 'Cut over'}
          </Button>
        </>
      }
    >
      <p>
        The node {blocks ? 'blocks writes at the source' : 'waits until producers at the source have stopped'}, waits
        for consumers to stop committing, then permanently promotes the topics. It continues if you close the browser.
      </p>
      <Options draft={draft.value} change={change} />
      <h3>Dry run: nothing has been changed yet</h3>
      {problem ? <Notice tone="bad">{problem}</Notice> : null}
      <Failure error={dry.error.value} />
      {report || problem || dry.error.value ? null : <Nothing>Loading…</Nothing>}
      {report ? <ReadinessReport report={report} isBrief /> : null}
      {topics.length > 0 ? <p>Topics: {namesText(topics)}</p> : null}
      <LossChoice
        found={report ? lossesIn(report) : []}
        accepted={accept}
        choose={codes => change({ accept: codes })}
      />
      <TypedName name={link} isConfirmed={isConfirmed} />
      <Failure error={error.value} />
    </Dialog>
  )
}

async function check(link: string, body: CutoverBody, signal: AbortSignal): Promise<ReadinessData> {
  await new Promise(resolve => setTimeout(resolve, SETTLE_MS))
  return await call('POST', `${linkPath(link, 'cutover')}:check`, { body, signal })
}

interface OptionsProps {
  readonly draft: CutoverDraft
  readonly change: (change: Partial<CutoverDraft>) => void
}

function Options({ draft, change }: OptionsProps) {
  const flag = (key: 'blockWrites' | 'declinesBlock' | 'strict' | 'allowLockout', label: string) => (
    <label class="check">
      <input type="checkbox" checked={draft[key]} onClick={() => change({ [key]: !draft[key] })} />
      {label}
    </label>
  )
  return (
    <div class="fields">
      <TextField label="Timeout in seconds" hint="120" value={draft.timeout} change={timeout => change({ timeout })} />
      <TextField
        label="Quiet period in seconds"
        hint="automatic"
        value={draft.quietPeriod}
        change={quietPeriod => change({ quietPeriod })}
      />
      <div class="stack tight whole">
        {flag('strict', 'Treat warnings as failures')}
        {flag('allowLockout', 'Proceed although active clients lose their access')}
        {flag('blockWrites', 'Block producers at the source with a DENY ACL, and fail if that is not possible')}
        {draft.blockWrites ? null : flag('declinesBlock', 'Set no write block, even where that is safe')}
      </div>
      {draft.blockWrites ? (
        <label class="field whole">
          <span>allow.everyone.if.no.acl.found at the source</span>
          <select
            value={draft.allowsEveryone}
            onChange={event => change({ allowsEveryone: event.currentTarget.value })}
          >
            <option value="">not known</option>
            <option>true</option>
            <option>false</option>
          </select>
        </label>
      ) : null}
    </div>
  )
}
