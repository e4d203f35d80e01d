/** `npm run simulate:window` */
import { runCommand } from '../histories.ts'
import { windowSimulator } from './simulate-window.ts'

await runCommand(windowSimulator)
