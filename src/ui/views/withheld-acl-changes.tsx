/** The changes at the source that ACL sync withholds for stopped mirrors, each with the command that applies it. */
import type { LinkAclDataList, WithheldAclChange } from '../../rest/schemas/acls.ts'
import { Notice } from '../parts/notice.tsx'
import { statusWords } from '../text/numbers.ts'

const SHOWN_MAX = 100

interface Props {
  readonly link: string
  /** Undefined until the list has loaded. */
  readonly changes: LinkAclDataList['withheld_changes'] | undefined
}

export function WithheldAclChanges({ link, changes }: Props) {
  if (changes === null)
    return <Notice tone="calm">The withheld changes are unknown until the link has read the source's ACLs.</Notice>
  if (!changes?.length) return null
  return (
    <section class="stack tight" aria-label="Withheld changes">
      <Notice tone="warn">
        <strong>
          The link withholds {changes.length} {changes.length === 1 ? 'change' : 'changes'} of the source.
        </strong>{' '}
        If a change is meant for this cluster too, run its command.
      </Notice>
      <ul class="card withheld-changes">
        {changes.slice(0, SHOWN_MAX).map(row => (
          <Change key={row.command} row={row} />
        ))}
      </ul>
      {changes.length > SHOWN_MAX ? (
        <p class="muted">
          The first {SHOWN_MAX} are shown. <code>lockstep acl list --link {link} --withheld</code> lists all.
        </p>
      ) : null}
    </section>
  )
}

function Change({ row }: { readonly row: WithheldAclChange }) {
  return (
    <li>
      <p>
        <strong>{row.change === 'CREATE' ? 'Not created' : 'Not deleted'}:</strong> {statusWords(row.permission)}{' '}
        {statusWords(row.operation)} for {row.principal} on {statusWords(row.resource_type)} {row.resource_name}
        {row.pattern_type === 'PREFIXED' ? '*' : ''}. <span class="muted">{row.reason}</span>
      </p>
      <code>{row.command}</code>
    </li>
  )
}
