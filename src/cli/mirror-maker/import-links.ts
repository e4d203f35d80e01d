/** Translates the configuration files of MirrorMaker 2 into links. It does no I/O. */
import { listed } from '../../core/listed.ts'
import { parseProperties } from '../../core/properties.ts'
import { type FoundConnector, findConnectors, pairConnectors } from './connector-files.ts'
import { readDedicatedFile } from './dedicated-file.ts'
import { DocumentNode, type ParsedDocument } from './document-node.ts'
import { type Deployment, type Flow, ImportError, type Setting } from './flow.ts'
import { type ImportedLink, linkOf } from './flow-link.ts'
import { type Finding, Report, type UnusedSettings } from './report.ts'

export interface ImportOptions {
  readonly target?: string | undefined
  /** The Kafka version of MirrorMaker. */
  readonly version?: string | undefined
  /** The directory of the files that references name. */
  readonly secretsDir: string
  /** Parses YAML, which includes JSON. */
  readonly readDocuments: (file: string, text: string) => readonly ParsedDocument[]
}

export interface ImportResult {
  readonly links: readonly ImportedLink[]
  readonly findings: readonly Finding[]
  readonly unused: readonly UnusedSettings[]
}

/** `files` are texts by name. Throws ImportError. */
export function importLinks(files: ReadonlyMap<string, string>, options: ImportOptions): ImportResult {
  const deployments = readDeployments(files, options)
  const all = deployments.flatMap(({ flows }) => flows)
  const flows = flowsTo(options.target, all)
  const report = new Report()
  const links: ImportedLink[] = []
  for (const flow of flows) {
    const link = linkOf(flow, report, { ...options, version: options.version, name: freeName(flow.source, links) })
    const prefix = link.configs['cluster.link.prefix']
    if (prefix !== undefined && links.some(({ configs }) => configs['cluster.link.prefix'] === prefix))
      report.error(flow, `Two links cannot have the prefix ${prefix}. Merge their filters into one link.`)
    links.push(link)
  }
  const addresses = flows.map(targetAddress).filter(Boolean)
  for (const flow of flows.filter(one => (targetAddress(one) ?? addresses[0]) !== addresses[0]))
    report.error(flow, 'This target has the same alias as another, but other addresses. Import each one separately.')
  for (const flow of all.filter(one => !flows.includes(one)))
    report.warn(
      flow,
      `The flow ${flow.source}->${flow.target} is not in this file. Import it with --target ${flow.target}.`,
    )
  return { links, findings: report.findings(), unused: report.unused(deployments.flatMap(({ settings }) => settings)) }
}

const targetAddress = (flow: Flow): string | undefined =>
  (flow.sourceConnector ?? flow.checkpointConnector)?.get('target.cluster.bootstrap.servers')?.value

/** True for JSON, Kubernetes resources and a connector in YAML. Any other text is read as properties. */
const isDocument = (text: string): boolean =>
  /^(\{|\[\s*[\]{["])/.test(text.replace(/^[ \t]*(#|\/\/).*/gm, '').trimStart()) ||
  /^[ -]*(["']?apiVersion["']? *:|config: *$)|^--- *\{/m.test(text)

function readDeployments(files: ReadonlyMap<string, string>, options: ImportOptions): Deployment[] {
  const found = { connectors: [] as FoundConnector[], deployments: [] as Deployment[], others: [] as Setting[] }
  for (const [file, text] of files) {
    const count = found.connectors.length + found.deployments.length
    if (isDocument(text))
      for (const document of options.readDocuments(file, text))
        findConnectors(new DocumentNode(file, document), found, options.secretsDir)
    else {
      const settings = parseProperties(text).map((property): Setting => ({ ...property, file, key: property.name }))
      const config = new Map(settings.map(setting => [setting.name, setting]))
      const connectorClass = config.get('connector.class')
      if (
        connectorClass &&
        !settings.some(({ name }) => /^[^.]+\.bootstrap\.servers$/.test(name) && config.has('clusters'))
      )
        found.connectors.push({ file, line: connectorClass.line, config })
      else found.deployments.push(readDedicatedFile(file, settings))
      found.others.push(...settings.filter(setting => config.get(setting.name) !== setting))
    }
    if (found.connectors.length + found.deployments.length === count)
      throw new ImportError(
        `${file} contains no connector with "connector.class", and no KafkaConnector or KafkaMirrorMaker2 resource. ` +
          'From Connect, save GET /connectors?expand=info. From a ConfigMap or a Secret, save the file that it holds',
      )
  }
  return [...found.deployments, pairConnectors(found.connectors), { flows: [], settings: found.others }]
}

function flowsTo(target: string | undefined, flows: readonly Flow[]): readonly Flow[] {
  const targets = [...new Set(flows.map(flow => flow.target))]
  const choices = listed(targets.map(alias => `"${alias}"`))
  if (targets.length === 0) throw new ImportError('no MirrorSourceConnector or MirrorCheckpointConnector is enabled')
  if (target === undefined && targets.length > 1)
    throw new ImportError(
      `a links file describes one cluster, but the targets are ${choices}; choose one with --target`,
    )
  if (target !== undefined && !targets.includes(target))
    throw new ImportError(`no enabled flow has the target "${target}"; the targets are ${choices}`)
  return flows.filter(flow => flow.target === (target ?? targets[0]))
}

function freeName(alias: string, links: readonly ImportedLink[]): string {
  const base =
    alias
      .replace(/[^\w.-]+/g, '-')
      .replace(/^[.-]+|-+$/g, '')
      .slice(0, 100) || 'source'
  let name = base
  for (let number = 2; links.some(link => link.name === name); number++) name = `${base}-${number}`
  return name
}
