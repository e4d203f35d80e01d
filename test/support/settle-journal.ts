/** Prepares the data directory of a killed node for damage to its segments, which a replay would otherwise repair. */
import { replayJournal } from '../../src/broker/log/journal-replay.ts'
import { nodeFileSystem } from '../../src/broker/log/node-file-system.ts'

export const settleJournal = (dataDirectory: string): Promise<void> => replayJournal(nodeFileSystem(), dataDirectory)
