/** Reads mm2.properties, with the precedence of global, cluster and flow keys that MirrorMakerConfig gives them. */
import { itemsOf } from '../../core/properties.ts'
import {
  type Connector,
  type Deployment,
  type Flow,
  ImportError,
  isClusterProperty,
  type Setting,
  withoutPrefix,
} from './flow.ts'

export function readDedicatedFile(file: string, given: readonly Setting[]): Deployment {
  const listed = given.findLast(({ name }) => name === 'clusters')
  if (!listed)
    throw new ImportError(
      `${file} is not a MirrorMaker 2 configuration. Expected mm2.properties with "clusters", ` +
        'a connector with "connector.class", or a KafkaMirrorMaker2 resource',
    )
  const clusters = [...new Set(itemsOf(listed.value))]
  const settings = given.filter(({ name }) => name !== 'clusters').map(setting => scoped(setting, clusters))
  const all: Connector = new Map(settings.map(setting => [setting.name, setting]))
  const flows = clusters.flatMap(source => clusters.flatMap(target => flowOf(all, source, target) ?? []))
  if (flows.length === 0)
    throw new ImportError(
      `${file}:${listed.line}: no flow between these clusters is enabled. Add SOURCE->TARGET.enabled = true`,
    )
  return {
    flows,
    settings: settings.map(setting =>
      all.get(setting.name) === setting ? setting : { ...setting, unused: 'overridden' },
    ),
  }
}

function scoped(setting: Setting, clusters: readonly string[]): Setting {
  const prefix = [
    ...clusters.flatMap(source => clusters.map(target => `${source}->${target}.`)),
    ...clusters.map(alias => `${alias}.`),
  ]
    .filter(candidate => setting.name.startsWith(candidate))
    .sort((a, b) => b.length - a.length)[0]
  const key = setting.name.slice(prefix?.length ?? 0)
  if (key.includes('->')) return { ...setting, unused: 'ineffective' }
  if (prefix !== undefined) return { ...setting, key, unused: prefix.includes('->') ? 'otherFlow' : 'target' }
  return isGlobal(key) || isClusterProperty(key) ? setting : { ...setting, unused: 'ineffective' }
}

const isTrue = (setting: Setting | undefined): boolean => setting?.value.toLowerCase() === 'true'

function flowOf(all: Connector, source: string, target: string): Flow | undefined {
  if (source === target) return undefined
  const own = new Map(withoutPrefix(all, `${source}->${target}.`))
  const config = new Map([
    ...[...all].filter(([name, { unused }]) => isGlobal(name) && (unused === undefined || ALIAS.test(name))),
    ...clusterSettings(all, source, 'source'),
    ...clusterSettings(all, target, 'target'),
    ...own,
  ])
  const enabled = config.get('enabled')
  const heartbeats = config.get('emit.heartbeats.enabled')
  // A global enabled=true reaches only the pairs of clusters that run for their heartbeats.
  const runs = own.has('enabled') || heartbeats === undefined || isTrue(heartbeats)
  if (!enabled || !isTrue(enabled) || !runs) return undefined
  const { file, line } = enabled
  for (const [key, value] of Object.entries({ 'source.cluster.alias': source, 'target.cluster.alias': target }))
    if (!config.has(key)) config.set(key, { file, line, name: key, key, value })
  return { file, line, source, target, sourceConnector: config, checkpointConnector: config }
}

const ALIAS = /^(source|target)\.cluster\.alias$/

/** Client properties reach a connector only through a cluster or a flow. */
const isGlobal = (name: string): boolean =>
  ALIAS.test(name) || !(isClusterProperty(name) || /^(source|target|consumer|producer|admin)\./.test(name))

function clusterSettings(all: Connector, alias: string, role: 'source' | 'target'): [string, Setting][] {
  const own = withoutPrefix(all, `${alias}.`)
  const shared = [...all, ...own].filter(([key]) => isClusterProperty(key))
  const forConsumer = shared.map(([key, setting]): [string, Setting] => [`consumer.${key}`, setting])
  return [...shared, ...forConsumer, ...own].map(([key, setting]) => [
    /^(consumer|producer|admin)/.test(key) ? `${role}.${key}` : `${role}.cluster.${key}`,
    setting,
  ])
}
