/** The failover of the scenarios that judge a fallback as well as a cut. */
import { strictEqual } from 'node:assert/strict'
import type { MirrorLink } from '../scenarios/mirror-link.ts'

/** Like `MirrorLink.failOver`, but a set may fall back. */
export async function failOverOrFallBack(
  link: MirrorLink,
  topics: readonly string[],
): ReturnType<MirrorLink['failOver']> {
  const rows = await link.tryAlter('failover', topics, { accept: ['CUT_NOT_USED'] })
  for (const row of rows) strictEqual(row.error_code ?? 0, 0, `${row.mirror_topic_name}: ${row.error_message}`)
  for (const topic of topics) await link.waitForStatus(topic, 'STOPPED')
  return rows
}
