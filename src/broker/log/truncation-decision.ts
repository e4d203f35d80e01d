/** The last deliberate truncation of a log by its leader. After a restart, it distinguishes truncation from damage. */
import { formatCheckpoint, parseCheckpoint } from './checkpoint-file.ts'
import { loadText, saveFile } from './file-system.ts'
import type { LogContents } from './log-contents.ts'

const FILE_NAME = 'lockstep-truncation'

/** The leader of `leaderEpoch` decided to drop what earlier epochs wrote from `endOffset` on. */
export interface TruncationDecision {
  readonly leaderEpoch: number
  readonly endOffset: number
}

export function saveTruncationDecision(
  { environment, directory }: LogContents,
  { leaderEpoch, endOffset }: TruncationDecision,
): Promise<void> {
  return saveFile(environment.fs, `${directory}/${FILE_NAME}`, formatCheckpoint([`${leaderEpoch} ${endOffset}`]))
}

export async function loadTruncationDecision(contents: LogContents): Promise<TruncationDecision | undefined> {
  const text = await loadText(contents.environment.fs, `${contents.directory}/${FILE_NAME}`)
  const [entry] = parseCheckpoint(text ?? '', 2) ?? []
  return entry && { leaderEpoch: Number(entry[0]), endOffset: Number(entry[1]) }
}
