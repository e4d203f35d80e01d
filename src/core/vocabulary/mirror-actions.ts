/** The actions on mirror topics and their options. REST routes, admin client, CLI and web UI are derived from these. */
import type { Acceptance } from './losses.ts'

/** `field` is the name in a REST body and, with dashes, the CLI flag. */
export const mirrorActionOptions = {
  together: { field: 'together', summary: 'make no topic writable until all of them are ready' },
  keepRetention: {
    field: 'keep_retention',
    summary: 'set retention to unlimited (-1) at failover, until you change it',
  },
  acceptFillers: {
    field: 'accept_fillers',
    summary: 'continue although consumers can read fillers, which the source does not have (client mode)',
  },
  acceptMissingRecords: {
    field: 'accept_missing_records',
    summary: 'accept that the mirror lacks the records below its present log start offsets',
  },
  useRecoveryPoint: {
    field: 'use_recovery_point',
    summary: 'rewind groups to the recovery point, even beyond a limit that the link sets',
  },
  useLatestOffsets: {
    field: 'use_latest_offsets',
    summary: 'keep the latest group offsets, even if output for them is not mirrored, and give up any consistent cut',
  },
  requireCut: {
    field: 'require_cut',
    summary: 'refuse the failover if a consistency set would not end at its cut, which is the default',
  },
  paused: { field: 'paused', summary: 'leave the restored mirrors PAUSED' },
  exportDivergent: {
    field: 'export_divergent',
    summary: 'no effect, because a restore always exports the divergent records',
  },
  recopy: {
    field: 'recopy',
    summary: 'replace a diverged topic by a new mirror, if it cannot be truncated',
  },
} as const

export type MirrorActionOption = keyof typeof mirrorActionOptions

export interface MirrorActionRow {
  /** The button in the web UI. */
  readonly label: string
  readonly summary: string
  readonly options: readonly MirrorActionOption[]
  /** Statuses in which the action is complete. */
  readonly reached: readonly string[]
  /** Statuses, besides FAILED, in which the action can no longer complete. */
  readonly abandoned?: readonly string[]
  /** Completion also requires that the remote topic has become a mirror. */
  readonly endsAtPeer?: boolean
  /** Involves the remote cluster, and needs the ALTER permission on this one. */
  readonly bidirectional?: boolean
  readonly losesData?: boolean
  /** Clients move to this cluster afterwards, so the result shows `RESTART_CLIENTS`. */
  readonly movesClients?: boolean
}

/** A running consumer validates its position against leader epochs, and a mirror's differ from its source's. */
export const RESTART_CLIENTS =
  'Stop the clients that still use the source, change their address to this cluster, and start them. Those that have ' +
  'moved keep running. A running client that is only redirected, for example through DNS, can skip or lose records.'

/** An active mirror shows its link's problem as its status. */
const following = ['ACTIVE', 'LINK_PAUSED', 'LINK_FAILED', 'SOURCE_UNAVAILABLE'] as const

const reversal = {
  options: ['together'],
  reached: ['STOPPED'],
  abandoned: [...following, 'PAUSED'],
  endsAtPeer: true,
  movesClients: true,
  bidirectional: true,
} as const

const rows = {
  promote: {
    label: 'Promote',
    summary: 'make mirror topics writable once they have caught up; stop the producers at the source first',
    options: ['together'],
    reached: ['STOPPED'],
    abandoned: [...following, 'PAUSED'],
    movesClients: true,
  },
  failover: {
    label: 'Fail over',
    summary: 'make mirror topics writable now, without the records that are not mirrored yet',
    options: ['together', 'keepRetention', 'acceptFillers', 'useRecoveryPoint', 'useLatestOffsets', 'requireCut'],
    reached: ['STOPPED'],
    losesData: true,
    movesClients: true,
  },
  pause: {
    label: 'Pause',
    summary: 'stop fetching mirror topics until they are resumed',
    options: [],
    reached: ['PAUSED', 'PENDING_SYNCHRONIZE'],
  },
  resume: {
    label: 'Resume',
    summary: 'resume paused mirror topics, or failed ones that still match their source',
    options: ['acceptFillers', 'acceptMissingRecords'],
    reached: [...following, 'PENDING_SYNCHRONIZE'],
  },
  'reverse-and-start-mirror': {
    label: 'Reverse',
    summary: 'make the mirror writable and turn its source into a mirror (bidirectional links)',
    ...reversal,
  },
  'reverse-and-pause-mirror': {
    label: 'Reverse, paused',
    summary: 'make the mirror writable and turn its source into a paused mirror (bidirectional links)',
    ...reversal,
  },
  'truncate-and-restore': {
    label: 'Restore',
    summary: 'truncate and mirror again: a former source (bidirectional links), or a mirror with foreign records',
    options: ['paused', 'exportDivergent', 'recopy'],
    reached: [...following, 'PAUSED'],
    abandoned: ['STOPPED', 'PENDING_MIRROR'],
    bidirectional: true,
    losesData: true,
  },
} as const

export type MirrorAction = keyof typeof rows
export const mirrorActions: Readonly<Record<MirrorAction, MirrorActionRow>> = rows
export const mirrorActionNames = Object.keys(rows) as readonly MirrorAction[]

/** The options of one action, or of any. An absent `keepRetention` defers to the link's property. */
export type MirrorActionOptions<A extends MirrorAction = MirrorAction> = Acceptance & {
  readonly [Option in (typeof rows)[A]['options'][number]]?: boolean | undefined
}

/** For names from `allowed_actions`, which also lists `delete`. */
export const findMirrorAction = (name: string): MirrorActionRow | undefined => mirrorActions[name as MirrorAction]

/** True once a mirror, as the REST API describes it, has completed the action. */
export function hasCompleted(
  action: string,
  mirror: { readonly mirror_status: string; readonly reversal: { readonly read_only_ms: number | null } | null },
): boolean {
  const { reached = [], endsAtPeer = false } = findMirrorAction(action) ?? {}
  return reached.includes(mirror.mirror_status) && (!endsAtPeer || typeof mirror.reversal?.read_only_ms === 'number')
}

/** True if the action has ended without its result, so that waiting for it is pointless. */
export const hasFailed = (action: string, { mirror_status: status }: { readonly mirror_status: string }): boolean =>
  status === 'FAILED' || findMirrorAction(action)?.abandoned?.includes(status) === true

/** Replaces the advice to move the producers here. The other cluster may have failed over last, and be the primary. */
export const CHOOSE_STANDBY =
  'Each cluster has been the primary of this topic. Keep the producers on the present primary, and run ' +
  '"lockstep mirror truncate-and-restore" on the other cluster'

/** Qualifies the advice to copy stranded records, in health reasons, the CLI and the web UI. */
export const RETRIED_RECORDS =
  'Forwarded records that were in flight at a failover are counted too, but their producers have retried them here'
