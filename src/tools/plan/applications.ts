/** Recognizes the topics of Kafka Streams, Kafka Connect and MirrorMaker 2 by their names and groups. */

import { CONNECT_OFFSETS, isMskConnectOffsets } from '../../core/vocabulary/connect-topics.ts'
import type { SourceScan } from './scan/source-scan.ts'
import { isStreamsTopic } from './scan/streams-scan.ts'

export interface Applications {
  readonly streams: readonly string[]
  readonly connect: readonly string[]
  /** The topics of Connect that hold the positions of source connectors. */
  readonly connectOffsets: readonly string[]
  readonly mirrorMaker: readonly string[]
}

const MIRROR_MAKER = /^mm2-.*\.internal$|\.checkpoints\.internal$|(^|\.)heartbeats$/
const CONNECT_STORE = /(offsets?|configs?|status(es)?)$/i

export function applicationsOf({ selected, groups = [] }: Pick<SourceScan, 'selected' | 'groups'>): Applications {
  const names = selected.map(({ name }) => name)
  const workers = groups.flatMap(({ groupId, protocolType }) => (protocolType === 'connect' ? groupId : []))
  const connect = selected
    .filter(({ name, isCompacted }) => isMskConnectOffsets(name) || (isCompacted !== false && CONNECT_STORE.test(name)))
    .map(({ name }) => name)
    .filter(
      name => /connect(?!ion)/i.test(name) || CONNECT_OFFSETS.test(name) || workers.some(group => name.includes(group)),
    )
  return {
    streams: names.filter(isStreamsTopic),
    connect,
    connectOffsets: connect.filter(name => /offsets?$/i.test(name) || isMskConnectOffsets(name)),
    mirrorMaker: names.filter(name => MIRROR_MAKER.test(name)),
  }
}
