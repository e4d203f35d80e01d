/**
 * The heartbeat thread: a main thread that is busy must not lose its session, and one that hangs must not keep its
 * leaderships. Started by heartbeat-thread.ts.
 */
import { parentPort, workerData } from 'node:worker_threads'
import { Backoff } from '../../../core/async/backoff.ts'
import { systemClock } from '../../../core/async/clock.ts'
import { systemRandom } from '../../../core/async/random.ts'
import { ActiveController } from './active-controller.ts'
import { HeartbeatLoop } from './heartbeat-loop.ts'
import { HeartbeatMemory } from './heartbeat-memory.ts'
import type { HeartbeatSetting } from './heartbeat-thread.ts'
import { type QuorumSecurity, quorumConnections } from './quorum-connection.ts'

const setting = workerData as Omit<HeartbeatSetting, 'security'> & {
  security: QuorumSecurity
  readonly memory: SharedArrayBuffer
}
const port = parentPort
if (port) {
  const { clientId, timeoutMs, clusterId } = setting
  const open = quorumConnections({ clientId, security: () => setting.security, clock: systemClock, timeoutMs })
  // Its timers alone do not keep a thread alive; the open port does.
  const loop = new HeartbeatLoop({
    ...setting,
    memory: new HeartbeatMemory(setting.memory),
    active: new ActiveController({ addresses: setting.addresses, clusterId: () => clusterId, open, timeoutMs }),
    backoff: new Backoff({ initialMs: 100, maxMs: 1000, random: systemRandom }),
    clock: systemClock,
    report: report => port.postMessage(report),
  })
  port.on('message', async (message: 'beat' | 'close' | QuorumSecurity) => {
    if (typeof message === 'object') {
      setting.security = message
      return
    }
    if (message === 'beat') return loop.beatSoon()
    await loop.close()
    port.close()
  })
}
