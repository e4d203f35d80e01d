/** Warns of records that only the old source of a stopped mirror has. */
import { CHOOSE_STANDBY, RETRIED_RECORDS } from '../../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../../rest/schemas/mirrors.ts'
import { Moment } from '../parts/moment.tsx'
import { Notice } from '../parts/notice.tsx'
import { counted } from '../text/numbers.ts'

const PARTITIONS_SHOWN = 10

export function MirrorStranded({ mirror: { stranded } }: { readonly mirror: MirrorData }) {
  if (!stranded?.records) return null
  const { records, partitions } = stranded
  return (
    <Notice tone="bad">
      <strong>{counted(records, 'record')} stranded at the source</strong> as of{' '}
      <Moment ms={stranded.checked_time_ms} />.{' '}
      {stranded.both_stopped
        ? `${CHOOSE_STANDBY}. Only the source has these offsets:`
        : 'Move the remaining producers to this cluster, then copy these offsets:'}
      {partitions.slice(0, PARTITIONS_SHOWN).map(({ partition, start_offset: start, end_offset: end }) => (
        <div key={partition}>
          Partition {partition}: {start} to {end - 1}
        </div>
      ))}
      {partitions.length > PARTITIONS_SHOWN
        ? `and ${counted(partitions.length - PARTITIONS_SHOWN, 'more partition')}`
        : null}
      {stranded.may_be_retried ? <div>{RETRIED_RECORDS}.</div> : null}
    </Notice>
  )
}
