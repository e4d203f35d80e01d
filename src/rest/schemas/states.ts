/** The states in responses, as literal types for clients. */
import { type TStringOptions, type TUnsafe, Type } from 'typebox'

export type { GroupSyncState, LinkState, SubjectState } from '../../core/vocabulary/link-states.ts'
export type { MirrorStatus } from '../../core/vocabulary/mirror-states.ts'

export type Health = 'HEALTHY' | 'DEGRADED' | 'UNHEALTHY' | 'UNKNOWN' | 'INACTIVE'

export type ConsistencyState = 'CONSISTENT' | 'NO_CUT' | 'UNKNOWN' | 'INACTIVE'

export type VerificationState = 'RUNNING' | 'COMPLETED' | 'CANCELLED'
export type VerificationOutcome = 'EQUAL' | 'DIFFERENT' | 'INCOMPLETE'

/** One of the known states, or any other string, because a newer node can report more states. */
export type OpenState<Known extends string> = Known | (string & Record<never, never>)

/** The schema is a plain string, so that a node can pass on the states of a later release. */
export const state = <Known extends string>(options: TStringOptions = {}): TUnsafe<Known> =>
  Type.Unsafe<Known>(Type.String(options))

export const openState = <Known extends string>(options?: TStringOptions): TUnsafe<OpenState<Known>> => state(options)
