/** Runs a reader that takes its request on standard input and prints its records, both as JSON. */
import { runTool } from '../child-process.ts'
import type { RecordsByTopic, TopicsRead } from './client-record.ts'

export async function readWithProgram(
  command: string,
  args: readonly string[],
  { bootstrap, auth, isolation, lastOffsets }: TopicsRead,
): Promise<RecordsByTopic> {
  const input = JSON.stringify({ bootstrap, auth, isolation, lastOffsets })
  const { status, stdout, stderr } = await runTool(command, args, { input })
  if (status !== 0) throw new Error(`the reader ended with ${status ?? 'a timeout'}:\n${stderr.slice(-4000)}`)
  return JSON.parse(stdout)
}
