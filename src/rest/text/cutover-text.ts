/** Reads cutovers for the CLI and the web UI. It imports only types, so it adds nothing to a bundle. */
import type { CutoverData } from '../schemas/cutover.ts'
import type { CutoverGroupData } from '../schemas/cutover-status.ts'

export const hasEnded = ({ state }: { readonly state: string }): boolean =>
  state === 'COMPLETED' || state === 'ROLLED_BACK'

/** A consumer that uses `assign()` commits without being a member. */
export function resumedText({ resumed, has_members: hasMembers }: CutoverGroupData): string {
  if (resumed === null) return 'unknown'
  return resumed ? `resumed${hasMembers ? '' : ', no members'}` : 'not resumed'
}

/** Each sentence claims only what the node has seen. */
const SENTENCES: Readonly<Record<CutoverData['write_block'], string>> = {
  NONE: '',
  PENDING: 'The write block is being created.',
  CONFIRMED: 'Writes stay blocked at the source.',
  UNCONFIRMED:
    'The DENY ACL is at the source, but there is no evidence that it binds the producers. ' +
    'It does not apply to super users or IAM identities.',
  BYPASSED: 'The DENY ACL stays at the source, but a producer bypasses it.',
  MISSING: 'The write block has vanished from the source.',
  UNKNOWN: 'The write block could not be checked at the source.',
  LIFTING: 'The write block is being lifted.',
  LIFTED: 'The write block is lifted.',
}

/** Empty for a cutover without a block. */
export const blockText = ({ write_block: state }: Pick<CutoverData, 'write_block'>): string => SENTENCES[state]

/** The result of a completed cutover. Its warnings name the read-only topics. */
export const writableText = ({ read_only_topics: denied = [] }: Pick<CutoverData, 'read_only_topics'>): string =>
  denied.length === 0
    ? 'The topics are writable on this cluster.'
    : `The topics are promoted, but a DENY WRITE for User:* keeps ${denied.length} of them read-only on this cluster.`
