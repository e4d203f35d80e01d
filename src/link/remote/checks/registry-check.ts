/** The preflight check of the schema registries. */
import { messageOf } from '../../../core/errors.ts'
import type { CheckList } from '../../api/check-list.ts'
import { linkError } from '../../api/errors.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { schemaSyncSettings } from '../../config/schema-settings.ts'
import type { OpenSchemaSync } from '../../ports/index.ts'

export async function checkRegistries(
  checks: CheckList,
  open: OpenSchemaSync | undefined,
  configs: LinkConfigs,
): Promise<void> {
  if (!configs.must('schema.sync.enable')) return checks.skipped('SCHEMA_REGISTRIES', 'The link does not sync schemas.')
  const sync = open?.(schemaSyncSettings(configs))
  try {
    if (!sync) throw new Error('this node cannot connect to schema registries')
    await sync.preflight(new AbortController().signal)
    checks.passed('SCHEMA_REGISTRIES', "Both registries respond, and the destination's keeps schema ids.")
  } catch (error) {
    checks.failed('SCHEMA_REGISTRIES', linkError('SCHEMA_REGISTRY_UNUSABLE', { reason: messageOf(error) }, error))
  } finally {
    sync?.close()
  }
}
