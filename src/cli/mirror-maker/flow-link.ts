/** Makes the entry of a links file from one flow of MirrorMaker. */
import { messageOf } from '../../core/errors.ts'
import { listed } from '../../core/listed.ts'
import type { SecretBox } from '../../core/secret-box.ts'
import { syncableTopicConfigs } from '../../link/config/config-warnings.ts'
import { parseLinkConfigs } from '../../link/config/link-configs.ts'
import { alwaysCopied } from '../../link/config/topic-rules.ts'
import { connectionConfigs } from './connection.ts'
import type { Connector, Flow } from './flow.ts'
import { isEveryName, listedName } from './java-patterns.ts'
import { type Policy, type PolicyContext, policyOf } from './replication-policy.ts'
import type { Report } from './report.ts'
import { excludedConfigs, type Selection, selectGroups, selectTopics } from './selection.ts'

type Configs = Record<string, string | boolean | number | object>

export interface ImportedLink {
  readonly name: string
  readonly configs: Configs
  readonly mirrors?: readonly string[]
}

export interface LinkOptions {
  readonly name: string
  readonly secretsDir: string
  /** Takes precedence over the flow's own. */
  readonly version: string | undefined
}

export function linkOf(flow: Flow, report: Report, { name, secretsDir, version }: LinkOptions): ImportedLink {
  const { sourceConnector, checkpointConnector } = flow
  const connector = sourceConnector ?? checkpointConnector ?? new Map()
  const kafkaVersion = version ?? flow.version?.value ?? ''
  const isBeforeKafka4 = /^[23](\.|$)/.test(kafkaVersion)
  const dropsRepeatedItems = !isBeforeKafka4 && !/^4\.[01](\.|$)/.test(kafkaVersion)
  const context = { place: flow, report, isBeforeKafka4, dropsRepeatedItems }
  const errorsOfOthers = report.errorCount
  const connection = connectionConfigs(connector, report, `${secretsDir}/${name}`)
  const errorsBefore = report.errorCount
  const policy = policyOf(connector, context)
  const topics = sourceConnector && selectTopics(sourceConnector, policy, context)
  if (sourceConnector) checkRecordHandling(sourceConnector, report)
  else report.warn(flow, 'The files have no MirrorSourceConnector for these clusters, so the link mirrors no topic.')
  const isExact = report.errorCount === errorsBefore
  if (topics?.included.length === 0 && isExact) report.warn(flow, 'The list of topics is empty.')
  const configs: Configs = {
    ...Object.fromEntries(connection),
    ...(policy.prefix !== '' && { 'cluster.link.prefix': policy.prefix }),
    ...(topics && {
      'auto.create.mirror.topics.enable': isExact,
      'auto.create.mirror.topics.filters': { topicFilters: topics.filters },
      ...creationConfigs(connector, report),
      ...topicConfigSync(connector, context),
      ...aclSync(connector, { policy, topics, isExact }, context),
    }),
    ...offsetSync(flow, context),
  }
  for (const one of [sourceConnector, checkpointConnector]) {
    report.take(one, 'enabled')
    for (const state of [report.take(one, 'state'), report.take(one, 'pause')])
      if (state && !/^(running|false)$/i.test(state.value))
        report.warn(state, 'This connector is not running, but the link will. Set cluster.link.paused to prevent that.')
    report.skipRest(one)
  }
  // A connection property that was refused would be reported again, as missing.
  if (errorsBefore === errorsOfOthers) validate(configs, context)
  return { name, configs, ...(isExact && topics?.byName.length ? { mirrors: topics.byName } : {}) }
}

function checkRecordHandling(connector: Connector, report: Report): void {
  const transforms = report.take(connector, 'transforms')
  if (transforms?.value)
    report.error(transforms, 'A link copies records unchanged, so transforms and predicates have no equivalent.')
  const isolation = report.take(connector, 'source.consumer.isolation.level', 'consumer.isolation.level')
  if (isolation?.value.toLowerCase() === 'read_committed')
    report.warn(
      isolation,
      'MirrorMaker leaves out aborted records, but a mirror has them, except in client mode. ' +
        'Set isolation.level=read_committed for the consumers of the mirrors.',
    )
  for (const key of ['key.converter', 'value.converter']) {
    const converter = report.take(connector, key)
    if (converter && !converter.value.endsWith('ByteArrayConverter'))
      report.warn(converter, `A link copies bytes unchanged, so ${key} has no equivalent.`)
  }
}

/** The state of a periodic task of MirrorMaker, and its interval as the link property `key` if the file sets one. */
function taskOf(connector: Connector, report: Report, task: { name: string; key: string; isOn: boolean }) {
  const enabled = report.take(connector, `${task.name}.enabled`)
  const interval = report.take(connector, `${task.name}.interval.seconds`)
  const seconds = Number(interval?.value)
  if (enabled && !/^(true|false)$/i.test(enabled.value)) report.error(enabled, `${enabled.name} must be true or false.`)
  if (interval && !/^[-+]?\d+$/.test(interval.value)) report.error(interval, `${interval.name} must be a whole number.`)
  const isOn = (enabled ? enabled.value.toLowerCase() === 'true' : task.isOn) && !(seconds < 0)
  const configs: Configs = seconds >= 0 ? { [task.key]: Math.min(Math.max(seconds, 1) * 1000, 2 ** 31 - 1) } : {}
  return { isOn, configs, setting: enabled ?? interval }
}

function creationConfigs(connector: Connector, report: Report): Configs {
  const refresh = taskOf(connector, report, {
    name: 'refresh.topics',
    key: 'auto.create.mirror.topics.interval.ms',
    isOn: true,
  })
  if (!refresh.isOn && refresh.setting)
    report.warn(refresh.setting, 'MirrorMaker looks for new topics only when it starts. The link keeps looking.')
  const factor = report.take(connector, 'replication.factor')
  if (factor && !/^(-1|\+?0*[1-9]\d{0,3})$/.test(factor.value))
    report.error(factor, `${factor.name} must be a whole number above 0, or -1.`)
  // MirrorMaker's default of 2 would make a mirror less durable than a source topic with three replicas.
  const replicas = Number(factor?.value ?? -1)
  const reset = report.take(connector, 'source.consumer.auto.offset.reset', 'consumer.auto.offset.reset')
  if (reset && reset.value.toLowerCase() !== 'earliest')
    report.warn(
      reset,
      'Mirrors start at the earliest offset. MirrorMaker applied this setting only when it first saw a topic, so a ' +
        'later start would leave out records that it has copied. To skip old records, set mirror.start.offset.spec.',
    )
  return { ...refresh.configs, ...(replicas > 0 && { 'mirror.replication.factor': replicas }) }
}

/** Kafka 4 has removed or hidden these, so a destination may refuse them. */
const OBSOLETE = /^(message\.format\.version|message\.downconversion\.enable|internal\.segment\.bytes)$/

function topicConfigSync(connector: Connector, context: PolicyContext): Configs {
  const { report, place } = context
  const sync = taskOf(connector, report, { name: 'sync.topic.configs', key: 'topic.config.sync.ms', isOn: true })
  if (!sync.isOn)
    report.warn(
      sync.setting ?? place,
      'MirrorMaker copies topic configs only when it creates a topic. A link keeps syncing them.',
    )
  const isExcluded = excludedConfigs(connector, context)
  const isAlways = (name: string): boolean => (alwaysCopied as readonly string[]).includes(name)
  const forced = alwaysCopied.filter(isExcluded)
  const exclusion = connector.get('config.properties.exclude') ?? connector.get('config.properties.blacklist')
  if (exclusion && forced.length > 0) report.warn(exclusion, `A link always syncs ${listed(forced)}.`)
  if (exclusion && !isExcluded('min.insync.replicas'))
    report.warn(exclusion, 'A link never syncs min.insync.replicas or other configs that are specific to each cluster.')
  const include = syncableTopicConfigs.filter(name => !isAlways(name) && !OBSOLETE.test(name) && !isExcluded(name))
  return { ...sync.configs, 'topic.config.sync.include': include }
}

/** MirrorMaker copies every DENY, and no grant that lets a client write. */
const ACL_ACCESS = [
  { permissionType: 'deny' },
  ...['read', 'describe', 'describe_configs', 'create', 'delete', 'alter', 'alter_configs'].map(operation => ({
    permissionType: 'allow',
    operation,
  })),
]
const NAMED_ACL_TOPICS_MAX = 20

function aclSync(
  connector: Connector,
  { policy, topics, isExact }: { policy: Policy; topics: Selection; isExact: boolean },
  { report, place }: PolicyContext,
): Configs {
  const sync = taskOf(connector, report, { name: 'sync.topic.acls', key: 'acl.sync.ms', isOn: true })
  if (!sync.isOn) return {}
  const warn = (text: string): void =>
    report.warn(sync.setting ?? place, `MirrorMaker syncs topic ACLs${sync.setting ? '' : ' by default'}. ${text}`)
  if (policy.prefix !== '') {
    warn('A link with a prefix cannot, so create the ACLs of the mirrors at the destination.')
    return {}
  }
  const isEverything = topics.included.some(isEveryName)
  const names = topics.included.flatMap(pattern => listedName(pattern) ?? [])
  const isNamed = names.length === topics.included.length && names.length <= NAMED_ACL_TOPICS_MAX
  // Grants for other topics could open topics of the same name at the destination.
  const isEnabled = isExact && !topics.hasExclusions && (isEverything || isNamed)
  warn(
    isEnabled
      ? 'The link skips grants of ALL, which MirrorMaker reduces to READ. ' +
          'Set acl.sync.enable to false unless both clusters have an authorizer.'
      : 'ACL filters cannot select the same topics, so acl.sync.enable is false. Review acl.filters before you enable it.',
  )
  const dotted = topics.included.find(({ patternType }) => patternType === 'REGEX')
  if (isNamed && dotted)
    warn(
      `A dot in '${dotted.name}' matches any character, as in MirrorMaker, but ACL filters take exact names. ` +
        'Add an ACL filter for each topic that has another character in place of a dot.',
    )
  const aclFilters = (isNamed ? names.map(name => ({ name })) : [{}]).flatMap(named =>
    ACL_ACCESS.map(access => ({
      resourceFilter: { resourceType: 'topic', patternType: 'literal', ...named },
      accessFilter: { ...access },
    })),
  )
  return { 'acl.sync.enable': isEnabled, ...sync.configs, 'acl.filters': { aclFilters } }
}

/** A checkpoint connector has its own copy of these, which a link cannot have. */
const SHARED_KEY =
  /^(source\.cluster\.|topics$|topics\.(exclude|blacklist)$|topic\.filter\.class$|replication\.policy\.)/

function compareConnectors(source: Connector, checkpoint: Connector, report: Report): void {
  for (const key of new Set([...source.keys(), ...checkpoint.keys()].filter(one => SHARED_KEY.test(one)))) {
    const [first, second] = [source.get(key), checkpoint.get(key)]
    const setting = second ?? (key.startsWith('replication.') ? first : undefined)
    if (!setting || first === second) continue
    if (first?.value === second?.value) report.skip(setting, 'repeated')
    else {
      report.take(checkpoint, key)
      report.warn(setting, `The two connectors differ in ${key}. The link follows the source connector.`)
    }
  }
}

function offsetSync(flow: Flow, context: PolicyContext): Configs {
  const { report } = context
  const { sourceConnector, checkpointConnector: connector } = flow
  if (!connector) {
    report.warn(
      flow,
      'The files have no MirrorCheckpointConnector for these clusters, so the link syncs no group offsets.',
    )
    return {}
  }
  if (sourceConnector && sourceConnector !== connector) compareConnectors(sourceConnector, connector, report)
  const errorsBefore = report.errorCount
  const groupFilters = selectGroups(connector, context)
  const sync = taskOf(connector, report, { name: 'sync.group.offsets', key: 'consumer.offset.sync.ms', isOn: false })
  const isOn = sync.isOn && report.take(connector, 'emit.checkpoints.enabled')?.value.toLowerCase() !== 'false'
  if (!isOn)
    report.warn(
      sync.setting ?? flow,
      'MirrorMaker does not sync group offsets with these settings, and a link writes no checkpoints. ' +
        'Set consumer.offset.sync.enable to true if consumers will move.',
    )
  return {
    'consumer.offset.sync.enable': isOn && report.errorCount === errorsBefore,
    ...sync.configs,
    'consumer.offset.group.filters': { groupFilters },
  }
}

/** Secrets are references by now, so nothing needs to be encrypted. */
export const UNSEALED: SecretBox = {
  keyId: '',
  knows: () => true,
  seal: (_key: string, text: string) => text,
  open: (_key: string, text: string) => text,
}

/** Runs the checks of a node, so that `apply` finds no further mistake. */
function validate(configs: Configs, { report, place }: PolicyContext): void {
  const texts = Object.entries(configs).map(([key, value]): [string, string] => [
    key,
    key.endsWith('.filters') ? JSON.stringify(value) : String(value),
  ])
  try {
    for (const warning of parseLinkConfigs(new Map(texts), UNSEALED).warnings) report.warn(place, warning)
  } catch (error) {
    report.error(place, messageOf(error))
  }
}
