/** A handler throws this if it can only end the connection. The listener does so, and logs the message. */
import { RequestRefused } from '../../kafka/network/headers.ts'

export class CloseConnection extends RequestRefused {}
