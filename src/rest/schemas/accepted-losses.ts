/** How a request without a list in its body names the losses that it accepts. */
import { Type } from 'typebox'
import { ACCEPT_SUMMARY, type Acceptance } from '../../core/vocabulary/losses.ts'

/** The query parameter `accept`, whose codes are separated by commas. */
export const AcceptParameter = Type.Optional(Type.String({ description: ACCEPT_SUMMARY }))

export const acceptanceIn = ({ accept }: { readonly accept?: string }): Acceptance =>
  accept === undefined ? {} : { accept: accept.split(',') }
