/**
 * Completes `GET /nodes` with the readiness and version of the other nodes. The metadata only shows that they send
 * heartbeats.
 */
import { fetchFailureOf } from '../../core/errors.ts'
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
      const { healthMessage, version = node.version, ...ofCredentials } = await probeNode(node.restUrl, http, options)
      return {
        ...node,
        ...ofCredentials,
        version,
        ...(healthMessage !== undefined && { health: 'UNHEALTHY', healthMessage }),
      }
    }),
  )
}

/** The version is null for a release before 0.3.0, which reports none, and absent if the node does not respond. */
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
      reasons = [],
      warnings = [],
      credentials_error: credentialsError,
    } = (await response.json()) as { reasons?: string[]; warnings?: string[]; credentials_error?: string }
    const healthMessage =
      [...reasons, ...warnings].join('; ') || (response.ok ? undefined : `/readyz returned ${response.status}`)
    return {
      healthMessage,
      ...(credentialsError && { credentialsError }),
      version: response.headers.get('x-lockstep-version'),
    }
  } catch (error) {
    return { healthMessage: `its REST API cannot be reached at ${restUrl}: ${fetchFailureOf(error)}` }
  }
}
