/**
 * DescribeConfigs (32), versions 1–4; the dispatch table calls it.
 *
 * 1: baseline, sources and synonyms. 3: types and documentation. 4: flexible.
 *
 * Topics (2): every topic config with its effective value. Broker (4): with this node's id everything, with the empty
 * name only what is set for all brokers. Broker loggers (8): the levels of this node's log. Groups (32) and client
 * metrics (16): every config of theirs, whether or not there is such a group. Values of sensitive properties are never
 * told.
 *
 * A joined node returns a Kafka broker's response for topics, groups and client metrics. If none responds or the node
 * lacks the permission, it computes one from the brokers' defaults. If those are unknown too, the result is an error.
 *
 * Needs DESCRIBE_CONFIGS on the topic or group, for everything else on the cluster. A request for only the broker
 * config `rest.advertised.listeners` needs DESCRIBE on the cluster, like the REST API's list of nodes.
 */

import { REST_URL_CONFIG } from '../../../kafka/network/rest-discovery.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  DescribeConfigsApi,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
} from '../../../kafka/protocol/messages/32-describe-configs.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import {
  type ConfigLayers,
  ConfigSource,
  configLayers,
  type DescribedConfig,
  describeBrokerConfigs,
  describeClientMetricsConfigs,
  describeDefaultBrokerConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
  trueLayers,
} from '../../metadata/config-resolution.ts'
import { configTypeOnWire } from '../../metadata/kafka-property.ts'
import { type ConfigResource, ConfigResourceType, configOverrides, topicByName } from '../../metadata/metadata-image.ts'
import { topicNameProblem } from '../../metadata/topic-names.ts'
import { CLUSTER_NAME, requireAllowed } from '../authorization.ts'
import { requireConfigAccess } from '../config-access.ts'
import { type BrokerContext, handlerOf, RequestFailure, type RequestOrigin } from '../handler.ts'
import { asKafkaBrokers } from '../joined/described-configs.ts'
import { describeLoggers } from '../logger-configs.ts'

type Resource = DescribeConfigsRequest['resources'][number]
type ResourceResponse = Input<typeof DescribeConfigsResponse>['results'][number]

export const describeConfigs = handlerOf(DescribeConfigsApi, {
  versions: { min: 1, max: 4 },
  async handle(broker, request, origin) {
    const results = request.resources.map(resource => responseFor(broker, { request, resource, origin }))
    return { throttleTimeMs: 0, results: await asKafkaBrokers(broker, { request, results, image: origin.image }) }
  },
  failed: (request, errorCode) => ({
    throttleTimeMs: 0,
    results: request.resources.map(resource => refused(resource, errorCode, null)),
  }),
})

const refused = (resource: Resource, errorCode: number, errorMessage: string | null): ResourceResponse => ({
  errorCode,
  errorMessage,
  resourceType: resource.resourceType,
  resourceName: resource.resourceName,
  configs: [],
})

interface RequestedResource {
  readonly request: DescribeConfigsRequest
  readonly resource: Resource
  readonly origin: RequestOrigin
}

function responseFor(broker: BrokerContext, requested: RequestedResource): ResourceResponse {
  const { request, resource } = requested
  try {
    return {
      ...refused(resource, ErrorCode.NONE, null),
      configs: describe(broker, requested).map(config => ({
        name: config.name,
        value: config.value,
        readOnly: config.readOnly,
        configSource: config.source,
        isSensitive: config.sensitive,
        synonyms: request.includeSynonyms ? config.synonyms.map(synonym => ({ ...synonym })) : [],
        configType: config.type,
        documentation: request.includeDocumentation ? config.doc : null,
      })),
    }
  } catch (error) {
    if (error instanceof RequestFailure) return refused(resource, error.errorCode, error.message)
    throw error
  }
}

function describe(broker: BrokerContext, { resource, origin }: RequestedResource): DescribedConfig[] {
  const { resourceType: type, resourceName: name } = resource
  const { image } = origin
  if (type === ConfigResourceType.BROKER && name !== '' && resource.configurationKeys?.join() === REST_URL_CONFIG)
    return [describeRestUrl(broker, origin, name)]
  requireConfigAccess(broker, origin, { resource: { type, name }, operation: 'DESCRIBE_CONFIGS' })
  // An empty list of keys means all, as null does.
  const keys = resource.configurationKeys?.length ? resource.configurationKeys : null
  const own = { brokerId: broker.brokerId, file: broker.settings.file }
  const defaults = type === ConfigResourceType.BROKER ? undefined : broker.joined?.brokerConfigs?.defaults(type)
  const from = defaults && 'file' in defaults ? defaults : own
  switch (type) {
    case ConfigResourceType.TOPIC: {
      const problem = topicNameProblem(name)
      if (problem) throw new RequestFailure(ErrorCode.INVALID_TOPIC_EXCEPTION, problem)
      const topic = topicByName(image, name)
      if (!topic) throw new RequestFailure(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Topic ${name} does not exist.`)
      const layers = configLayers(image, { ...from, topic: name })
      return describeTopicConfigs(trueLayers(layers, broker.joined?.trueTopicConfigs(topic.id)), keys)
    }
    case ConfigResourceType.BROKER:
      return describeBroker(broker, { name, keys, layers: configLayers(image, from) })
    case ConfigResourceType.CLIENT_METRICS:
      return describeClientMetricsConfigs(configOverrides(image, named(resource)), keys)
    case ConfigResourceType.GROUP:
      return describeGroupConfigs(configOverrides(image, named(resource)), configLayers(image, from), keys)
    case ConfigResourceType.BROKER_LOGGER:
      checkBrokerId(broker, name, false)
      return describeLoggers(broker.loggers, keys)
    default:
      throw new RequestFailure(ErrorCode.INVALID_REQUEST, `Unsupported resource type: ${type}`)
  }
}

function describeRestUrl(broker: BrokerContext, origin: RequestOrigin, brokerName: string): DescribedConfig {
  requireAllowed(broker, origin, { operation: 'DESCRIBE', resource: 'CLUSTER', name: CLUSTER_NAME })
  checkBrokerId(broker, brokerName, true)
  return {
    name: REST_URL_CONFIG,
    value: broker.settings.restUrl ?? null,
    source: ConfigSource.STATIC_BROKER,
    type: configTypeOnWire.list,
    readOnly: true,
    sensitive: false,
    synonyms: [],
    doc: 'URL of the REST API of this Lockstep node.',
  }
}

function describeBroker(
  broker: BrokerContext,
  requested: { readonly name: string; readonly keys: readonly string[] | null; readonly layers: ConfigLayers },
): DescribedConfig[] {
  const { name, keys, layers } = requested
  if (name === '') return describeDefaultBrokerConfigs(layers, keys)
  checkBrokerId(broker, name, true)
  return describeBrokerConfigs(layers, keys)
}

/** `orEmpty`: the empty name means all brokers. */
function checkBrokerId({ brokerId }: BrokerContext, name: string, orEmpty: boolean): void {
  if (!/^-?\d+$/.test(name))
    throw new RequestFailure(ErrorCode.INVALID_REQUEST, `Broker id must be an integer, but it is: ${name}`)
  if (Number(name) !== brokerId)
    throw new RequestFailure(
      ErrorCode.INVALID_REQUEST,
      `Unexpected broker id, expected ${brokerId}${orEmpty ? ' or empty string,' : ''} but received ${name}`,
    )
}

function named({ resourceType: type, resourceName: name }: Resource): ConfigResource {
  if (name === '') throw new RequestFailure(ErrorCode.INVALID_REQUEST, 'The resource name must not be empty')
  return { type, name }
}
