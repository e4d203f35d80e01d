/** Builds an image from records in one call. */

import type { MetadataRecord } from '../../../kafka/protocol/metadata-records/registry.ts'
import { type AppliedRecords, type LogPosition, MetadataEditor } from '../metadata-editor.ts'
import type { MetadataImage } from '../metadata-image.ts'

/** Applies all records in one step. Throws MetadataReplayError. */
export function applyRecords(
  image: MetadataImage,
  records: Iterable<MetadataRecord>,
  position: LogPosition,
): AppliedRecords {
  const editor = new MetadataEditor(image)
  for (const record of records) editor.apply(record)
  return editor.finish(position)
}
