/** What the rest of Lockstep may use of the link engine. */

export type * from './api/engine-api.ts'
export type { EngineOptions } from './engine.ts'
export { Engine } from './engine.ts'
export { statusTopicName } from './remote/status/status-key.ts'
export { missingKeyIn } from './state/cluster-key.ts'
