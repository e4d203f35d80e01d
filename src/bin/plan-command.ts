/** `lockstep plan` */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { readArgumentFile } from '../cli/argument-file.ts'
import type { CommandAction } from '../cli/command-row.ts'
import { EXIT } from '../cli/failure.ts'
import { lengthOfTime } from '../cli/number-option.ts'
import { printData } from '../cli/output.ts'
import { type SelectionOptions, selectionConfigs } from '../cli/selection-options.ts'
import { UsageError } from '../cli/usage-error.ts'
import { formatYaml } from '../cli/yaml-output.ts'
import { messageOf } from '../core/errors.ts'
import { shellWord } from '../core/shell-words.ts'
import { linkNameProblem } from '../link/config/topic-rules.ts'
import { readCommandConfig } from '../node/command-config.ts'
import { readPropertiesFile } from '../node/settings.ts'
import { dependenciesOf, identityOf, referencedSecurity, storesOf } from '../tools/plan/client-references.ts'
import { earlierFiles, earlierNodes, PlanDirectoryError } from '../tools/plan/files/earlier-files.ts'
import { SIDES, type Side } from '../tools/plan/files/grant-script.ts'
import { writePlan } from '../tools/plan/files/plan-directory.ts'
import { makePlan } from '../tools/plan/make-plan.ts'
import {
  type ClusterAccess,
  modes,
  type NodeAddress,
  type PlanRequest,
  purposes,
  type RestTls,
  reachesNetwork,
} from '../tools/plan/plan-request.ts'
import { withCluster } from './open-cluster.ts'
import { planData, printPlan } from './plan-report.ts'

interface Options extends SelectionOptions {
  readonly for?: string
  readonly sourceBootstrapServer: string
  readonly sourceCommandConfig?: string
  readonly sourcePrincipal?: string
  readonly destinationPrincipal?: string
  readonly destinationBootstrapServer?: string
  readonly destinationCommandConfig?: string
  readonly mode?: string
  readonly link?: string
  readonly node?: readonly string[]
  readonly sourceNode?: readonly string[]
  readonly restKeystore?: string
  readonly restCa?: string
  readonly dataDirectory?: string
  readonly sourceAllowsEveryone?: string
  readonly bandwidth?: string
  readonly sample?: string
  readonly directory?: string
  readonly force?: boolean
  readonly grantedFor?: string
}

/** A reference or a list of paths cannot hold these. */
const UNSAFE_PATH = /[:,{}"\\\p{Cc}]/u

export const plan: CommandAction<Options> = async (context, _args, options) => {
  const { directory = 'lockstep-plan', destinationBootstrapServer: destinationAddress } = options
  const settings = settingsOf(options)
  pathOf('--directory', directory)
  const found = await earlierFiles(directory).catch(asUsageError)
  const earlier = [...found.ofPlan.keys()]
  if (earlier.length > 0 && !options.force)
    throw new UsageError(
      `${directory} has files of an earlier plan: ${earlier.join(', ')}. Add --force to replace them, or choose another --directory`,
    )
  const progress = (step: string): void => context.terminal.err(`${step}…\n`)
  const granted =
    options.grantedFor === undefined
      ? undefined
      : { mode: choiceOf('--granted-for', options.grantedFor, modes), script: found.ofPlan.get('grants.sh') ?? '' }
  const request = {
    ...settings,
    directory,
    granted,
    progress,
    replacesPlan: earlier.length > 0,
    earlierNodes: earlierNodes(found),
  }
  const made = await withAccess('source', options.sourceBootstrapServer, options, source => {
    const planned = (destination?: ClusterAccess) => {
      requireOwnSecrets(source, destination)
      return makePlan({ ...request, source, destination })
    }
    return destinationAddress === undefined
      ? planned()
      : withAccess('destination', destinationAddress, options, planned)
  })
  const written = await writePlan(made, (data, comment) =>
    formatYaml(data, {
      lineWidth: 0,
      comment,
      isInline: mapping => mapping.has('patternType') || mapping.has('permissionType'),
    }),
  ).catch(asUsageError)
  if (context.format === 'human') printPlan(context, made, written)
  else
    printData(context, {
      ...planData(made),
      directory: resolve(directory),
      files: written.names,
      edited_files: written.kept,
    })
  return made.findings.some(({ status }) => status === 'FAILED') ? EXIT.partly : EXIT.ok
}

/** The absolute path, as the plan's files name it. */
function pathOf(flag: string, given: string): string {
  const path = resolve(given)
  if (UNSAFE_PATH.test(path)) throw new UsageError(`the path of ${flag} must not contain : , { } " or \\`)
  return path
}

function asUsageError(error: unknown): never {
  throw error instanceof PlanDirectoryError ? new UsageError(`--directory: ${error.message}`) : error
}

function choiceOf<T extends string>(flag: string, text: string, allowed: readonly T[]): T {
  const found = allowed.find(each => each === text)
  if (found === undefined) throw new UsageError(`${flag} must be one of ${allowed.join(', ')}, not "${text}"`)
  return found
}

type Settings = Omit<
  PlanRequest,
  'source' | 'destination' | 'progress' | 'earlierNodes' | 'directory' | 'granted' | 'replacesPlan'
>

function settingsOf(options: Options): Settings {
  const { link = 'from-source', bandwidth = '100', sourceAllowsEveryone: allows } = options
  const mode = options.mode === undefined ? undefined : choiceOf('--mode', options.mode, modes)
  const hasDestination = options.destinationBootstrapServer !== undefined
  if (hasDestination === (mode === 'standalone'))
    throw new UsageError(
      'specify either --destination-bootstrap-server, or --mode standalone to make a node the destination',
    )
  const nodes = nodesOf('--node', options.node)
  const sourceNodes = nodesOf('--source-node', options.sourceNode)
  const purpose = choiceOf('--for', options.for ?? 'migration', purposes)
  if (sourceNodes.length > 0 && purpose === 'migration')
    throw new UsageError('--source-node needs --for disaster-recovery')
  if (mode === 'standalone' && nodes.length > 1) throw new UsageError('standalone mode has one node: give --node once')
  if (mode === 'standalone' && reachesNetwork(sourceNodes) && !reachesNetwork(nodes))
    throw new UsageError(
      'the standalone node would listen only on loopback, where --source-node cannot reach it. Name its host in --node',
    )
  const all = [...nodes, ...sourceNodes]
  if (new Set(all.map(node => `${node.host} ${node.restPort}`)).size < all.length)
    throw new UsageError('--node: nodes on one host need different ports, as in host:8090,host:8190')
  const problem = linkNameProblem(link) ?? (link.startsWith('-') ? 'must not start with a dash' : undefined)
  if (problem !== undefined) throw new UsageError(`--link ${problem}`)
  if (!(Number(bandwidth) > 0 && Number.isFinite(Number(bandwidth))))
    throw new UsageError(`--bandwidth must be a number of MB/s, not "${bandwidth}"`)
  for (const side of SIDES) {
    const principal = options[`${side}Principal`]
    if (principal !== undefined && (!/^[^\s:]+:\P{Cc}+$/u.test(principal) || principal.endsWith(':*')))
      throw new UsageError(`--${side}-principal must name one principal, such as User:lockstep, not "${principal}"`)
  }
  if (!hasDestination && options.destinationPrincipal !== undefined)
    throw new UsageError('--destination-principal needs --destination-bootstrap-server')
  const words = process.argv
    .slice(2)
    .filter((word, index, all) => !/^--(force$|granted-for)/.test(word) && all[index - 1] !== '--granted-for')
  const { topics = ['*'], groups = ['*'] } = options
  return {
    purpose,
    again: ['lockstep', ...words, '--force'].map(shellWord).join(' '),
    link,
    mode,
    nodes,
    sourceNodes,
    restTls: restTlsOf(options),
    dataDirectory: options.dataDirectory === undefined ? undefined : pathOf('--data-directory', options.dataDirectory),
    selection: selectionConfigs({ ...options, topics, groups }, new Map()),
    sourceAllowsEveryone:
      allows === undefined ? undefined : choiceOf('--source-allows-everyone', allows, ['true', 'false']) === 'true',
    bytesPerSecond: Number(bandwidth) * 1e6,
    sampleMs: lengthOfTime('--sample', options.sample ?? '5s'),
  }
}

/** Only the nodes' hosts need the key store. The commands of the runbook read the CA on this machine. */
function restTlsOf({ restKeystore, restCa, node }: Options): RestTls | undefined {
  if (restKeystore === undefined) {
    if (restCa !== undefined) throw new UsageError('--rest-ca needs --rest-keystore')
    return undefined
  }
  if (node === undefined) throw new UsageError('--rest-keystore needs --node, with the host names in the certificates')
  const ca = restCa === undefined ? undefined : pathOf('--rest-ca', restCa)
  if (ca !== undefined && !readArgumentFile(ca).includes('CERTIFICATE-----'))
    throw new UsageError(`--rest-ca: ${restCa} has no certificate in PEM format`)
  return { keyStore: pathOf('--rest-keystore', restKeystore), ca }
}

const nodesOf = (flag: string, values: readonly string[] = []): NodeAddress[] =>
  values.flatMap(text => text.split(',')).map(text => nodeOf(flag, text))

function nodeOf(flag: string, text: string): NodeAddress {
  const [, address, name, port = '8090'] = /^(?:\[([\da-f:]+)\]|([\w.-]+))(?::(\d+))?$/i.exec(text.trim()) ?? []
  const host = address ?? name
  if (host === undefined || Number(port) < 1 || Number(port) > 65_500)
    throw new UsageError(`${flag} must be a host, or host:port for its REST API, not "${text}"`)
  return { host, restPort: Number(port) }
}

async function withAccess<T>(
  side: Side,
  bootstrapServers: string,
  options: Options,
  use: (access: ClusterAccess) => Promise<T>,
): Promise<T> {
  const path = options[`${side}CommandConfig`]
  const flag = `--${side}-command-config`
  const file = path === undefined ? undefined : resolve(path)
  let security = new Map<string, string>()
  let stores: string[]
  let identity: ClusterAccess['identity']
  if (file !== undefined && (UNSAFE_PATH.test(file) || statSync(file, { throwIfNoEntry: false })?.isFile() === false))
    throw new UsageError(
      `${flag}: the nodes read secrets from this file, so it must be a regular file without : , { } " or \\ in its path`,
    )
  return await withCluster({ bootstrapServer: bootstrapServers, commandConfig: path, flag }, async cluster => {
    try {
      if (file !== undefined)
        security = referencedSecurity(file, readPropertiesFile(file), await readCommandConfig(file))
      stores = await storesOf(security)
      identity = await identityOf(security)
    } catch (error) {
      throw new UsageError(`${path}: ${messageOf(error)}`)
    }
    const addresses = cluster.kafka.options.settings.bootstrapServers.join(',')
    return await use({
      bootstrapServers: addresses,
      cluster,
      security,
      stores,
      identity,
      file,
      principal: options[`${side}Principal`],
    })
  })
}

/** A node lets no link read a file that holds the node's own password. */
function requireOwnSecrets(source: ClusterAccess, destination: ClusterAccess | undefined): void {
  const { file } = source
  if (file !== undefined && file === destination?.file && dependenciesOf(source.security).files.includes(file))
    throw new UsageError(
      "a link may not read the file with the nodes' credentials. Give each cluster its own copy of it",
    )
}
