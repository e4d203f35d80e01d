/** Prepares the data directory of a killed node for damage to its segments, which a replay would otherwise repair. */
import { existsSync } from 'node:fs'
import { journalPath, removeJournal, replayJournal } from '../../src/broker/log/journal-replay.ts'
import { nodeFileSystem } from '../../src/broker/log/node-file-system.ts'
import { silentLogger } from '../../src/core/logger.ts'

export async function settleJournal(dataDirectory: string): Promise<void> {
  if (!existsSync(journalPath(dataDirectory))) return
  await replayJournal(nodeFileSystem(), dataDirectory, silentLogger)
  await removeJournal(nodeFileSystem(), dataDirectory)
}
