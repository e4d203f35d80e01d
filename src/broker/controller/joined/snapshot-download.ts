/**
 * Fetches a metadata snapshot from the active controller (FetchSnapshot, KIP-630); the observer asks for it when the
 * log does not reach back far enough.
 */
import { offsetFromWire, offsetToWire } from '../../../core/offset.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { FetchSnapshotApi } from '../../../kafka/protocol/messages/59-fetch-snapshot.ts'
import { CLUSTER_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { readSnapshot, type SnapshotContents } from '../snapshot-batches.ts'

/** Per answer. */
const PIECE_BYTES = 4 * 1024 * 1024
/** A million partitions are about 100 MiB; a larger snapshot is refused before it fills the memory. */
const SNAPSHOT_BYTES_MAX = 1024 * 1024 * 1024

export interface SnapshotRequest {
  readonly replicaId: number
  readonly directoryId: Uuid
  readonly clusterId: string | null
  readonly leaderEpoch: number
  readonly id: { readonly offset: number; readonly epoch: number }
}

/** The snapshot cannot be had from here now: it is gone, or this is no leader any more. */
export class SnapshotUnavailable extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'SnapshotUnavailable'
  }
}

/**
 * Rejects with ConnectionError, SnapshotUnavailable, SnapshotDamaged, BatchError, DecodeError or the signal's reason.
 */
export async function downloadSnapshot(
  connection: BrokerConnection,
  request: SnapshotRequest,
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<SnapshotContents> {
  const pieces: Buffer[] = []
  let position = 0
  let size = Number.POSITIVE_INFINITY
  while (position < size) {
    const piece = await nextPiece(connection, { ...request, position }, options)
    if (piece.position !== position)
      throw new SnapshotUnavailable(`received a chunk at position ${piece.position} instead of ${position}`)
    if (piece.size > SNAPSHOT_BYTES_MAX)
      throw new SnapshotUnavailable(`its size of ${piece.size} bytes exceeds the limit`)
    if (piece.bytes.length === 0 && piece.size > position) throw new SnapshotUnavailable('received an empty chunk')
    size = piece.size
    position += piece.bytes.length
    pieces.push(Buffer.from(piece.bytes))
  }
  return readSnapshot(Buffer.concat(pieces))
}

async function nextPiece(
  connection: BrokerConnection,
  request: SnapshotRequest & { readonly position: number },
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<{ position: number; size: number; bytes: Buffer }> {
  const { replicaId, directoryId, clusterId, leaderEpoch, id, position } = request
  const partition = {
    partition: 0,
    currentLeaderEpoch: leaderEpoch,
    snapshotId: { endOffset: offsetToWire(id.offset), epoch: id.epoch },
    position: offsetToWire(position),
    replicaDirectoryId: directoryId,
  }
  const { response } = await connection.send(
    FetchSnapshotApi,
    {
      clusterId,
      replicaId,
      maxBytes: PIECE_BYTES,
      topics: [{ name: CLUSTER_METADATA_TOPIC, partitions: [partition] }],
    },
    options,
  )
  const result = response.topics[0]?.partitions[0]
  const errorCode = response.errorCode || (result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
  if (result === undefined || errorCode !== ErrorCode.NONE) throw new SnapshotUnavailable(errorName(errorCode))
  return {
    position: offsetFromWire(result.position),
    size: offsetFromWire(result.size),
    bytes: result.unalignedRecords ?? Buffer.alloc(0),
  }
}
