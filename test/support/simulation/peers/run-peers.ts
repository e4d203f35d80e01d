/** `npm run simulate:peers` */
import { runCommand } from '../histories.ts'
import { peersSimulator } from './simulate-peers.ts'

await runCommand(peersSimulator)
