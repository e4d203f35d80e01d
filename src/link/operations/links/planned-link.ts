/** Connects to the source with properties that are not stored yet, for checks that change nothing. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { connectionSettings } from '../../config/connection-settings.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { SourceStatus } from '../../remote/status/source-status.ts'
import { type OperationContext, querySource } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { CreationContext } from '../mirrors/create-mirror.ts'

export type PlannedLinkContext = CreationContext & Pick<OperationContext, 'sources'>

export interface PlannedLinkSource {
  readonly link: LinkRecord
  readonly configs: LinkConfigs
  readonly source: SourceCluster
  readonly status: SourceStatus
}

/** The link need not exist. The connections are closed when `use` ends. */
export async function withPlannedLink<T>(
  context: PlannedLinkContext,
  { name, configs }: { readonly name: string; readonly configs: LinkConfigs },
  use: (planned: PlannedLinkSource) => Promise<T>,
): Promise<T> {
  const existing = context.desired.linkByName(name)
  let remoteClusterId = existing?.remoteClusterId
  const source = context.sources.open(connectionSettings(configs, { name, remoteClusterId }))
  const status = new SourceStatus({ source, clusterId: () => remoteClusterId, clock: context.clock })
  try {
    remoteClusterId = (await querySource(name, source, () => source.describeCluster())).clusterId
    const link: LinkRecord = {
      linkId: existing?.linkId ?? ZERO_UUID,
      name,
      mode: configs.must('link.mode'),
      remoteClusterId,
      createdTimeMs: 0,
      deletingSinceMs: undefined,
      configs: configs.overrides,
    }
    return await use({ link, configs, source, status })
  } finally {
    await status.close()
    await source.close()
  }
}

export const CONNECTION_KEY = /^(bootstrap\.servers|security\.protocol|sasl\.|ssl\.)/

export const dialsSource = (configs: LinkConfigs): boolean =>
  configs.must('link.mode') !== 'SOURCE' && configs.must('connection.mode') === 'OUTBOUND'

const CONNECT_MS = 15_000

/** Undefined if the source accepts a connection with these properties. */
export const connectionError = (
  context: PlannedLinkContext,
  link: Parameters<typeof withPlannedLink>[1],
): Promise<string | undefined> =>
  withDeadline(context.clock, CONNECT_MS, () => withPlannedLink(context, link, async () => undefined)).catch(messageOf)
