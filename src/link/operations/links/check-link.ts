/** The checks that precede the creation of a link. The preflight runs the same checks. */

import { OperationalError } from '../../../core/errors.ts'
import { isUuid, type Uuid } from '../../../core/uuid.ts'
import type { Finding } from '../../../core/vocabulary/findings.ts'
import { coded, textsOf, type Warning } from '../../../core/vocabulary/warnings.ts'
import { CheckList } from '../../api/check-list.ts'
import type { CreateLinkRequest } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { connectionSettings, tunnelSettings } from '../../config/connection-settings.ts'
import { parseWithConnection } from '../../config/copied-connection.ts'
import { type LinkConfigs, parseLinkConfigs } from '../../config/link-configs.ts'
import { linkNameProblem } from '../../config/topic-rules.ts'
import { isInbound } from '../../config/tunnel-configs.ts'
import { aclSyncApis, groupSyncApis } from '../../ports/index.ts'
import { checkAccess } from '../../remote/checks/access-checks.ts'
import { checkPeerLink } from '../../remote/checks/peer-checks.ts'
import { checkReach } from '../../remote/checks/reach-checks.ts'
import { checkRegistries } from '../../remote/checks/registry-check.ts'
import { checkTunnel } from '../../remote/checks/tunnel-check.ts'
import { SourceStatus } from '../../remote/status/source-status.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import { assertSupported } from '../../state/abilities.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { forwardingWarnings } from './forwarding-warnings.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'journal' | 'destination' | 'sources' | 'secrets' | 'clock' | 'openSchemaSync'
>

/** The results of checking a new link against the remote cluster. */
export interface CheckedLink {
  readonly checks: CheckList
  readonly remoteClusterId: string | undefined
  /** The id of the peer's side of a bidirectional link, if that side exists. */
  readonly peerLinkId: Uuid | undefined
}

/** A link whose properties are valid. */
export interface PlannedLink {
  readonly configs: LinkConfigs
  readonly warnings: readonly Warning[]
  readonly expectedClusterId: string | undefined
  /** The id of the peer's side of a bidirectional link, as given in the request. */
  readonly expectedLinkId: Uuid | undefined
}

/** Validates the request without contacting the remote cluster. Throws if it is invalid. */
export function planLink(context: Context, request: CreateLinkRequest): PlannedLink {
  const problem = linkNameProblem(request.name)
  if (problem !== undefined) throw linkError('LINK_NAME_INVALID', { link: request.name, problem })
  const { configs, warnings: ofConfigs } =
    request.connectionFrom === undefined
      ? parseLinkConfigs(request.configs, context.secrets)
      : parseWithConnection(request.configs, requireLink(context, request.connectionFrom), context.secrets)
  assertSupported(context.destination, configs)
  const warnings = [
    ...coded('LINK_PROPERTY', ...ofConfigs),
    ...coded('FORWARDING_RISK', ...forwardingWarnings(context.destination, configs)),
  ]
  const expectedClusterId = expectedId(request, configs)
  assertFree(context, request.name, configs)
  if (expectedClusterId !== undefined && expectedClusterId === context.destination.clusterId)
    throw linkError('LINK_REMOTE_IS_SELF', { clusterId: expectedClusterId })
  return { configs, warnings, expectedClusterId, expectedLinkId: expectedLinkId(request, configs) }
}

/** Throws if another link has this name or prefix. */
export function assertFree(context: Pick<OperationContext, 'desired'>, name: string, configs: LinkConfigs): void {
  if (context.desired.linkByName(name)) throw linkError('LINK_EXISTS', { link: name })
  const prefix = configs.must('cluster.link.prefix')
  if (prefix === '') return
  for (const other of context.desired.links())
    if (other.configs.get('cluster.link.prefix') === prefix)
      throw linkError('LINK_PREFIX_TAKEN', { prefix, link: other.name })
}

/** Checks that the remote cluster serves the requests that the link will send. Failures are returned in the list. */
export async function checkRemote(context: Context, name: string, link: PlannedLink): Promise<CheckedLink> {
  const checks = new CheckList()
  const { tunnels } = context.sources
  const settings = tunnelSettings(link.configs, name)
  let { expectedClusterId } = link
  if (settings?.direction === 'inbound')
    checks.warn('PEER_LINK', `The link is unavailable until a link named '${name}' at the source site connects to it.`)
  else if (settings && tunnels) {
    const ownClusterId = context.destination.clusterId
    expectedClusterId = await checkTunnel(checks, tunnels, { settings, expectedClusterId, ownClusterId })
  }
  const checked =
    checks.refusal || settings?.direction === 'inbound' || link.configs.must('link.mode') === 'SOURCE'
      ? { checks, remoteClusterId: expectedClusterId, peerLinkId: undefined }
      : await checkSource(context, checks, { ...link, name, expectedClusterId })
  if (!checks.refusal) await checkRegistries(checks, context.openSchemaSync, link.configs)
  return checked
}

async function checkSource(
  context: Context,
  checks: CheckList,
  link: PlannedLink & { readonly name: string },
): Promise<CheckedLink> {
  const { name, configs, expectedClusterId, expectedLinkId } = link
  const source = context.sources.open(connectionSettings(configs, { name, remoteClusterId: undefined }))
  try {
    const survey = await source.survey()
    const optional = [...groupSyncApis, ...aclSyncApis]
    checkReach(checks, survey, {
      link: name,
      securityProtocol: configs.must('security.protocol'),
      expectedClusterId,
      ownClusterId: context.destination.clusterId,
      neededApis: api => !optional.includes(api),
    })
    if (!checks.refusal) await checkAccess(checks, survey, { link: name, configs, source })
    const { clusterId: remoteClusterId } = survey
    const isBidirectional = configs.must('link.mode') === 'BIDIRECTIONAL'
    if (!isBidirectional) checks.skipped('PEER_LINK', 'The link is not bidirectional.')
    if (checks.refusal || !isBidirectional) return { checks, remoteClusterId, peerLinkId: undefined }
    const status = new SourceStatus({ source, clusterId: () => remoteClusterId, clock: context.clock })
    const own = { name, linkId: expectedLinkId, clusterId: context.destination.clusterId }
    const peerLinkId = checkPeerLink(checks, await status.newest(), own)
    await status.close()
    return { checks, remoteClusterId, peerLinkId }
  } finally {
    await source.close()
  }
}

/** Runs all checks and returns their results. A request with only the name of a link checks that link. Changes nothing. */
export async function preflightLink(
  context: Context & Pick<OperationContext, 'nodes' | 'runtime'>,
  request: CreateLinkRequest,
): Promise<Finding[]> {
  await context.journal.certain()
  const isOnlyName = request.configs.size === 0 && request.connectionFrom === undefined
  const existing = isOnlyName ? context.desired.linkByName(request.name) : undefined
  if (existing) return await checkExisting(context, existing)
  let planned: PlannedLink
  try {
    planned = planLink(context, request)
  } catch (error) {
    if (!(error instanceof OperationalError)) throw error
    const checks = new CheckList()
    checks.failed('PROPERTIES', error)
    return checks.results
  }
  const { checks } = await checkRemote(context, request.name, planned)
  const { warnings } = planned
  if (warnings.length > 0) checks.warn('PROPERTIES', textsOf(warnings).join(' '))
  else checks.passed('PROPERTIES', 'The link name and properties are valid.')
  return checks.results
}

/** It opens new connections, so it finds credentials that have expired since the link connected. */
async function checkExisting(
  context: Context & Pick<OperationContext, 'runtime'>,
  link: LinkRecord,
): Promise<Finding[]> {
  const { name, linkId, mode, remoteClusterId: expectedClusterId } = link
  const configs = context.runtime(linkId)?.configs
  if (!configs)
    throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'the link has not been started on this node yet' })
  const planned = {
    name,
    configs,
    warnings: [],
    expectedClusterId,
    expectedLinkId: mode === 'BIDIRECTIONAL' ? linkId : undefined,
  }
  if (!isInbound(link.configs)) return (await checkRemote(context, name, planned)).checks.results
  // Unlike a new inbound link, this one has a tunnel through which the source can be checked.
  const { checks } = await checkSource(context, new CheckList(), planned)
  if (!checks.refusal) await checkRegistries(checks, context.openSchemaSync, configs)
  return checks.results
}

const clusterIdFields = {
  DESTINATION: 'source_cluster_id',
  SOURCE: 'destination_cluster_id',
  BIDIRECTIONAL: 'remote_cluster_id',
} as const

function expectedId(request: CreateLinkRequest, configs: LinkConfigs): string | undefined {
  const mode = configs.must('link.mode')
  const expected = clusterIdFields[mode]
  const given = {
    source_cluster_id: request.sourceClusterId,
    destination_cluster_id: request.destinationClusterId,
    remote_cluster_id: request.remoteClusterId,
  }
  for (const [field, clusterId] of Object.entries(given))
    if (clusterId !== undefined && field !== expected)
      throw linkError('LINK_CLUSTER_ID_MISPLACED', { field, mode, expected })
  return given[expected]
}

function expectedLinkId({ clusterLinkId }: CreateLinkRequest, configs: LinkConfigs): Uuid | undefined {
  if (clusterLinkId === undefined) return undefined
  if (configs.must('link.mode') !== 'BIDIRECTIONAL') throw linkError('LINK_ID_NOT_ALLOWED', {})
  if (!isUuid(clusterLinkId)) throw linkError('LINK_ID_INVALID', { given: clusterLinkId })
  return clusterLinkId
}
