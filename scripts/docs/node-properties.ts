/** docs/generated/node-properties.md: Lockstep's own properties of a node and those of Kafka that have an effect. */

import { ownDefaults } from '../../src/broker/metadata/applied-properties.ts'
import { brokerConfigs } from '../../src/broker/metadata/broker-configs.ts'
import type { KafkaProperty } from '../../src/broker/metadata/kafka-property.ts'
import { type ConfigRow, rangeText } from '../../src/core/config-rows.ts'
import { ownProperties } from '../../src/node/own-properties.ts'
import { defaultText } from './config-text.ts'
import { code, type Page, plain, table } from './markdown.ts'

/** Where and how a Kafka property may change while the node runs. */
const DYNAMIC = { broker: 'per broker', cluster: 'per broker or cluster-wide' } as const

/** The page. */
export function nodePropertiesPage(): Page {
  const own = Object.entries<ConfigRow<unknown>>(ownProperties as unknown as Record<string, ConfigRow<unknown>>)
  const configs = [...brokerConfigs.values()]
  const applied = configs.filter(config => config.applied)
  return {
    name: 'node-properties.md',
    title: 'Node properties',
    sources: [
      'src/node/own-properties.ts',
      'src/broker/metadata/broker-configs.ts',
      'src/broker/metadata/applied-properties.ts',
    ],
    body: [
      'Set these properties in the file passed to `lockstep server --config FILE`.',
      '## Lockstep properties',
      table(
        ['property', 'type', 'default', 'allowed', 'meaning'],
        own.map(([name, row]) => [code(name), row.type, defaultText(row), plain(row.allowed ?? ''), plain(row.doc)]),
      ),
      '## Client mode',
      '`destination.bootstrap.servers` selects client mode. Every connection and security property of a link can be ' +
        'set with the prefix `destination.`. The node requires `lockstep.secret.key.file`, and rejects `listeners`, ' +
        '`process.roles` and `authorizer.class.name`. If `super.users` is set, other REST users may only describe. ' +
        'Give it the same value on all nodes, because the link coordinator authorizes requests about links. ' +
        "Set `allow.everyone.if.no.acl.found` as on the destination's brokers.",
      '## Kafka properties',
      `A node applies ${applied.length} of Kafka's properties. It ignores the other ` +
        `${configs.length - applied.length} properties of Kafka 4.3.1 with one warning, ` +
        `so you can reuse a broker's file. It rejects unknown names and suggests the closest match.`,
      table(
        ['property', 'type', 'default', 'allowed', 'dynamic update', 'meaning'],
        applied.map(({ name, property, row }) => [
          code(name),
          property.type,
          code(ownDefaults[name] ?? property.default ?? ''),
          plain(allowedText(property)),
          property.dynamic === undefined ? '' : DYNAMIC[property.dynamic],
          plain(row.doc),
        ]),
      ),
    ].join('\n\n'),
  }
}

function allowedText(property: KafkaProperty): string {
  const { values, itemForm, also } = property
  if (values !== undefined) return values.join(', ')
  if (itemForm !== undefined) return itemForm.words
  const range = rangeText(property)
  return range !== undefined && also !== undefined ? `${range}, or ${also}` : (range ?? '')
}
