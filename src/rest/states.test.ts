/** The compiler checks that the states exported to clients are exactly those of the engine. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { ConsistencySetView } from '../link/api/engine-api.ts'
import type { LinkState, MirrorStatus, MirrorView } from '../link/index.ts'
import type * as Exported from './schemas/states.ts'
import { openState } from './schemas/states.ts'

type Same<A, B> = [A, B] extends [B, A] ? true : false

true satisfies Same<Exported.LinkState, LinkState>
true satisfies Same<Exported.MirrorStatus, MirrorStatus>
true satisfies Same<Exported.ConsistencyState, ConsistencySetView['state']>
true satisfies Same<Exported.Health, MirrorView['health']['level']>

test('a state is a plain string in the OpenAPI document', () => {
  deepStrictEqual(JSON.parse(JSON.stringify(openState<LinkState>())), { type: 'string' })
})
