/**
 * Deleting a link: the node says first whether it can be, and which mirrors would be failed over; then its name has to
 * be typed.
 */
import { useSignal } from '@preact/signals'
import type { LinkData, LinkReport } from '../../rest/schemas/links.ts'
import { ApiError, call } from '../api/api-client.ts'
import { linkPath } from '../api/paths.ts'
import { refreshSoon } from '../live/cluster-state.ts'
import { Button } from '../parts/button.tsx'
import { Dialog } from '../parts/dialog.tsx'
import { useLoaded } from '../parts/loaded.ts'
import { Failure, Nothing, Notice } from '../parts/notice.tsx'
import { counted } from '../text/numbers.ts'
import { LossChoice } from './loss-choice.tsx'
import { TypedName } from './typed-name.tsx'

export function DeleteLink({ link, close }: { readonly link: LinkData; readonly close: () => void }) {
  const { link_name: name } = link
  const force = useSignal(false)
  const isConfirmed = useSignal(false)
  const error = useSignal<unknown>(undefined)
  const accepted = useSignal<readonly string[]>([])
  const query = () => ({
    report: 'true',
    force: force.value ? 'true' : undefined,
    accept: accepted.value.join() || undefined,
  })
  const dry = useLoaded(
    signal => call<LinkReport>('DELETE', linkPath(name), { query: { ...query(), validate_only: 'true' }, signal }),
    JSON.stringify(query()),
  )
  const remove = async () => {
    try {
      await call('DELETE', linkPath(name), { query: query() })
      refreshSoon()
      location.hash = '#/'
    } catch (problem) {
      error.value = problem
    }
  }
  const choose = (codes: readonly string[]) => {
    accepted.value = codes
    error.value = undefined
  }
  const losses = [dry.error.value, error.value].flatMap(one => (one instanceof ApiError && one.lossCode) || [])
  const failedOver = dry.value.value?.failed_over ?? []
  return (
    <Dialog
      title={`Delete link ${name}`}
      close={close}
      foot={
        <>
          <Button onClick={close}>Cancel</Button>
          <Button tone="danger" disabled={!dry.value.value || !isConfirmed.value} onClick={remove}>
            Delete link
          </Button>
        </>
      }
    >
      <p>
        This deletes the link and the state history of {counted(link.topic_names.length, 'mirror')}. The topics and
        their data remain on this cluster.
      </p>
      <label class="check">
        <input type="checkbox" checked={force.value} onClick={() => (force.value = !force.value)} />
        Fail over all mirrors that are not stopped
      </label>
      <LossChoice found={losses} accepted={accepted.value} choose={choose} />
      <h3>Dry run: nothing has been changed yet</h3>
      <Failure
        error={dry.error.value}
        {...(force.value || losses.length > 0
          ? {}
          : { hint: 'Promote or fail over the mirrors first, or select the option above.' })}
      />
      <Failure error={error.value} />
      {!dry.value.value && !dry.error.value ? <Nothing>Loading…</Nothing> : null}
      {failedOver.length > 0 ? (
        <Notice tone="warn">
          {counted(failedOver.length, 'mirror')} will be failed over without catching up:{' '}
          {failedOver.slice(0, 20).join(', ')}
        </Notice>
      ) : null}
      {dry.value.value && failedOver.length === 0 ? <Notice tone="good">No mirrors need a failover.</Notice> : null}
      {(dry.value.value?.warnings ?? []).map(warning => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      {dry.value.value ? <TypedName name={name} isConfirmed={isConfirmed} /> : null}
    </Dialog>
  )
}
