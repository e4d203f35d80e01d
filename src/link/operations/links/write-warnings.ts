/** Warns when forwarding is turned on for a link whose principal may not write to the sources of its mirrors. */
import { unwritableOf } from '../../../core/vocabulary/cluster-metadata.ts'
import { CheckList } from '../../api/check-list.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { checkWrites } from '../../remote/checks/write-check.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'

/** A source that is down must not hold up the change. */
const CHECK_MS = 5000

export async function writeWarnings(
  { desired, runtime, clock }: Pick<OperationContext, 'desired' | 'runtime' | 'clock'>,
  before: LinkRecord,
  configs: LinkConfigs,
): Promise<string[]> {
  if (forwardsProduce(before.configs) || !forwardsProduce(configs.overrides)) return []
  const names = desired
    .mirrorsOf(before.linkId)
    .flatMap(({ state, sourceTopic }) => (state === 'STOPPED' ? [] : sourceTopic))
  if (names.length === 0) return []
  const late = new AbortController()
  const timer = clock.after(CHECK_MS, () => late.abort())
  const { source } = runtime(before.linkId) ?? {}
  const topics = await source?.describeTopics(names, late.signal).catch(() => undefined)
  const checks = new CheckList()
  await checkWrites(checks, topics && unwritableOf(topics), { source, signal: late.signal })
  timer.cancel()
  return checks.warnings
}
