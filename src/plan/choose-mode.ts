/** Chooses the mode that fits the purpose and touches the destination least. */
import { durationText } from '../core/duration-text.ts'
import { itemsOf } from '../core/properties.ts'
import type { Mode, PlanRequest } from './plan-request.ts'
import type { ClusterScan } from './scan/cluster-scan.ts'
import { mayHaveGaps, type SourceScan } from './scan/source-scan.ts'

export interface ModeChoice {
  readonly mode: Mode
  readonly reason: string
}

/** The level of Kafka 3.9. */
const METADATA_VERSION_MIN = 21
/** Longer fills keep the destination's brokers busy for no record. */
const FILL_MS_MAX = 600_000

/** Completes "No node can join the destination, because …". Undefined if nothing that was read prevents it. */
export function joiningBlocker({ manager, brokerConfig, metadataVersion = 0 }: ClusterScan): string | undefined {
  if (manager !== undefined) return `${manager} manages its brokers`
  if (metadataVersion < METADATA_VERSION_MIN) return 'it is not a KRaft cluster of Kafka 3.9 or newer'
  if (!brokerConfig)
    return (
      "its brokers' settings are unknown without DESCRIBE_CONFIGS on the cluster. " +
      "For joined mode, plan with an administrator's file in --destination-command-config"
    )
  const value = (name: string): string => brokerConfig.get(name)?.value ?? ''
  const protocols = new Map(
    itemsOf(value('listener.security.protocol.map').toUpperCase()).map(item => [item.split(':')[0], item]),
  )
  const peers = [
    [
      value('inter.broker.listener.name') || value('security.inter.broker.protocol'),
      'sasl.mechanism.inter.broker.protocol',
    ],
    [itemsOf(value('controller.listener.names'))[0] ?? '', 'sasl.mechanism.controller.protocol'],
  ] as const
  for (const [listener, key] of peers)
    if (protocols.get(listener.toUpperCase())?.includes(':SASL') && !/^(PLAIN|SCRAM-.*)$/.test(value(key)))
      return `its brokers authenticate with ${value(key)}`
  const [plugin] =
    [...brokerConfig].find(
      ([name, config]) =>
        /(authorizer\.class\.name|principal\.builder\.class|server\.callback\.handler\.class|ssl\.engine\.factory\.class)$/.test(
          name,
        ) &&
        config.isSet &&
        config.value !== '' &&
        !config.value?.startsWith('org.apache.kafka.'),
    ) ?? []
  return plugin === undefined ? undefined : `a node cannot load the class in ${plugin}`
}

/** `fillMs` is the time that client mode would take to reach the start offsets. */
export function chooseMode(
  { purpose, mode }: Pick<PlanRequest, 'purpose' | 'mode'>,
  {
    source,
    destination,
    fillMs,
  }: { source: Pick<SourceScan, 'selected'>; destination: ClusterScan | undefined; fillMs: number },
): ModeChoice {
  if (!destination)
    return { mode: 'standalone', reason: 'No destination was given, so a node is the destination, with one replica.' }
  const blocker = joiningBlocker(destination)
  if (mode === 'joined' && blocker !== undefined)
    throw new Error(`no node can join the destination, because ${blocker}. Otherwise use --mode client`)
  if (mode !== undefined) return { mode, reason: 'You chose it with --mode.' }
  if (blocker !== undefined) return { mode: 'client', reason: `No node can join the destination, because ${blocker}.` }
  const joined = (reason: string): ModeChoice => ({
    mode: 'joined',
    reason: `${reason} If you cannot add a broker to the destination, use --mode client.`,
  })
  if (purpose === 'disaster-recovery')
    return joined('It keeps every batch, and an open transaction at the source does not hold a mirror back.')
  const withGaps = source.selected.filter(mayHaveGaps).length
  if (withGaps > 0)
    return joined(`Client mode would add markers to the compacted and transactional topics (${withGaps}).`)
  if (fillMs > FILL_MS_MAX) return joined(`Client mode would take ${durationText(fillMs)} to reach the start offsets.`)
  return {
    mode: 'client',
    reason: 'No topic is known to be compacted or transactional, so the destination needs no further broker.',
  }
}
