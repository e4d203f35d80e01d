/**
 * What the nodes keep in the dynamic broker configs of a node. The metadata log orders these with the reassignments,
 * every node sees them without a link coordinator, and Kafka brokers ignore them.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { Controller } from '../controller-port.ts'
import { ConfigResourceType, configOverrides, type MetadataImage } from '../metadata-image.ts'

/** What a partition needs after a first reassignment. Any node sends it if the one that planned it dies. */
export type FollowUp = { readonly topicId: Uuid; readonly partition: number } & (
  | /** The replicas that it must have once the removal has completed. */ {
      readonly replicas: readonly number[]
    }
  | /** A Kafka broker that is the preferred leader only to start a leader epoch. */ { readonly briefLeader: number }
)

const PREFIX = 'lockstep.node.'
const FOLLOW_UP = /^lockstep\.node\.(replicas|leader)\.([\w-]+)\.(\d+)$/

export const followUpKey = (followUp: FollowUp): string =>
  `${PREFIX}${'replicas' in followUp ? 'replicas' : 'leader'}.${followUp.topicId}.${followUp.partition}`

export const followUpValue = (followUp: FollowUp): string =>
  String('replicas' in followUp ? followUp.replicas : followUp.briefLeader)

export const nodeConfigs = (image: MetadataImage, node: number): [key: string, value: string][] =>
  [...configOverrides(image, { type: ConfigResourceType.BROKER, name: String(node) })].filter(([key]) =>
    key.startsWith(PREFIX),
  )

export function followUpsOf(image: MetadataImage, node: number): FollowUp[] {
  return nodeConfigs(image, node).flatMap(([key, value]): FollowUp[] => {
    const [, kind, topicId, partition] = FOLLOW_UP.exec(key) ?? []
    if (topicId === undefined || !/^\d+(,\d+)*$/.test(value)) return []
    const about = { topicId: topicId as Uuid, partition: Number(partition) }
    const replicas = value.split(',').map(Number)
    return [kind === 'replicas' ? { ...about, replicas } : { ...about, briefLeader: Number(value) }]
  })
}

/** A null value deletes the config. The node must be registered. Resolves to the controller's reason if it refuses. */
export async function alterNodeConfigs(
  controller: Pick<Controller, 'incrementalAlterConfigs'>,
  node: number,
  values: readonly (readonly [key: string, value: string | null])[],
): Promise<string | undefined> {
  if (values.length === 0) return undefined
  const resource = { type: ConfigResourceType.BROKER, name: String(node) }
  const changes = values.map(([key, value]) => ({ key, operation: value === null ? 'delete' : 'set', value }) as const)
  const [response] = await controller.incrementalAlterConfigs([{ resource, changes }], { validateOnly: false })
  const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage } = response ?? {}
  return errorCode === ErrorCode.NONE ? undefined : (errorMessage ?? errorName(errorCode))
}
