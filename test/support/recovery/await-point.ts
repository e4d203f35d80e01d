/** Waits for a recovery point, so that a later failover keeps the offsets that are synced now. */
import { ok } from 'node:assert/strict'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import type { AlterMirrorsResponse } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../eventually.ts'
import type { RestClient } from '../rest-client.ts'

/** Resolves when these topics, or else all mirrors of the link, have a recovery point that is later than the call. */
export async function awaitRecoveryPoint(rest: RestClient, link: string, topics?: readonly string[]): Promise<void> {
  const sinceMs = Date.now()
  const read = async () => {
    if (!topics) return ((await rest.call('GET', `/links/${link}`)) as LinkData).recovery_point
    const path = `/links/${link}/mirrors:failover?validate_only=true`
    return ((await rest.call('POST', path, { mirror_topic_names: topics })) as AlterMirrorsResponse).data[0]
      ?.recovery_point
  }
  await eventually(
    async () => {
      const point = await read()
      ok((point?.time_ms ?? 0) > sinceMs, JSON.stringify(point))
    },
    { intervalMs: 250 },
  )
}
