/** The options of a cutover that the engine and the admin client share. */
import type { Acceptance } from './losses.ts'

export interface CutoverSettings extends Acceptance {
  /** Denies writes at the source with an ACL. By default, the node does that where it locks out no reader. */
  readonly blockWrites?: boolean | undefined
  /** The source's `allow.everyone.if.no.acl.found`. Required to block a topic that has no ACL. */
  readonly sourceAllowsEveryone?: boolean | undefined
  /** Proceeds although active clients will be denied access at the destination. */
  readonly allowLockout?: boolean | undefined
  /** Warnings also make the link not ready. */
  readonly strict?: boolean | undefined
  readonly maxLagMs?: number | undefined
  readonly quietPeriodMs?: number | undefined
  /** The node rolls the cutover back unless its promote is decided within this time. */
  readonly timeoutMs?: number | undefined
}
