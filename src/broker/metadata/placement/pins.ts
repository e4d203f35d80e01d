/**
 * The partitions that an operator has moved to a node, and that the balancer keeps there. A node has one dynamic broker
 * config for each such topic. Its value is a hexadecimal bit mask of the partitions, because Kafka limits its length.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { ConfigResourceType, configOverrides, type MetadataImage, type TopicImage } from '../metadata-image.ts'
import { nodeConfigs } from './node-configs.ts'

const PREFIX = 'lockstep.node.pinned.'

function maskOf(image: MetadataImage, node: number, topicId: Uuid): bigint {
  const configs = configOverrides(image, { type: ConfigResourceType.BROKER, name: String(node) })
  const value = configs.get(PREFIX + topicId) ?? ''
  return /^[0-9a-f]+$/.test(value) ? BigInt(`0x${value}`) : 0n
}

/** Returns a lookup of the node, among `nodes`, to which a partition of the topic is pinned. */
export function pinsOf(
  image: MetadataImage,
  nodes: readonly number[],
  topicId: Uuid,
): (partition: number) => number | undefined {
  const masks = nodes.map(node => ({ node, mask: maskOf(image, node, topicId) })).filter(({ mask }) => mask > 0n)
  return partition => masks.find(({ mask }) => (mask >> BigInt(partition)) & 1n)?.node
}

export interface PinRequest {
  /** Null removes the pins. */
  readonly node: number | null
  readonly topics: readonly TopicImage[]
  /** Default: all partitions. */
  readonly partition?: number | undefined
}

/** What the request changes in the configs of `holder`. */
export function pinChanges(
  image: MetadataImage,
  holder: number,
  { node, topics, partition }: PinRequest,
): [key: string, value: string | null][] {
  const changes: [string, string | null][] = []
  for (const { id, partitions } of topics) {
    if (partition !== undefined && partition >= partitions.length) continue
    const selected = partition === undefined ? (1n << BigInt(partitions.length)) - 1n : 1n << BigInt(partition)
    const before = maskOf(image, holder, id)
    const after = holder === node ? before | selected : before & ~selected
    if (after !== before) changes.push([PREFIX + id, after === 0n ? null : after.toString(16)])
  }
  return changes
}

/** Removes the node's pins of the topics that are deleted or for which `isOver` holds. */
export const pinRemovals = (
  image: MetadataImage,
  node: number,
  isOver: (topic: TopicImage) => boolean,
): [key: string, value: null][] =>
  nodeConfigs(image, node).flatMap(([key]): [string, null][] => {
    const topic = image.topics.get(key.slice(PREFIX.length) as Uuid)
    return key.startsWith(PREFIX) && (!topic || isOver(topic)) ? [[key, null]] : []
  })
