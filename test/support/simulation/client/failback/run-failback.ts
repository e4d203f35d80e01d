/** `npm run simulate:failback` */
import { runCommand } from '../../histories.ts'
import { failbackSimulator } from './simulate-failback.ts'

await runCommand(failbackSimulator)
