/** Finds all exports of a topic's records beyond the cut, and decides whether the operator can write them back. */

import { mapAll } from '../../core/async/bounded-work.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import { isTransactional } from '../../kafka/protocol/batches/batch-header.ts'
import type { CutExports } from '../api/consistency-api.ts'
import { tailFrom } from '../mirror/partition/divergent-tail.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import type { LogAtCut } from './cut-decision.ts'

type Parts = Pick<EngineParts, 'destination' | 'nodes'>

/** A topic that ends at a cut. Its logs still have their hidden records. */
interface Ending {
  /** Index = partition. */
  readonly logs: readonly LogAtCut[]
  /** The link coordinator's own export. */
  readonly exportDirectory: string | undefined
  readonly transactions: CutExports['transactions']
}

/** Without `ending`, the failover has fallen back. */
export async function findExports(
  { destination, nodes }: Parts,
  record: MirrorRecord,
  ending?: Ending,
): Promise<CutExports> {
  const { topicId, convertedMs = 0 } = record
  const { formerLeaders: own } = destination
  const responses = await mapAll(own?.nodeIds() ?? [], async nodeId => ({
    nodeId,
    files: nodeId === own?.nodeId ? own.exportsOf(topicId) : await nodes.formerExports(nodeId, topicId),
  }))
  // An export from before a restore belongs to an earlier failover.
  const former = responses
    .flatMap(({ nodeId, files }) => files?.map(file => ({ ...file, nodeId })) ?? [])
    .filter(
      ({ partition, endOffset, timeMs }) => timeMs >= convertedMs && endOffset > (ending?.logs[partition]?.end ?? 0),
    )
  const paths = [
    ...(ending?.exportDirectory === undefined ? [] : [{ nodeId: own?.nodeId, path: ending.exportDirectory }]),
    ...former.map(({ nodeId, path }) => ({ nodeId, path })),
  ]
  return {
    paths,
    unknownNodes: responses.flatMap(({ nodeId, files }) => (files ? [] : nodeId)),
    canWriteBack: paths.length > 0 && ending !== undefined && (await hasRecordsToWriteBack(ending, former)),
    transactions: ending?.transactions ?? [],
  }
}

/**
 * The application repeats only its transactions. Any other record is an input, or output that a committed transaction
 * may follow. The cut names the transactions to write back, because any other one can be incomplete.
 */
async function hasRecordsToWriteBack({ logs }: Ending, former: readonly FormerExport[]): Promise<boolean> {
  if (former.some(file => wouldRepeat(file, logs[file.partition]))) return false
  if (former.some(file => file.mayHavePlainRecords)) return true
  for (const { log, end } of logs)
    for await (const { headers } of tailFrom(log, end)) if (!headers.every(isTransactional)) return true
  return false
}

/** `lockstep tail produce` skips the records below the cut only if it finds the last of them in the partition. */
const wouldRepeat = ({ baseOffset }: FormerExport, opened: LogAtCut | undefined): boolean =>
  !opened || (baseOffset < opened.end && opened.log.state().logStartOffset >= opened.end)
