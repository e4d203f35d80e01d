/** What `lockstep plan` has found and decided. */

import type { Grant } from '../../core/grant-options.ts'
import type { Finding } from '../../core/vocabulary/findings.ts'
import type { Applications } from './applications.ts'
import type { ModeChoice } from './choose-mode.ts'
import type { Estimates } from './estimates.ts'
import type { PlanPlace } from './files/plan-place.ts'
import type { NodeIds } from './node-ids.ts'
import type { NodeAddress, PlanRequest } from './plan-request.ts'
import type { ClusterScan } from './scan/cluster-scan.ts'
import type { SourceScan } from './scan/source-scan.ts'

/** Everything from which the nodes' files follow. */
export interface PlanDraft extends NodeIds {
  readonly request: PlanRequest
  readonly place: PlanPlace
  readonly source: SourceScan
  readonly destination: ClusterScan | undefined
  readonly applications: Applications
  readonly choice: ModeChoice
  readonly estimates: Estimates
  /** The nodes that get a properties file. */
  readonly nodes: readonly NodeAddress[]
  /** False if a joined node's id may be that of a controller. */
  readonly knowsControllerIds: boolean
  readonly grants: { readonly source: readonly Grant[]; readonly destination: readonly Grant[] }
  /** The source may have selected topics that the principal cannot see. */
  readonly hidesTopics: boolean
  readonly syncsAcls: boolean
  /** The cutover can block the source's producers with an ACL. */
  readonly blocksWrites: boolean
  /** Undefined if it is unknown. */
  readonly sourceAllowsEveryone: boolean | undefined
  readonly destinationAllowsEveryone: boolean | undefined
}

/** The result of the checks of `lockstep server --check` and of the chart's schema. */
export interface FileCheck {
  /** Why the nodes would not start, as sentences. */
  readonly problems: readonly string[]
  /** The warnings. */
  readonly findings: readonly Finding[]
  /** Why only the nodes' properties were checked, and not their files and connections. */
  readonly skipped: string | undefined
  /** The hidden broker properties that the operator has yet to copy. */
  readonly uncopied: readonly string[]
  /** Why Helm would refuse the values. The runbook then does not offer the chart. */
  readonly chartProblems: readonly string[]
}

export interface CheckedPlan extends PlanDraft {
  readonly check: FileCheck
}

/** The second direction of a plan for disaster recovery. */
export interface Failback {
  /** Its `destination` is the source cluster, and its `source` the standby. */
  readonly swapped: CheckedPlan
  /** By the sides of the first direction, and without the grants of that direction. */
  readonly grants: PlanDraft['grants']
}

export interface Plan extends CheckedPlan {
  /** Undefined for a migration, or if no node can run at the source. */
  readonly failback: Failback | undefined
  readonly findings: readonly Finding[]
}
