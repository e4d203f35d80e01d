/** How a request names a loss that the node would otherwise refuse. A loss has the code of the warning about it. */
import type { WarningCode } from './warning-codes.ts'

export interface Acceptance {
  /** Codes that do not apply to the request are ignored, so that a drill and a switch can take the same list. */
  readonly accept?: readonly string[] | undefined
}

export const ACCEPT_SUMMARY = 'accept the losses with these codes, which a refusal names'

/** What a failover refuses. A preview accepts them, so that it reports every topic's findings. */
export const LOSSES_OF_FAILOVER: readonly WarningCode[] = [
  'CUT_NOT_USED',
  'GROUPS_NOT_REWOUND',
  'GROUPS_NOT_SELECTED',
  'GROUP_SKIPS_RECORDS',
]

export const accepts = ({ accept = [] }: Acceptance, code: WarningCode): boolean => accept.includes(code)

/** The last sentence of a refusal. */
export const howToAccept = (code: WarningCode): string =>
  `To accept that loss, repeat the request with --accept ${code} (accept).`
