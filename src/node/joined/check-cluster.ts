/**
 * `lockstep server --check` of a node that joins: looks at the cluster with the node's own settings, and registers
 * nothing.
 */

import { ActiveController } from '../../broker/controller/joined/active-controller.ts'
import { ControllerRequests } from '../../broker/controller/joined/controller-requests.ts'
import { checkJoining } from '../../broker/controller/joined/joining-check.ts'
import { MetadataObserver } from '../../broker/controller/joined/metadata-observer.ts'
import { quorumConnections } from '../../broker/controller/joined/quorum-connection.ts'
import { loadMetaProperties } from '../../broker/log/meta-properties.ts'
import { nodeFileSystem } from '../../broker/log/node-file-system.ts'
import { Backoff } from '../../core/async/backoff.ts'
import { sleep, systemClock } from '../../core/async/clock.ts'
import { systemRandom } from '../../core/async/random.ts'
import { messageOf, OperationalError } from '../../core/errors.ts'
import { silentLogger } from '../../core/logger.ts'
import { randomUuid, type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import { CONFIGURATION, type Finding, finding, findingsOf } from '../../core/vocabulary/findings.ts'
import { SECURITY_PROTOCOLS } from '../listeners.ts'
import { knownClusterId } from '../node-storage.ts'
import type { NodeSettings } from '../settings.ts'
import { checkBrokers } from './check-brokers.ts'
import { creationProblems } from './check-own-topics.ts'
import { clockFaults } from './cluster-faults.ts'
import type { JoinedSettings } from './joined-settings.ts'
import { checkNodeKey } from './node-key-check.ts'
import { nodeReleaseProblems } from './node-release-check.ts'

/** For all questions together: a cluster that works answers in a moment. */
const CHECK_MS = 20_000
/** An idle controller appends a batch every 500 ms by default (metadata.max.idle.interval.ms). */
const BATCH_WAIT_MS = 700
const POLL_MS = 50

type Checked = Awaited<ReturnType<typeof checkJoining>>

/** Never rejects: a failure is a finding. */
export async function checkCluster(settings: NodeSettings, joined: JoinedSettings): Promise<Finding[]> {
  try {
    const clusterId = (await knownClusterId({ settings, fs: nodeFileSystem() })) ?? null
    return withClusterId(await check(settings, joined, clusterId).catch(failed), clusterId)
  } catch (error) {
    return failed(error).findings
  }
}

function failed(error: unknown): Checked {
  const hint = error instanceof OperationalError && error.hint ? ` (${error.hint})` : ''
  return { findings: [finding('FAILED', 'cluster', `${messageOf(error)}${hint}`)], clusterId: undefined }
}

async function check(settings: NodeSettings, joined: JoinedSettings, clusterId: Uuid | null): Promise<Checked> {
  const clock = systemClock
  const timeoutMs = joined.requestTimeoutMs
  const security = await settings.credentials.ofPeer('controllers')
  const open = quorumConnections({ clientId: `lockstep-${settings.nodeId}-check`, security, clock, timeoutMs })
  const active = () =>
    new ActiveController({ addresses: joined.addresses, clusterId: () => clusterId, open, timeoutMs })
  const backoff = () => new Backoff({ initialMs: 100, maxMs: 1000, random: systemRandom })
  const controllerRequests = new ControllerRequests({ active: active(), clock, backoff, giveUpMs: CHECK_MS, timeoutMs })
  try {
    // First one question that fails with a reason; the observer would try for ever.
    await controllerRequests.reach()
    const observer = new MetadataObserver({
      active: active(),
      // Counted among nobody's observers.
      nodeId: -1,
      directoryId: ZERO_UUID,
      clusterId,
      timeoutMs,
      backoff: backoff(),
      clock,
      logger: silentLogger,
    })
    try {
      await withinLimit(observer.reached())
      const report = await checkJoining(controllerRequests, observer.image, {
        nodeId: settings.nodeId,
        directoryId: (await loadMetaProperties(nodeFileSystem(), settings.dataDirectory))?.directoryId,
        incarnationId: randomUuid(),
        listeners: endpointsOf(settings),
        rack: settings.rack,
      })
      const { problem = [], warning = [] } = await checkNodeKey(settings, observer.image)
      const findings = [
        ...report.findings,
        ...findingsOf('FAILED', 'release', await nodeReleaseProblems(settings.nodeId, observer.image)),
        ...findingsOf('FAILED', 'secret key', [problem].flat()),
        ...findingsOf('WARNING', 'secret key', [warning].flat()),
        ...(await checkBrokers(settings, joined, observer.image, controllerRequests)),
        ...findingsOf('FAILED', 'internal topics', await creationProblems(controllerRequests, observer.image)),
        ...findingsOf('WARNING', 'clock', clockFaults(await clockSkewOf(observer))),
      ]
      return { ...report, findings }
    } finally {
      await observer.close()
    }
  } finally {
    controllerRequests.close()
  }
}

/** Waits for the controller's next metadata batch. Undefined if none arrives in time. */
async function clockSkewOf(observer: MetadataObserver): Promise<number | undefined> {
  for (let waitedMs = 0; observer.clockSkewMs === undefined && waitedMs < BATCH_WAIT_MS; waitedMs += POLL_MS)
    await sleep(systemClock, POLL_MS)
  return observer.clockSkewMs
}

const endpointsOf = ({ listeners }: NodeSettings) =>
  listeners.listen.map(({ name, host, port, protocol }) => ({
    name,
    host,
    port,
    securityProtocol: SECURITY_PROTOCOLS.indexOf(protocol),
  }))

/** Registrations name the cluster; an id that is in no file would have to be believed. */
function withClusterId({ findings, clusterId }: Checked, ours: string | null): Finding[] {
  if (ours !== null) return findings
  const suffix = clusterId === undefined ? '' : `: the controllers report ${clusterId}`
  return [...findings, finding('FAILED', CONFIGURATION, `cluster.id must name the cluster to join${suffix}`)]
}

async function withinLimit(reached: Promise<void>): Promise<void> {
  const { promise, reject } = Promise.withResolvers<never>()
  const timer = systemClock.after(CHECK_MS, () =>
    reject(new Error(`the cluster's metadata could not be read in ${CHECK_MS / 1000} s`)),
  )
  await Promise.race([reached, promise]).finally(() => timer.cancel())
}
