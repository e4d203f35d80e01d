/** One thing that may happen in a step of the simulation; the folder's lists of actions are made of it. */

import type { Feature } from './features.ts'
import type { SimulationFixture } from './fixture.ts'
import type { Promises } from './promises.ts'

export interface Action {
  readonly name: string
  /** How often it is chosen, among the others of its list. */
  readonly weight: number
  /** It happens only in histories with this feature. */
  readonly needs?: Feature
  readonly act: (fixture: SimulationFixture, promises: Promises) => void
}

export const needing = (needs: Feature, action: Action): Action => ({ ...action, needs })
