/** The states of a mirror topic. The engine's state table, REST types and metrics are derived from these lists. */

const storedStates = [
  'ACTIVE',
  'PAUSED',
  'FAILED',
  'PENDING_STOPPED',
  'STOPPED',
  'PENDING_SYNCHRONIZE',
  'PENDING_MIRROR',
  'PENDING_SETUP_FOR_RESTORE',
  'PENDING_RESTORE',
] as const

/** What is shown: the stored states, and those that replace ACTIVE while the link has a problem. */
export const mirrorStatuses = [...storedStates, 'LINK_PAUSED', 'LINK_FAILED', 'SOURCE_UNAVAILABLE'] as const

export type MirrorState = (typeof storedStates)[number]
export type MirrorStatus = (typeof mirrorStatuses)[number]
