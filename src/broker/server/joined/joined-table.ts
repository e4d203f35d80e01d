/**
 * The dispatch table of a joined node: the standalone one, with the controller, or the other brokers, in the place of
 * what this node is not. Made by Broker.
 */

import { AlterConfigsApi } from '../../../kafka/protocol/messages/33-alter-configs.ts'
import { CreatePartitionsApi } from '../../../kafka/protocol/messages/37-create-partitions.ts'
import { IncrementalAlterConfigsApi } from '../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import { hasKafka3Broker } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import type { Handler, ServedApi } from '../handler.ts'
import { controllerRows, describeDelegationToken, refusingAnonymousTokens } from './controller-rows.ts'
import { coordinatorRows } from './coordinator-rows.ts'
import {
  forwardedAlterConfigs,
  forwardedCreatePartitions,
  forwardedIncrementalAlterConfigs,
} from './forwarded-alterations.ts'
import { forwarded } from './forwarded-handlers.ts'
import type { JoinedCluster } from './joined-cluster.ts'
import { hasOldVersions } from './old-versions.ts'
import { shareAcknowledge } from './share-acknowledge.ts'
import { shareFetch } from './share-fetch.ts'

/** What brokers of Kafka pass on as it is. */
const FORWARDED: ReadonlySet<number> = new Set([19, 20, 30, 31, 43, 45, 46, 49, 51, 55, 57, 64, 80, 81])

/** In the order of their keys. */
export function joinedHandlers(standalone: readonly Handler[]): readonly Handler[] {
  const own = [...standalone.map(joinedRow), shareFetch, shareAcknowledge]
  const table = new Map(own.map(row => [row.key, row]))
  // Those that a standalone node has no handlers for.
  for (const row of [...coordinatorRows, ...controllerRows.map(forwarded), describeDelegationToken])
    if (!table.has(row.key)) table.set(row.key, refusingAnonymousTokens(row))
  return [...table.values()].sort((a, b) => a.key - b.key)
}

/** What is passed on but for what is judged here. */
const PARTLY_FORWARDED: ReadonlyMap<number, (row: Handler) => Handler> = new Map([
  [AlterConfigsApi.key, forwardedAlterConfigs],
  [CreatePartitionsApi.key, forwardedCreatePartitions],
  [IncrementalAlterConfigsApi.key, forwardedIncrementalAlterConfigs],
])

function joinedRow(row: Handler): Handler {
  const partly = PARTLY_FORWARDED.get(row.key)
  if (partly) return partly(row)
  return FORWARDED.has(row.key) ? forwarded(row) : row
}

const isForwarded = (key: number): boolean =>
  FORWARDED.has(key) || PARTLY_FORWARDED.has(key) || controllerRows.some(row => row.key === key)

/**
 * What ApiVersions reports. Some clients ask one broker and use its versions with all others, so a node announces no
 * more than the Kafka brokers. Of a proxied API, it also announces no more than the active controller serves.
 */
export function announcedApis(
  table: readonly Handler[],
  joined: JoinedCluster | undefined,
  image: MetadataImage,
): readonly ServedApi[] {
  const ofBrokers = joined?.brokerConfigs?.apis
  const servesOldVersions = joined !== undefined && hasKafka3Broker(image)
  return table.flatMap(({ key, announced }) => {
    const ofController = (isForwarded(key) && joined?.controllerVersions(key)) || announced
    const min = Math.max(announced.min, ofController.min)
    const max = Math.min(announced.max, ofController.max, ofBrokers ? (ofBrokers.get(key)?.max ?? -1) : announced.max)
    if (min > max) return []
    // An old version is proxied as the row's oldest one.
    return [{ key, min: servesOldVersions && hasOldVersions(key) && min === announced.min ? 0 : min, max }]
  })
}
