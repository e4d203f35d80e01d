/** Finds MirrorMaker's connectors in the shapes of Connect's REST API and in Kubernetes resources, and pairs them. */
import type { DocumentNode } from './document-node.ts'
import type { Connector, Deployment, Flow, Place, Setting } from './flow.ts'
import { readStrimziResource } from './strimzi-resource.ts'

export interface FoundConnector extends Place {
  readonly config: Connector
}

/** Adds the connectors and the Strimzi resources at or below the node to `found`. */
export function findConnectors(
  node: DocumentNode,
  found: { connectors: FoundConnector[]; deployments: Deployment[]; others: Setting[] },
  secretsDir: string,
): void {
  const kind = node.at('apiVersion') && node.text('kind')
  const spec = kind === 'KafkaConnector' ? node.at('spec') : undefined
  // GET /connectors?expand=info&expand=status returns the two side by side.
  const info = node.at('info')?.at('config')?.at('connector.class') && node.at('info')
  const config = node.at('connector.class') ? node : (spec ?? info ?? node).at('config')
  const connectorClass = spec?.at('class') ?? config?.at('connector.class')
  if (kind === 'KafkaMirrorMaker2') found.deployments.push(readStrimziResource(node, secretsDir))
  else if (config && connectorClass) {
    const settings = new Map(config.children().map(child => [child.key, child.setting()]))
    settings.set('connector.class', { ...connectorClass.setting(), key: 'connector.class' })
    const state = spec
      ? (spec.at('state') ?? spec.at('pause'))
      : (node.at('initial_state') ?? node.at('status')?.at('connector')?.at('state'))
    if (state) settings.set('state', state.setting())
    found.connectors.push({ ...connectorClass.place, config: settings })
    found.others.push(...node.unread().map((setting): Setting => ({ ...setting, unused: 'runtime' })))
  } else if (kind !== undefined && !kind.endsWith('List'))
    found.others.push({ ...node.place, name: `kind: ${kind}`, key: 'kind', value: '', unused: 'foreign' })
  else for (const child of node.children()) findConnectors(child, found, secretsDir)
}

const roleOf = ({ config }: FoundConnector): string | undefined =>
  /^(?:org\.apache\.kafka\.connect\.mirror\.)?Mirror(Source|Checkpoint|Heartbeat)(?:Connector)?$/.exec(
    config.get('connector.class')?.value ?? '',
  )?.[1]

const aliasOf = ({ config }: FoundConnector, role: string): string => config.get(`${role}.cluster.alias`)?.value ?? role

/** Each source connector is a flow, together with a checkpoint connector between the same clusters. */
export function pairConnectors(connectors: readonly FoundConnector[]): Deployment {
  const running = connectors.filter(({ config }) => config.get('enabled')?.value.toLowerCase() !== 'false')
  const clustersOf = (connector: FoundConnector): string =>
    JSON.stringify(['source', 'target'].map(role => aliasOf(connector, role)))
  const flows = [...Map.groupBy(running, clustersOf).values()].flatMap(group => {
    const sources = group.filter(connector => roleOf(connector) === 'Source')
    const checkpoints = group.filter(connector => roleOf(connector) === 'Checkpoint')
    return [...sources, ...checkpoints.slice(sources.length)].map(
      (first, index): Flow => ({
        file: first.file,
        line: first.line,
        source: aliasOf(first, 'source'),
        target: aliasOf(first, 'target'),
        sourceConnector: sources[index]?.config,
        checkpointConnector: (checkpoints[index] ?? checkpoints[0])?.config,
      }),
    )
  })
  const settings = connectors.flatMap((connector): Setting[] => {
    const role = roleOf(connector)
    if (role === 'Source' || role === 'Checkpoint')
      return [...connector.config.values()].map(setting => ({ ...setting, unused: 'otherFlow' }))
    const { file, line } = connector
    const name = `the connector ${connector.config.get('connector.class')?.value.split('.').at(-1)}`
    return [{ file, line, name, key: 'connector.class', value: '', unused: role ? 'runtime' : 'foreign' }]
  })
  return { flows, settings }
}
