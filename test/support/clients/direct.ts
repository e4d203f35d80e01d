// A connection to one broker below any client: requests of any version, sent where a client would choose another
// broker; used by suites of joined nodes.
import { systemClock } from '../../../src/core/async/clock.ts'
import { BrokerConnection } from '../../../src/kafka/network/broker-connection.ts'
import { plainClient, scramClient } from '../../../src/kafka/network/sasl/client-mechanisms.ts'
import type { ClientSecurity } from './client-record.ts'
import { nodeTls } from './client-security.ts'

const TIMEOUT_MS = 60_000

/** To be closed by the caller. `address` is `host:port`. */
export function connectTo(address: string, security?: ClientSecurity): Promise<BrokerConnection> {
  const [host = '', port] = address.split(':')
  return BrokerConnection.connect({
    host,
    port: Number(port),
    clientId: 'suite',
    connectTimeoutMs: TIMEOUT_MS,
    requestTimeoutMs: TIMEOUT_MS,
    clock: systemClock,
    tls: tlsOf(security),
    sasl: authOf(security),
  })
}

/** One connection for the time of `send`. */
export async function withBroker<T>(
  address: string,
  send: (connection: BrokerConnection) => Promise<T>,
  security?: ClientSecurity,
): Promise<T> {
  const connection = await connectTo(address, security)
  try {
    return await send(connection)
  } finally {
    connection.close()
  }
}

function tlsOf(security: ClientSecurity | undefined) {
  if (security === undefined || security.protocol === 'SASL_PLAINTEXT') return undefined
  return { options: nodeTls(security), checksHost: true }
}

function authOf(security: ClientSecurity | undefined) {
  if (security?.mechanism === undefined) return undefined
  const { mechanism, user = '', password = '' } = security
  return mechanism === 'PLAIN' ? plainClient({ user, password }) : scramClient(mechanism, { user, password })
}
