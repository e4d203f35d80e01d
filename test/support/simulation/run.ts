/** `npm run simulate` */
import { runCommand } from './histories.ts'
import { engineSimulator } from './simulate.ts'

await runCommand(engineSimulator)
