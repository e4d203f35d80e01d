/** fast-check with the chosen seed. Imported directly, it would draw a new seed for each assertion. */
// biome-ignore lint/style/noRestrictedImports: this file sets the seed for all others
import * as fc from 'fast-check'
import { chosenSeed } from './chosen-seed.ts'

fc.configureGlobal({ seed: chosenSeed() })

export { fc }
