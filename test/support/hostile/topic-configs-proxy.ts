/** A proxy that replaces the configs in a broker's DescribeConfigs responses, to imitate another vendor's server. */

import { ConfigSource } from '../../../src/broker/metadata/config-resolution.ts'
import { frameOf } from '../../../src/kafka/network/fakes/raw-client.ts'
import { DescribeConfigsApi } from '../../../src/kafka/protocol/messages/32-describe-configs.ts'
import { BrokerProxy } from './broker-proxy.ts'
import { eachFrame } from './hidden-apis-proxy.ts'

/** Listens on `port` and forwards to `target`. Every resource reports exactly `configs`, as defaults. */
export function startTopicConfigsProxy(
  port: number,
  target: number,
  configs: Readonly<Record<string, string>>,
): Promise<BrokerProxy> {
  const entries = Object.entries(configs).map(([name, value]) => ({
    name,
    value,
    readOnly: false,
    isSensitive: false,
    configSource: ConfigSource.DEFAULT,
    synonyms: [],
  }))
  return BrokerProxy.start(port, target, ({ client, broker }) => {
    const versionsByCorrelationId = new Map<number, number>()
    eachFrame(client, frame => {
      if (frame.readInt16BE(0) === DescribeConfigsApi.key)
        versionsByCorrelationId.set(frame.readInt32BE(4), frame.readInt16BE(2))
      broker.write(frameOf(frame))
    })
    eachFrame(broker, frame => {
      const version = versionsByCorrelationId.get(frame.readInt32BE(0))
      if (version === undefined) return client.write(frameOf(frame))
      const header = frame.subarray(0, DescribeConfigsApi.responseHeaderVersion(version) >= 1 ? 5 : 4)
      const response = DescribeConfigsApi.response.decode(frame.subarray(header.length), version)
      const results = response.results.map(result => ({ ...result, configs: entries }))
      return client.write(frameOf(header, DescribeConfigsApi.response.encode({ ...response, results }, version)))
    })
  })
}
