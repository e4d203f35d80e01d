/**
 * One Fetch request seen through its session, if it has one: which partitions are read, and what of their answers is
 * told; the Fetch handler runs it.
 */
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchRequest } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { FetchedPartition } from '../../replica/read-partition.ts'
import type { SessionReader } from './awake-partitions.ts'
import { type FetchSession, nextEpoch } from './fetch-session.ts'
import type { SessionCache } from './session-cache.ts'
import { type SessionPartition, wantedPartitions } from './session-partition.ts'

const INITIAL_EPOCH = 0
const FINAL_EPOCH = -1
export const NO_SESSION = 0
/** From this version on topics have ids. */
const TOPIC_ID_VERSION = 13

export interface PartitionResult {
  readonly wanted: SessionPartition
  readonly result: FetchedPartition
  /** The broker to which the consumer is sent, or -1. */
  readonly readReplica: number
}

export interface SessionResponse<Result> {
  readonly errorCode: number
  readonly sessionId: number
  readonly included: readonly Result[]
}

export interface FetchRound {
  /** Present in an incremental fetch. */
  readonly session?: FetchSession
  /** In the order in which they are read. */
  wanted(reader: SessionReader): readonly SessionPartition[]
  /** Given an answer for each wanted partition; to be called once. */
  conclude<Result extends PartitionResult>(responses: readonly Result[]): SessionResponse<Result>
  /** In place of `conclude`: nothing is told, the client is over its quota and asks again (KIP-219). */
  postpone(): SessionResponse<never>
}

/** The round, or the error of the whole request. */
export function beginRound(
  cache: SessionCache,
  request: FetchRequest,
  of: { readonly version: number; readonly fromFollower: boolean },
): FetchRound | { readonly errorCode: number } {
  const { sessionId, sessionEpoch } = request
  if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === FINAL_EPOCH) {
    // A full fetch ends the session that it names.
    if (sessionId !== NO_SESSION) cache.remove(sessionId)
    const wanted = wantedPartitions(request)
    return sessionEpoch === FINAL_EPOCH ? withoutSession(wanted) : firstOfSession(cache, wanted, of)
  }
  const session = cache.find(sessionId)
  if (!session) return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND }
  if (session.epoch !== sessionEpoch) return { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH }
  if (session.usesTopicIds !== of.version >= TOPIC_ID_VERSION)
    return { errorCode: ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR }
  session.update(request)
  if (session.size === 0) {
    cache.remove(session.id)
    return withoutSession(wantedPartitions(request))
  }
  cache.touch(session)
  session.epoch = nextEpoch(session.epoch)
  return nextOfSession(session)
}

const withoutSession = (wanted: readonly SessionPartition[]): FetchRound => ({
  wanted: () => wanted,
  conclude: responses => ({ errorCode: ErrorCode.NONE, sessionId: NO_SESSION, included: responses }),
  postpone: nothingWithoutSession,
})

/** The client takes it for an answer without a session, and begins anew. */
const nothingWithoutSession = (): SessionResponse<never> => ({
  errorCode: ErrorCode.NONE,
  sessionId: NO_SESSION,
  included: [],
})

function firstOfSession(
  cache: SessionCache,
  partitions: readonly SessionPartition[],
  of: { readonly version: number; readonly fromFollower: boolean },
): FetchRound {
  return {
    wanted: () => partitions,
    conclude(responses) {
      const usesTopicIds = of.version >= TOPIC_ID_VERSION
      const session = cache.create({ privileged: of.fromFollower, usesTopicIds, partitions })
      for (const { wanted, result } of responses) wanted.recordSent(result)
      return { errorCode: ErrorCode.NONE, sessionId: session?.id ?? NO_SESSION, included: responses }
    },
    postpone: nothingWithoutSession,
  }
}

/** Only what is news is told, and who brought data comes last next time. */
function nextOfSession(session: FetchSession): FetchRound {
  const expectedEpoch = session.epoch
  // Another connection may use the session meanwhile.
  const errorCode = () => (session.epoch === expectedEpoch ? ErrorCode.NONE : ErrorCode.INVALID_FETCH_SESSION_EPOCH)
  return {
    session,
    wanted: reader => session.awake.take(reader),
    postpone: () => ({ errorCode: errorCode(), sessionId: session.id, included: [] }),
    conclude(responses) {
      if (errorCode() !== ErrorCode.NONE) return { errorCode: errorCode(), sessionId: session.id, included: [] }
      const included = responses.filter(({ wanted, result, readReplica }) => {
        if (!wanted.recordIfChanged(result, readReplica)) return false
        if (result.records.length > 0) session.awake.moveToEnd(wanted)
        return true
      })
      return { errorCode: ErrorCode.NONE, sessionId: session.id, included }
    },
  }
}
