/**
 * Buttons of what may be done with mirrors now, as the node says in `allowed_actions`. Shown for one mirror and for
 * many.
 */
import { useSignal } from '@preact/signals'
import { findMirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../../rest/schemas/mirrors.ts'
import type { MirrorRow } from '../live/mirror-rows.ts'
import { Button } from '../parts/button.tsx'
import { ActionDialog } from './action-dialog.tsx'
import { textOf } from './action-text.ts'
import { DeleteMirrors } from './delete-mirrors.tsx'

const isDanger = (action: string): boolean => action === 'delete' || findMirrorAction(action)?.losesData === true

/** What loses nothing first. */
const inOrder = (actions: ReadonlySet<string>): string[] =>
  [...actions].sort((a, b) => Number(isDanger(a)) - Number(isDanger(b)))

type Acted = Pick<MirrorRow, 'name' | 'actions'>

interface MirrorActionsProps {
  readonly link: string
  readonly mirrors: readonly Acted[]
  /** Shown as disabled buttons. */
  readonly refused?: MirrorData['refused_actions']
}

export function MirrorActions({ link, mirrors, refused = [] }: MirrorActionsProps) {
  const requested = useSignal<{ readonly action: string; readonly topics: readonly string[] } | undefined>(undefined)
  const actionNames = inOrder(new Set(mirrors.flatMap(({ actions }) => actions)))
  const close = () => (requested.value = undefined)
  return (
    <div class="actions">
      {actionNames.map(action => {
        const topics = mirrors.filter(({ actions }) => actions.includes(action)).map(({ name }) => name)
        return (
          <Button
            key={action}
            tone={isDanger(action) ? 'danger' : 'plain'}
            hint={textOf(action).what}
            onClick={() => (requested.value = { action, topics })}
          >
            {textOf(action).label}
            {topics.length < mirrors.length ? ` ${topics.length}` : ''}
          </Button>
        )
      })}
      {refused.map(({ action, reason }) => (
        <Button key={action} disabled hint={reason}>
          {textOf(action).label}
        </Button>
      ))}
      {requested.value === undefined ? null : requested.value.action === 'delete' ? (
        <DeleteMirrors link={link} topics={requested.value.topics} close={close} />
      ) : (
        <ActionDialog link={link} {...requested.value} close={close} />
      )}
    </div>
  )
}
