/** Chooses the version of a Fetch request; the fetch slots call it. */

import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { FetchApi } from '../../../kafka/protocol/messages/01-fetch.ts'
import { SourceError } from '../../../link/ports/index.ts'

/** Last version that names topics; from 13 on they are identified (KIP-516). */
const NAMED_MAX = 12

/** The newest version that both sides have; one that names topics if that is needed. Throws SourceError. */
export function fetchVersionFor(
  connection: Pick<BrokerConnection, 'versionFor' | 'host' | 'port'>,
  { needsNames }: { readonly needsNames: boolean },
): number {
  const max = needsNames ? NAMED_MAX : Number.POSITIVE_INFINITY
  const version = connection.versionFor(FetchApi.key, { min: 4, max })
  if (version !== undefined) return version
  const where = `${connection.host}:${connection.port}`
  throw new SourceError('unsupported-version', `${where} supports no compatible version of Fetch`)
}
