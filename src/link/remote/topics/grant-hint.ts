/** Words the hints that recommend a grant at the source. Used by the checks of links and topics. */
import { FIRST_ACL_WARNING } from '../../../core/first-acl-warning.ts'

/** `permissions`: for example, `READ on the source topic`. */
export const grantHint = (permissions: string): string =>
  `Grant the link's principal ${permissions}. ${FIRST_ACL_WARNING}.`
