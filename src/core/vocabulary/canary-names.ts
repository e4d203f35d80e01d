/**
 * The start of the names of a drill's canary link, topic and groups. The documented grants on the prefix `__lockstep`
 * cover it. It differs from `__lockstep_`, which no mirror may have.
 */
export const CANARY_PREFIX = '__lockstep-drill-'
