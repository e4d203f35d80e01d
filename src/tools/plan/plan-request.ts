/** What `lockstep plan` is asked for. */
import type { NodeIdentity } from '../../kafka/client/security/link-access.ts'
import { isLoopback } from '../../node/own-properties.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'

export const purposes = ['migration', 'disaster-recovery'] as const
export const modes = ['client', 'joined', 'standalone'] as const
export type Mode = (typeof modes)[number]

export interface ClusterAccess {
  readonly bootstrapServers: string
  readonly cluster: HostCluster
  /** The security properties of the client file, with references in place of its secrets. */
  readonly security: ReadonlyMap<string, string>
  /** The key stores, trust stores and keytabs that `security` names, also through its references. */
  readonly stores?: readonly string[]
  /** Set if `security` takes its credentials from the host. */
  readonly identity?: NodeIdentity | undefined
  /** The absolute path of the client file. */
  readonly file: string | undefined
  /** The client's principal, if the operator has stated it. */
  readonly principal: string | undefined
}

export interface NodeAddress {
  readonly host: string
  /** The Kafka listeners take the ports that follow. */
  readonly restPort: number
}

/** True if another host could connect to one of these addresses. */
export const reachesNetwork = (nodes: readonly NodeAddress[]): boolean => nodes.some(({ host }) => !isLoopback(host))

/** Absolute paths of PEM files, which are the same on every host. */
export interface RestTls {
  /** The private key and the certificate chain of the host. */
  readonly keyStore: string
  /** Undefined if a public CA has issued the certificates. */
  readonly ca: string | undefined
  /** The plan has written both files into its directory. */
  readonly isGenerated?: true
}

export interface EarlierNode {
  readonly id: number
  /** Of its first Kafka listener. */
  readonly address: string
  /** The id of the first pod in the same plan's `values.yaml`, if that has one. */
  readonly firstPodId: number | undefined
}

export interface PlanRequest {
  readonly purpose: (typeof purposes)[number]
  /** The shell command that replaces this plan. */
  readonly again: string
  /** As the operator has typed it. */
  readonly directory: string
  /** Present if the earlier plan's `grants.sh` has just run, with that plan's mode and the text of the script. */
  readonly granted: { readonly mode: Mode; readonly script: string } | undefined
  /** The directory has the files of an earlier plan. */
  readonly replacesPlan: boolean
  readonly link: string
  readonly source: ClusterAccess
  /** Undefined if a standalone node is to be the destination. */
  readonly destination: ClusterAccess | undefined
  readonly mode: Mode | undefined
  /** The link properties that select topics and groups. */
  readonly selection: ReadonlyMap<string, string>
  /** Empty for nodes on this machine. */
  readonly nodes: readonly NodeAddress[]
  /** Those of the way back. Empty for one node on this machine. */
  readonly sourceNodes: readonly NodeAddress[]
  /** The operator's certificate, which a plan completes with a generated one. Undefined for HTTP on loopback. */
  readonly restTls: RestTls | undefined
  /** The absolute path under which the nodes keep their data. Undefined for the plan's directory. */
  readonly dataDirectory: string | undefined
  /** The nodes of the plan that this one replaces. */
  readonly earlierNodes: readonly EarlierNode[]
  /** The source's `allow.everyone.if.no.acl.found`, if the operator has stated it. */
  readonly sourceAllowsEveryone: boolean | undefined
  /** The assumed rate of the line. */
  readonly bytesPerSecond: number
  /** How long the write rates are observed. */
  readonly sampleMs: number
  readonly progress: (step: string) => void
}
