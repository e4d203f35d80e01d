/** `npm run simulate:tails` */
import { runCommand } from '../histories.ts'
import { tailsSimulator } from './simulate-tails.ts'

await runCommand(tailsSimulator)
