/** The node's part of `lockstep export` and `lockstep apply`: it reads and checks definitions, and changes nothing. */

import { mapAll, mapBounded } from '../../../core/async/bounded-work.ts'
import { OperationalError } from '../../../core/errors.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { CheckedDefinition, DefinitionRequest, LinkDefinition } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { declaredConfigs, parseDeclaredConfigs } from '../../config/declared-configs.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { copiedTopicConfigs } from '../../config/topic-rules.ts'
import type { SecretBox } from '../../ports/index.ts'
import { nameIsFree, requireMet } from '../../remote/topics/topic-conditions.ts'
import { nameOwner } from '../../remote/topics/topic-facts.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { assertSupported } from '../../state/abilities.ts'
import { tryCreation } from '../mirrors/create-mirror.ts'
import { mirrorNameOf, planMirror, previewMirror } from '../mirrors/plan-mirror.ts'
import { previewRetention } from '../mirrors/retention-change.ts'
import { takenNames } from './auto-create-preview.ts'
import { checkSchemaChanges } from './check-schema-changes.ts'
import { CONNECTION_KEY, dialsSource, type PlannedLinkContext, withPlannedLink } from './planned-link.ts'
import { returningTopic } from './source-topics.ts'

type Context = PlannedLinkContext & Pick<OperationContext, 'secrets'>

const CONCURRENT_CHECKS = 256

export function definitionOf(stored: ReadonlyMap<string, string>, secrets: SecretBox | undefined): LinkDefinition {
  return {
    configs: declaredConfigs(stored, secrets),
    syncedTopicConfigs: [...copiedTopicConfigs(new LinkConfigs(stored))],
  }
}

/** The link need not exist. The source is contacted only if necessary, so that a failover works without it. */
export async function checkDefinition(context: Context, request: DefinitionRequest): Promise<CheckedDefinition> {
  const existing = context.desired.linkByName(request.name)
  const configs = parseDeclaredConfigs(request.configs, existing?.configs ?? new Map(), context.secrets)
  assertSupported(context.destination, configs)
  if (existing) checkSchemaChanges(existing, configs)
  const wanted = definitionOf(configs.overrides, context.secrets)
  const current = existing ? declaredConfigs(existing.configs, context.secrets) : wanted.configs
  const reconnects = [...current.keys(), ...wanted.configs.keys()].some(
    key => CONNECTION_KEY.test(key) && current.get(key) !== wanted.configs.get(key),
  )
  const needsSource = request.newMirrors.length > 0 || (dialsSource(configs) && reconnects)
  const recreatedTopics = [...request.deletedTopics].filter(
    topic => existing && returningTopic(context, { link: existing, configs }, topic),
  )
  const checks = needsSource ? await checkAtSource(context, request, configs) : []
  const synced = copiedTopicConfigs(configs)
  const deletions = await mapAll([...(request.mirrorConfigs ?? [])], ([topic, own]) =>
    previewRetention(context, topic, { synced, configs: own }),
  )
  const mirrorPreviews = [...deletions.flat(), ...checks.flatMap(({ preview }) => preview)]
  const isListed =
    configs.must('link.mode') !== 'SOURCE' &&
    configs.must('auto.create.mirror.topics.enable') &&
    !configs.must('cluster.link.paused')
  const taken = isListed ? await takenNames(context, { name: request.name, configs }) : []
  const conflictingTopics = taken?.filter(topic => !request.deletedTopics.has(topic)) ?? null
  return {
    ...wanted,
    recreatedTopics,
    conflictingTopics,
    mirrorErrors: checks.map(({ error }) => error),
    mirrorPreviews,
  }
}

/** Connects with the new properties, and runs the checks of a mirror's creation for each new mirror. */
async function checkAtSource(
  context: Context,
  { name, newMirrors, deletedTopics }: DefinitionRequest,
  configs: LinkConfigs,
): Promise<{ error: string | null; preview: readonly Warning[] }[]> {
  if (configs.must('link.mode') === 'SOURCE') throw linkError('LINK_IS_SOURCE_SIDE', { link: name })
  await context.destination.refreshTopics()
  return await withPlannedLink(context, { name, configs }, async ({ link, source, status }) => {
    return await mapBounded(newMirrors, CONCURRENT_CHECKS, async mirror => {
      try {
        const mirrorTopic = mirrorNameOf(mirror, configs)
        const isReplaced = deletedTopics.has(mirrorTopic)
        if (!isReplaced) requireMet(nameIsFree(mirrorTopic, nameOwner(context, mirrorTopic)))
        const { creation } = await planMirror(context, { link, configs, source, status, mirrorTopic }, mirror)
        // A controller checks neither configs nor replicas under a name that is still taken.
        const freeName = isReplaced ? `${mirrorTopic.slice(0, 230)}-replacement` : mirrorTopic
        const refusals = await tryCreation(context, { ...creation, mirrorTopic: freeName })
        return {
          error: null,
          preview: [
            ...(await previewMirror(context, { link, source }, creation, { validateOnly: true })),
            ...coded('CONFIG_NOT_RESTORED', ...refusals),
          ],
        }
      } catch (error) {
        if (error instanceof OperationalError) return { error: error.message, preview: [] }
        throw error
      }
    })
  })
}
