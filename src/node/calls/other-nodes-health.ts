/**
 * Completes `GET /nodes` with the readiness and version of the other nodes. The metadata only shows that they send
 * heartbeats.
 */
import { fetchFailureOf } from '../../core/errors.ts'
import { releaseProblem, UNNAMED_RELEASE, VERSION_HEADER } from '../../core/oldest-release.ts'
import type { NodeView } from '../../rest/cluster-ports.ts'
import type { Forwarding } from '../../rest/ports.ts'

const TIMEOUT_MS = 3000
const CHECK_TIMEOUT_MS = 10_000

export function withOtherNodesHealth(
  nodes: readonly NodeView[],
  ownId: number,
  http: Pick<Forwarding, 'send'>,
  options?: { readonly checksCredentials: boolean },
): Promise<NodeView[]> {
  return Promise.all(
    nodes.map(async (node): Promise<NodeView> => {
      if (node.nodeId === ownId || node.health !== 'HEALTHY') return node
      const { healthMessage: reported, version, ...ofCredentials } = await probeNode(node.restUrl, http, options)
      const healthMessage = (version === undefined ? undefined : releaseProblem('it', version)) ?? reported
      return {
        ...node,
        ...ofCredentials,
        version: version ?? node.version,
        ...(healthMessage !== undefined && { health: 'UNHEALTHY', healthMessage }),
      }
    }),
  )
}

/** The version is absent if no node responds. A proxy's response says nothing about the node behind it. */
export async function probeNode(
  restUrl: string | null | undefined,
  http: Pick<Forwarding, 'send'>,
  { checksCredentials = false } = {},
): Promise<{ credentialsError?: string; healthMessage: string | undefined; version?: string | null }> {
  try {
    const response = await http.send(`${restUrl}/readyz${checksCredentials ? '?check_credentials=true' : ''}`, {
      redirect: 'error',
      signal: AbortSignal.timeout(checksCredentials ? CHECK_TIMEOUT_MS : TIMEOUT_MS),
    })
    const {
      status,
      reasons = [],
      warnings = [],
      credentials_error: credentialsError,
    } = (await response.json()) as {
      status?: unknown
      reasons?: string[]
      warnings?: string[]
      credentials_error?: string
    }
    const healthMessage =
      [...reasons, ...warnings].join('; ') || (response.ok ? undefined : `/readyz returned ${response.status}`)
    const isNode = status === 'ready' || status === 'not ready'
    const version = response.headers.get(VERSION_HEADER) ?? (isNode ? UNNAMED_RELEASE : undefined)
    return {
      healthMessage,
      ...(credentialsError && { credentialsError }),
      ...(version !== undefined && { version }),
    }
  } catch (error) {
    return { healthMessage: `its REST API cannot be reached at ${restUrl}: ${fetchFailureOf(error)}` }
  }
}
