/** The confirmation prompts of mirror actions, which state the impact that a dry run found. */

import { durationText } from '../../../core/duration-text.ts'
import { accepts } from '../../../core/vocabulary/losses.ts'
import type { MirrorAction, MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import { endsAtCut } from '../../../rest/text/consistency-text.ts'
import { hasUnknownLag } from '../../../rest/text/health-text.ts'
import { byteText, counted } from '../../words.ts'

/** Returns sentences, with false for those that do not apply. */
type Prompt = (rows: readonly AlterRow[], options: MirrorActionOptions & { link: string }) => (string | false)[]

const promote: Prompt = (rows, { link }) => [
  `Promoting ${counted(rows.length, 'mirror topic')} of link "${link}":`,
  `mirroring stops permanently once the lag is 0 (${lagText(rows)} behind now).`,
  retentionText(rows),
]

const failover: Prompt = (rows, { link, keepRetention }) => {
  // A topic that is only about to become a mirror has no partition rows.
  const mirrors = rows.filter(row => row.partitions.length > 0)
  const others = rows.length - mirrors.length
  const ageMs = rows.flatMap(row => row.group_offsets).reduce((max, group) => Math.max(max, group.age_ms ?? 0), 0)
  const repeats = sum(rows.flatMap(row => row.group_offsets).map(group => group.repeated_records ?? 0))
  const estimate = sum(rows.flatMap(row => row.group_offsets).map(group => group.estimated_repeats ?? 0))
  const transactions = sum(mirrors.map(row => row.open_transactions))
  return [
    mirrors.length > 0 &&
      `Failing over ${counted(mirrors.length, 'mirror topic')} of link "${link}": mirroring stops permanently.`,
    mirrors.length > 0 &&
      `At the last known lag, ${mirrors.some(endsAtCut) ? 'up to ' : ''}${lagText(mirrors)} of the source will be missing here.`,
    others > 0 && `${counted(others, 'pending mirror')} of link "${link}" will be cancelled.`,
    ageMs > 0 && `Group offsets are up to ${durationText(ageMs)} old.`,
    repeats > 0 && `Groups will repeat ${counted(repeats, 'record')} that they had committed.`,
    estimate > 0 && `If the groups kept running after the last sync, they repeat about ${counted(estimate, 'record')}.`,
    transactions > 0 && `${counted(transactions, 'open transaction')} will be aborted.`,
    !keepRetention && retentionText(mirrors),
  ]
}

const reverse: Prompt = (rows, { link }) => {
  const transactions = sum(rows.map(row => row.open_transactions))
  return [
    `Reversing ${counted(rows.length, 'mirror topic')} of link "${link}": both clusters reject writes until the lag`,
    `is 0 (${lagText(rows)} behind now). This cluster then accepts them.`,
    transactions > 0 &&
      `${counted(transactions, 'open transaction')} at the source will be aborted unless completed in time.`,
    retentionText(rows),
  ]
}

const restore: Prompt = (rows, options) => {
  const replaced = rows.filter(row => row.recopy)
  const others = rows.filter(row => !row.recopy)
  const ofOthers =
    replaced.length > 0 && others.every(row => row.messages_truncated === 0)
      ? [`${counted(others.length, 'other topic')} will resume without a new copy.`]
      : truncate(others, options)
  return [...(replaced.length > 0 ? recopy(replaced, options) : []), ...(others.length > 0 ? ofOthers : [])]
}

const recopy: Prompt = (rows, { link }) => [
  `After the export, ${counted(rows.length, 'topic')} will be deleted on this cluster and copied again by link "${link}".`,
  'Producers on this cluster are fenced first.',
  'The other cluster has the only complete copy until the mirroring has caught up.',
]

const truncate: Prompt = (rows, options) => [
  `Restoring ${counted(rows.length, 'topic')} as mirrors of link "${options.link}":`,
  `${counted(sum(rows.map(row => row.messages_truncated)), 'record')} that the other cluster does not have will be`,
  accepts(options, 'RECORDS_NOT_EXPORTED')
    ? 'truncated, even if the node cannot export them.'
    : 'exported and then truncated.',
]

export const PROMPTS: Partial<Record<MirrorAction, Prompt>> = {
  promote,
  failover,
  'reverse-and-start-mirror': reverse,
  'reverse-and-pause-mirror': reverse,
  'truncate-and-restore': restore,
}

const sum = (values: readonly (number | null)[]): number => values.reduce<number>((all, one) => all + (one ?? 0), 0)

function retentionText(rows: readonly AlterRow[]): string | false {
  const bytes = sum(rows.map(row => row.retention_bytes_at_risk))
  return bytes > 0 && `${byteText(bytes)} of old data will soon be deleted by the restored retention.`
}

function lagText(rows: readonly AlterRow[]): string {
  const partitions = rows.flatMap(row => row.mirror_lags)
  const unknown = partitions.filter(hasUnknownLag).length
  const known = counted(sum(partitions.map(({ lag }) => lag)), 'record')
  return unknown === 0 ? known : `${known} (and an unknown number in ${counted(unknown, 'partition')})`
}
