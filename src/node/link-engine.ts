/**
 * Makes the link engine of a node: its topics, its sources and the key of its secrets; called by the composition root.
 */

import { openSchemaSync } from '../adapters/schema-registry/schema-sync.ts'
import { type KafkaSourceOptions, kafkaSource } from '../adapters/source/source-cluster.ts'
import { NodeTunnels } from '../adapters/tunnel/node-tunnels.ts'
import { ByteBudget } from '../core/async/byte-budget.ts'
import type { Clock } from '../core/async/clock.ts'
import type { Random } from '../core/async/random.ts'
import type { Logger } from '../core/logger.ts'
import { BrokerGates } from '../kafka/client/pool/broker-gates.ts'
import { FrameBuffers } from '../kafka/network/frame-buffers.ts'
import { Engine, type EngineOptions } from '../link/index.ts'
import { openSecretKeyBox } from './secret-key-box.ts'
import type { NodeSettings } from './settings.ts'
import { exportDirectoryOf, tailExports } from './tail-exports.ts'
import type { TunnelAddresses } from './tunnel-addresses.ts'

/** Memory of relayed responses that is kept for the next ones. */
const IDLE_FRAME_BYTES_MAX = 64 * 1024 * 1024

/** To be started when its logs are open and clients can be answered. */
export async function linkEngine(
  of: Pick<EngineOptions, 'stateLog' | 'statusLog' | 'destination' | 'nodes'> & {
    readonly settings: NodeSettings
    readonly addresses: TunnelAddresses
    readonly observe: NonNullable<KafkaSourceOptions['observe']>
    readonly clock: Clock
    readonly random: Random
    readonly logger: Logger
  },
): Promise<{ engine: Engine; tunnels: NodeTunnels['inbound'] }> {
  const { settings, observe, clock, random, logger } = of
  const { secretKeyFile: file, dataDirectory: directory } = settings
  const secrets = await openSecretKeyBox({ file, directory })
  const nodeBudget = new ByteBudget(settings.fetchInFlightBytesMax)
  const exportDirectory = exportDirectoryOf(settings.exportDirectory, directory)
  const access = {
    ...settings.linkAccess,
    nodePaths: [...settings.linkAccess.nodePaths, exportDirectory],
    get nodeKeyStores() {
      return settings.linkAccess.nodeKeyStores
    },
  }
  const shared = { clock, random, logger, secrets, access, gates: new BrokerGates(clock) }
  const tunnels = new NodeTunnels({
    ...shared,
    frames: new FrameBuffers({ idleBytesMax: IDLE_FRAME_BYTES_MAX, clock }),
    clusterId: () => of.destination.clusterId,
    ...of.addresses,
  })
  const engine = new Engine({
    ...of,
    sources: { ...kafkaSource({ ...shared, nodeBudget, observe, dialFor: link => tunnels.dialFor(link) }), tunnels },
    secrets,
    credentialsError: () => settings.credentials.error,
    reverseTransactionWaitMs: settings.reverseTransactionWaitMs,
    tailExports: tailExports(exportDirectory),
    openSchemaSync: schemaSettings => openSchemaSync(schemaSettings, { secrets, access, clock }),
  })
  return { engine, tunnels: tunnels.inbound }
}
