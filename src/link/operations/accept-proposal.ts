/** Validates and writes the state records that the leader of a mirror partition on another node proposes. */
import type { StateProposal, StateRecord } from '../ports/index.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { epochsRefusal, mirrorRefusal } from '../state/proposal-rules.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'

type Context = Pick<OperationContext, 'desired' | 'journal' | 'changes' | 'logger'>

const OUTDATED = 'it is based on outdated link state'

/** Writes the records that the sender may write. It drops the others, and the sender then decides again. */
export async function acceptProposal(context: Context, proposal: StateProposal): Promise<void> {
  for (const record of proposal.records) {
    const refusal = await accept(context, proposal, record)
    if (refusal === undefined) continue
    // A sender repeats its proposal until it has replayed it, so outdated copies are normal.
    context.logger[refusal === OUTDATED ? 'debug' : 'warn']('rejected a proposal', { sender: proposal.sender, refusal })
  }
}

/** Resolves to the reason for a refusal, or undefined if the record was accepted. */
async function accept(context: Context, proposal: StateProposal, record: StateRecord): Promise<string | undefined> {
  const change = decodeStateRecord(record)
  if (change.kind === 'source-epochs') {
    await context.journal.certain()
    const refusal = epochsRefusal(context.desired, proposal.leads, change.record) ?? staleness(proposal)
    if (refusal === undefined) await context.journal.appendProposal(record)
    return refusal
  }
  if (change.kind !== 'mirror') return `it may not write a record of kind ${change.kind}`
  let refusal: string | undefined
  await context.changes.accept(change.record, record, () => {
    refusal = staleness(proposal) ?? mirrorRefusal(context.desired, proposal.leads, change.record)
    return refusal === undefined
  })
  return refusal
}

const staleness = ({ isCurrent }: StateProposal): string | undefined => (isCurrent() ? undefined : OUTDATED)
