/** The names and errors of link properties, for the checks that they share with client properties. */

import type { OperationalError } from '../../core/errors.ts'
import type { PropertySchema } from '../../kafka/client/properties/client-properties.ts'
import { linkError } from '../api/errors.ts'
import { type LinkConfigKey, linkConfigRows, linkConfigSynonyms } from './link-config-rows.ts'

export const linkSchema: PropertySchema<LinkConfigKey, OperationalError> = {
  rows: linkConfigRows,
  synonyms: linkConfigSynonyms,
  unknown: detail => linkError('LINK_CONFIG_UNKNOWN', detail),
  invalid: detail => linkError('LINK_CONFIG_INVALID', detail),
  unsupported: detail => linkError('LINK_CONFIG_UNSUPPORTED', detail),
}
