// Preloaded into a node: its connections to the ports in `LOCKSTEP_PROXY_PORTS` go to the test's proxies instead.
// The brokers keep their advertised addresses, so only this node's traffic passes the proxies.
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'

const proxyPorts: Record<number, number> = JSON.parse(process.env['LOCKSTEP_PROXY_PORTS'] ?? '{}')
const { connect } = net

net.connect = ((options: net.TcpNetConnectOpts, listener?: () => void) =>
  connect({ ...options, port: proxyPorts[options.port] ?? options.port }, listener)) as typeof connect
syncBuiltinESMExports()
