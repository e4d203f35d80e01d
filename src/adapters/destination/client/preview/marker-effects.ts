/** What applications can notice of the markers that fill offset gaps, for the dry runs and the readiness report. */
import { CONTROL_BATCH_READERS } from '../../../../core/vocabulary/control-batch-readers.ts'

export const MARKER_EFFECTS: string =
  `${CONTROL_BATCH_READERS} Move such applications to another client, or mirror the topic in joined mode. ` +
  'Markers have the time of the copy, so a search by time can return an earlier offset than at the source, and ' +
  'old records can be kept longer.'
