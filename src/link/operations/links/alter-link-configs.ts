/** Changes the properties of a running link, and applies them to its connections and mirrors at once. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import type { AlterLinkOptions, AlterLinkReport, LinkConfigChange } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { type AlteredConfigs, alterConfigs } from '../../config/alter-configs.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { copiedTopicConfigs } from '../../config/topic-rules.ts'
import { checkSetChanges } from '../../consistency/cut-guards.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import { assertSupported } from '../../state/abilities.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type AcceptingContext, acceptOwnRetention } from '../mirrors/accept-log-starts.ts'
import { assertDeletionsAccepted, deletionWarnings } from '../mirrors/retention-change.ts'
import { previewAutoCreation } from './auto-create-preview.ts'
import { checkSchemaChanges } from './check-schema-changes.ts'
import { forwardingWarnings } from './forwarding-warnings.ts'
import type { PlannedLinkContext } from './planned-link.ts'
import { CONNECTION_KEY, connectionError, dialsSource } from './planned-link.ts'
import { selectionWarnings } from './selection-warnings.ts'
import { writeWarnings } from './write-warnings.ts'

type Changes = readonly LinkConfigChange[]
type Decided = Omit<AlteredConfigs, 'warnings'> & AlterLinkReport

/** Resolves when the new properties are in effect. Rejects, and changes nothing, if any of them is invalid. */
export async function alterLinkConfigs(
  context: PlannedLinkContext &
    AcceptingContext &
    Pick<OperationContext, 'linkChanges' | 'secrets' | 'nodes' | 'runtime'>,
  subject: { link: string; changes: Changes | ((present: LinkRecord['configs']) => Changes) },
  options: AlterLinkOptions,
): Promise<AlterLinkReport> {
  const link = requireLink(context, subject.link)
  const changesTo = ({ configs }: LinkRecord): Changes =>
    typeof subject.changes === 'function' ? subject.changes(configs) : subject.changes
  const decide = (current: LinkRecord): Decided => decided(current, changesTo(current), context)
  let altered = decide(link)
  const isTried = dialsSource(altered.configs) && changesTo(link).some(({ name }) => CONNECTION_KEY.test(name))
  const refusal = isTried && (await connectionError(context, { name: link.name, configs: altered.configs }))
  const failure = `A connection with the new properties fails: ${refusal}`
  if (refusal && (await isWorking(context, link)))
    assertAccepted(
      options,
      coded(
        'SOURCE_CONNECTION',
        `${failure.replace(/\.$/, '')}. Mirroring would stop, so the link keeps its present properties.`,
      ),
    )
  const synced = copiedTopicConfigs(altered.configs)
  const mirrors = context.desired.mirrorsOf(link.linkId).filter(hasRemotePrimary)
  const deletions = (await mapAll(mirrors, record => deletionWarnings(context, record, { synced }))).flat()
  if (!options.validateOnly) {
    assertDeletionsAccepted(options, deletions)
    const keepsSourceRecords = (record: MirrorRecord): boolean =>
      context.topicConfigs.retentionOf(record).keepsSourceRecords
    const limited = mirrors.filter(record => !keepsSourceRecords(record))
    await mapAll(mirrors, record => context.topicConfigs.recordCopiedRetention(record, { synced }))
    const updated = await context.linkChanges.update(link.linkId, current => {
      altered = decide(current)
      return isSame(current.configs, altered.configs.overrides)
        ? current
        : { ...current, configs: altered.configs.overrides }
    })
    if (!updated) throw linkError('LINK_NOT_FOUND', { link: link.name })
    const keys = changesTo(link).map(({ name }) => name)
    context.logger.info('link properties changed', { link: link.name, keys, cleared: altered.cleared })
    await context.reconcile()
    await acceptOwnRetention(context, limited.filter(keepsSourceRecords))
  }
  const previews =
    options.validateOnly && !refusal ? await previewAutoCreation(context, { ...link, configs: altered.configs }) : []
  const ofWrites = await writeWarnings(context, link, altered.configs)
  const ofSelection = await selectionWarnings(context, link, altered.configs)
  return {
    ...(isTried && { isConnected: !refusal }),
    warnings: [
      ...coded('LINK_CHECK', refusal && failure),
      ...deletions,
      ...altered.warnings,
      ...coded('LINK_CHECK', ...ofWrites, ...ofSelection),
      ...previews,
    ],
    cleared: altered.cleared,
  }
}

/** An active link has open connections, which keep working after the source has revoked their password. */
async function isWorking(
  context: PlannedLinkContext,
  { linkId, name, configs: overrides }: LinkRecord,
): Promise<boolean> {
  if (context.runtime(linkId)?.health.state === 'ACTIVE') return true
  const configs = new LinkConfigs(overrides)
  return dialsSource(configs) && (await connectionError(context, { name, configs })) === undefined
}

function decided(
  link: LinkRecord,
  changes: Changes,
  { secrets, destination, desired, runtime }: Pick<OperationContext, 'secrets' | 'destination' | 'desired' | 'runtime'>,
): Decided {
  if (link.deletingSinceMs !== undefined) throw linkError('LINK_BEING_DELETED', { link: link.name })
  const altered = alterConfigs(new LinkConfigs(link.configs), changes, secrets)
  assertSupported(destination, altered.configs)
  const ofForwarding = forwardingWarnings(destination, altered.configs, desired.mirrorsOf(link.linkId))
  const ofProperties = coded('LINK_PROPERTY', ...altered.warnings, ...checkSchemaChanges(link, altered.configs))
  const ofSets = checkSetChanges(desired, { ...link, configs: altered.configs.overrides }, runtime(link.linkId)?.health)
  return { ...altered, warnings: [...ofProperties, ...ofSets, ...coded('FORWARDING_RISK', ...ofForwarding)] }
}

const isSame = (a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean =>
  a.size === b.size && [...a].every(([key, value]) => b.get(key) === value)
