/**
 * Controller commands for one topic, partition or ACL. Concurrent calls share a request, and each gets its own result.
 */

import type { AclEntry } from '../../broker/metadata/acl.ts'
import type { ClusterCommands, NamedPartition, Reassignment } from '../../broker/metadata/cluster-commands.ts'
import type {
  ApiError,
  ConfigAlteration,
  Controller,
  CreatedTopic,
  NewTopic,
  PartitionGrowth,
} from '../../broker/metadata/controller-port.ts'
import { ConfigResourceType } from '../../broker/metadata/metadata-image.ts'
import { Batcher } from '../../core/async/batcher.ts'
import { chunksOf } from '../../core/async/chunks.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'

/** Kafka's controller rejects a request that produces more than 10,000 metadata records. */
const RECORDS_MAX = 8000

export type Command<Item, Result = ApiError> = (item: Item) => Promise<Result>
export type PartitionCommand<Item> = Command<Item, ApiError & NamedPartition>
/** A null value deletes the override. Rejects with the controller's reason. */
export type AlterTopicConfigs = (topic: string, values: ReadonlyMap<string, string | null>) => Promise<void>

/** Results are matched by key, because Kafka reorders them. Without `keyOf` they are matched by position. */
export function batched<Item, Result>(
  send: (items: readonly Item[]) => Promise<readonly Result[]>,
  options: { readonly keyOf?: (value: Item | Result) => string; readonly sizeOf?: (item: Item) => number } = {},
): Command<Item, Result> {
  const keyOf = (value: Item | Result, index: number): string | number => options.keyOf?.(value) ?? index
  const sendChunks = async (items: readonly Item[]): Promise<(Result | Error)[]> => {
    const results: (Result | Error)[] = []
    try {
      for (const chunk of chunksOf<Item>(items, { sizeMax: RECORDS_MAX, sizeOf: () => 1, ...options })) {
        const byKey = new Map((await send(chunk)).map((result, index) => [keyOf(result, index), result]))
        for (const [index, item] of chunk.entries())
          results.push(byKey.get(keyOf(item, index)) ?? new Error('the controller returned no result'))
      }
    } catch (error) {
      if (!(error instanceof Error)) throw error
      // Earlier requests have taken effect, so their results stand.
      while (results.length < items.length) results.push(error)
    }
    return results
  }
  const batcher = new Batcher<Item, Result>(sendChunks, { serial: true })
  return item => batcher.call(item)
}

export function topicCreations(
  controller: Pick<Controller, 'createTopics'>,
  options: { readonly validateOnly: boolean },
): Command<NewTopic, CreatedTopic> {
  return batched<NewTopic, CreatedTopic>(
    topics => controller.createTopics(topics, { ...options, returnsThrottle: true }),
    {
      keyOf: ({ name }) => name,
      sizeOf: ({ partitions, assignments, configs }) => 1 + Math.max(partitions, assignments.size) + configs.size,
    },
  )
}

/** Does not wait for the mutation quota, because a stop waits for this command. The partition sync retries. */
export const topicGrowths = (controller: Pick<Controller, 'createPartitions'>): Command<PartitionGrowth> =>
  batched<PartitionGrowth, ApiError & { readonly name: string }>(
    topics => controller.createPartitions(topics, { validateOnly: false, returnsThrottle: true }),
    { keyOf: ({ name }) => name, sizeOf: ({ newCount }) => newCount },
  )

export function configRequests(
  controller: Pick<Controller, 'incrementalAlterConfigs'>,
  options: { readonly validateOnly: boolean },
  type: ConfigAlteration['resource']['type'] = ConfigResourceType.TOPIC,
): (...request: Parameters<AlterTopicConfigs>) => Promise<ApiError> {
  const alter = batched<ConfigAlteration, ApiError & Pick<ConfigAlteration, 'resource'>>(
    alterations => controller.incrementalAlterConfigs(alterations, options),
    { keyOf: ({ resource }) => resource.name, sizeOf: ({ changes }) => changes.length },
  )
  return (name, values) =>
    alter({
      resource: { type, name },
      changes: [...values].map(([key, value]) => ({ key, operation: value === null ? 'delete' : 'set', value })),
    })
}

export function configAlterations(controller: Pick<Controller, 'incrementalAlterConfigs'>): AlterTopicConfigs {
  const alter = configRequests(controller, { validateOnly: false })
  return async (name, values) =>
    requireSuccess(await alter(name, values), `${[...values.keys()].join(', ')} could not be set`)
}

const byPartition = { keyOf: ({ topic, partition }: NamedPartition): string => `${topic}-${partition}` }

export const reassignments = (
  cluster: Pick<ClusterCommands, 'alterPartitionReassignments'>,
): PartitionCommand<Reassignment> =>
  batched<Reassignment, ApiError & NamedPartition>(moves => cluster.alterPartitionReassignments(moves), byPartition)

export const preferredElections = (cluster: Pick<ClusterCommands, 'electLeaders'>): PartitionCommand<NamedPartition> =>
  batched<NamedPartition, ApiError & NamedPartition>(named => cluster.electLeaders('preferred', named), byPartition)

export const aclCreations = (acls: Controller['acls']): Command<AclEntry> => batched(all => acls.createAcls(all))

export const aclDeletions = (acls: Controller['acls']): Command<AclEntry> => batched(all => acls.deleteAcls(all))

/** Throws an Error whose `cause` is the error code. */
export function requireSuccess({ errorCode, errorMessage }: ApiError, failure: string): void {
  if (errorCode !== ErrorCode.NONE)
    throw new Error(`${failure}: ${errorMessage ?? errorName(errorCode)}`, { cause: errorCode })
}
