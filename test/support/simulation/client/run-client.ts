/** `npm run simulate:client` */
import { runCommand } from '../histories.ts'
import { clientSimulator } from './simulate-client.ts'

await runCommand(clientSimulator)
