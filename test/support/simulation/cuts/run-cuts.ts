/** `npm run simulate:cuts` */
import { runCommand } from '../histories.ts'
import { cutsSimulator } from './simulate-cuts.ts'

await runCommand(cutsSimulator)
