/** `npm run simulate:peers` */
import { runCommand } from '../histories.ts'
import { peersSimulator } from './simulate-peers.ts'

// Refusals are many, and their stack traces are never read.
Error.stackTraceLimit = 0
await runCommand(peersSimulator)
