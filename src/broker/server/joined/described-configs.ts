/**
 * Makes a joined node's DescribeConfigs results those of a Kafka broker, since clients send the request to any broker.
 */

import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from '../../../kafka/protocol/messages/32-describe-configs.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import { ConfigResourceType, type MetadataImage } from '../../metadata/metadata-image.ts'
import type { BrokerContext } from '../handler.ts'

type Result = Input<typeof DescribeConfigsResponse>['results'][number]

const { TOPIC, GROUP, CLIENT_METRICS } = ConfigResourceType
const CLUSTER_WIDE: ReadonlySet<number> = new Set([TOPIC, GROUP, CLIENT_METRICS])

interface Described {
  readonly request: DescribeConfigsRequest
  /** The node's own results, in the order of the request. */
  readonly results: readonly Result[]
  readonly image: MetadataImage
}

/** Only resources that the client may describe are passed on, because the broker sees the node's principal. */
export async function asKafkaBrokers(
  { joined }: BrokerContext,
  { request, results, image }: Described,
): Promise<Result[]> {
  const brokers = joined?.brokerConfigs
  const isPassedOn = (result: Result | undefined): boolean =>
    result?.errorCode === ErrorCode.NONE && CLUSTER_WIDE.has(result.resourceType)
  const resources = request.resources.filter((_, index) => isPassedOn(results[index]))
  if (!brokers || resources.length === 0) return [...results]
  // Read before the request: the fence may be removed while the broker's response, which shows it, is in flight.
  const fenced = results.map(({ resourceType, resourceName }) => {
    const topicId = resourceType === TOPIC ? image.topicIds.get(resourceName) : undefined
    return topicId && joined.trueTopicConfigs(topicId)
  })
  const byResource = Map.groupBy(await brokers.describe({ ...request, resources }), keyOf)
  return results.map((own, index) => {
    if (!isPassedOn(own)) return own
    const theirs = byResource.get(keyOf(own))?.shift()
    const intended = fenced[index]
    const defaults = brokers.defaults(own.resourceType)
    const isInherited = ({ name }: { readonly name: string }) => (intended?.get(name) ?? null) === null
    const isServed = theirs?.errorCode === ErrorCode.NONE
    const computed = isServed ? own.configs.filter(({ name }) => intended?.has(name)) : own.configs
    if ('unknown' in defaults && own.resourceType !== CLIENT_METRICS && computed.some(isInherited))
      return { ...own, errorCode: ErrorCode.BROKER_NOT_AVAILABLE, errorMessage: defaults.unknown, configs: [] }
    if (!isServed) return own
    return {
      ...theirs,
      configs: theirs.configs.map(config => computed.find(({ name }) => name === config.name) ?? config),
    }
  })
}

const keyOf = ({ resourceType, resourceName }: Pick<Result, 'resourceType' | 'resourceName'>): string =>
  `${resourceType} ${resourceName}`
