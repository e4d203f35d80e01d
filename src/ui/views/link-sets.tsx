/** The consistency sets of a link, with the state and the age of their cuts. */
import type { ConsistencySetData } from '../../rest/schemas/consistency.ts'
import { isStalled, setDetails } from '../../rest/text/consistency-text.ts'
import { Status } from '../parts/status.tsx'

export function LinkSets({ sets }: { readonly sets: readonly ConsistencySetData[] }) {
  return (
    <section class="card padded stack tight" aria-label="Consistency sets">
      {sets.map(set => (
        <p key={set.name} class="title-line">
          <span>
            Consistency set <code>{set.name}</code>
          </span>
          <Status value={isStalled(set) ? 'STALLED' : set.state} />
          <span class="muted">{setDetails(set)}</span>
        </p>
      ))}
    </section>
  )
}
