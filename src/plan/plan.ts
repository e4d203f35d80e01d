/** What `lockstep plan` has found and decided. */
import type { Finding } from '../core/findings.ts'
import type { Grant } from '../core/grant-options.ts'
import type { Applications } from './applications.ts'
import type { ModeChoice } from './choose-mode.ts'
import type { Estimates } from './estimates.ts'
import type { NodeIds } from './node-ids.ts'
import type { NodeAddress, PlanRequest } from './plan-request.ts'
import type { ClusterScan } from './scan/cluster-scan.ts'
import type { SourceScan } from './scan/source-scan.ts'

export interface Plan extends NodeIds {
  readonly request: PlanRequest
  readonly source: SourceScan
  readonly destination: ClusterScan | undefined
  readonly applications: Applications
  readonly choice: ModeChoice
  readonly estimates: Estimates
  /** The nodes that get a properties file. */
  readonly nodes: readonly NodeAddress[]
  readonly grants: { readonly source: readonly Grant[]; readonly destination: readonly Grant[] }
  /** The source may have selected topics that the principal cannot see. */
  readonly hidesTopics: boolean
  readonly syncsAcls: boolean
  /** The cutover can block the source's producers with an ACL. */
  readonly blocksWrites: boolean
  /** Undefined if it is unknown. */
  readonly sourceAllowsEveryone: boolean | undefined
  readonly destinationAllowsEveryone: boolean | undefined
  /** Undefined if the destination's default suffices. */
  readonly replicationFactor: number | undefined
  readonly findings: readonly Finding[]
}
