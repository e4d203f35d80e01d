/**
 * The third law: no user can do at either cluster what the administrators did not allow or have revoked, and no
 * application is locked out after a green switch. It knows the administrators' changes, and what the authorizers allow.
 */

/** `*` stands for every name or user, and `shop.*` for a prefix. */
export interface Rule {
  readonly user: string
  readonly kind: 'ALLOW' | 'DENY'
  readonly operation: 'READ' | 'WRITE' | 'ALL'
  readonly resource: 'TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID'
  readonly pattern: string
  /** Default: every host. */
  readonly host?: string
}

export interface Permission {
  readonly user: string
  readonly operation: 'READ' | 'WRITE'
  readonly resource: 'TOPIC' | 'GROUP'
  readonly name: string
  /** From which the user connects. */
  readonly host?: string
  /** True if the primary's administrators decide it for both clusters. Otherwise each cluster's own do. */
  readonly isShared: boolean
}

/** What a switch may change about the access of users whose last change the new primary has not received. */
export type AccessLoss = 'revocations' | 'grants'

export interface AccessWorld {
  readonly clusters: readonly [primary: string, standby: string]
  /** The topics that have applications. */
  readonly topics: readonly string[]
  readonly permissions: readonly Permission[]
  allows(cluster: string, permission: Permission): boolean
  /** True while a write fence or a write block may keep every producer out. */
  isFenced(cluster: string, topic: string): boolean
  nowMs(): number
}

/** A change that a node has read can arrive this much later, behind a freeze and a delayed request. */
export const IN_FLIGHT_MS = 40_000

const covers = ({ pattern }: Rule, name: string): boolean =>
  pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern

function isAllowedBy(rules: readonly Rule[], { user, operation, resource, name, host }: Permission): boolean {
  const matching = rules.filter(
    rule =>
      [user, '*'].includes(rule.user) &&
      (rule.host === undefined || rule.host === host) &&
      rule.resource === resource &&
      [operation, 'ALL'].includes(rule.operation) &&
      covers(rule, name),
  )
  return matching.length > 0 && matching.every(({ kind }) => kind === 'ALLOW')
}

const textOf = ({ user, operation, resource, name, host }: Permission, verb: string): string =>
  `${user}${host ? ` from ${host}` : ''} ${verb} ${operation} ${resource.toLowerCase()} ${name}`

class Cluster {
  readonly name: string
  /** The rules that its own administrators have created, and not deleted. */
  rules: readonly Rule[] = []
  /** The users whose last change has not arrived, with the time from which no earlier one can be in flight. */
  readonly behind = new Map<string, number>()
  /** The permissions that were revoked at the other cluster, and that may remain here until that change arrives. */
  readonly lingering = new Set<Permission>()

  constructor(name: string) {
    this.name = name
  }
}

export class AccessLaw {
  readonly #world: AccessWorld
  readonly #clusters: readonly [Cluster, Cluster]
  /** By topic, the cluster at which its applications run. */
  readonly #homes: Map<string, Cluster>
  /** The rules that the administrators of both clusters have created, and that none of them has deleted. */
  #policy: readonly Rule[] = []
  /** The clusters disagree about these users because a request has named that loss. */
  readonly #waived = new Set<string>()
  #lost: Cluster | undefined

  constructor(world: AccessWorld) {
    this.#world = world
    this.#clusters = [new Cluster(world.clusters[0]), new Cluster(world.clusters[1])]
    this.#homes = new Map(world.topics.map(topic => [topic, this.#clusters[0]]))
  }

  /** The administrators of that cluster have edited its rules. Only those of the primary change a shared permission. */
  record(at: string, edit: (rules: readonly Rule[]) => readonly Rule[]): void {
    const [cluster, before] = [this.#named(at), this.#policy]
    const peer = this.#clusters[cluster === this.#clusters[0] ? 1 : 0]
    cluster.rules = edit(cluster.rules)
    this.#policy = edit(before)
    const changed = this.#shared().filter(each => isAllowedBy(before, each) !== isAllowedBy(this.#policy, each))
    for (const permission of changed) {
      cluster.lingering.delete(permission)
      if (isAllowedBy(before, permission)) peer.lingering.add(permission)
    }
    // After two changes, the peer can agree with the primary although the first one is still to arrive.
    for (const user of new Set(changed.map(({ user }) => user)))
      peer.behind.set(user, peer.behind.has(user) ? this.#world.nowMs() + IN_FLIGHT_MS : 0)
  }

  /** The topic's owner has deleted it, and has stopped its applications. */
  retire(topic: string): void {
    this.#homes.delete(topic)
  }

  /** The cluster has lost its metadata. Its administrators have revoked nothing. */
  lose(cluster: string): void {
    this.#lost = this.#named(cluster)
  }

  /** That cluster has taken over with these losses. Its ACLs can be copied back before the applications have moved. */
  takeOver(to: string, losses: readonly AccessLoss[]): void {
    const cluster = this.#named(to)
    for (const user of cluster.behind.keys()) {
      const own = this.#shared().filter(permission => permission.user === user)
      const isExcused =
        (losses.includes('revocations') && own.some(each => cluster.lingering.has(each))) ||
        (losses.includes('grants') && own.some(each => this.#misses(cluster, each)))
      if (isExcused) this.#waived.add(user)
    }
  }

  /** The topic's applications have moved. A switch without `losses` is green, and must bring every change along. */
  move(topic: string, to: string, losses: readonly AccessLoss[]): void {
    const cluster = this.#named(to)
    this.#homes.set(topic, cluster)
    this.takeOver(to, losses)
    const hasAll = this.#homes.values().every(home => home === cluster)
    for (const permission of cluster.lingering)
      if (hasAll || permission.name === topic) cluster.lingering.delete(permission)
  }

  /** Call this after every step, because it also notes which changes have arrived. */
  violations(): string[] {
    return this.#clusters.flatMap(cluster => {
      if (cluster === this.#lost) return []
      this.#noteArrivals(cluster)
      return this.#judged().flatMap(permission => {
        if (this.#exceeds(cluster, permission) && !cluster.lingering.has(permission))
          return `law 3: ${textOf(permission, 'can')} at ${cluster.name}, which the administrators do not allow`
        const isLockedOut = this.#locksOut(cluster, permission) && this.#isNeeded(cluster, permission)
        return isLockedOut ? `law 3: ${textOf(permission, 'cannot')} at ${cluster.name}, and is locked out` : []
      })
    })
  }

  /** A green drill promises that a failover to that cluster would neither undo a revocation nor lose a grant. */
  violationsOfDrill(standby: string): string[] {
    const cluster = this.#named(standby)
    return this.#judged().flatMap(permission => {
      const verb = this.#exceeds(cluster, permission) ? 'can' : this.#locksOut(cluster, permission) && 'cannot'
      return verb ? `law 3: the drill passes, but ${textOf(permission, verb)} at ${standby}` : []
    })
  }

  #noteArrivals(cluster: Cluster): void {
    for (const [user, fromMs] of cluster.behind) {
      const own = this.#shared().filter(permission => permission.user === user)
      const differs = own.some(each => this.#exceeds(cluster, each) || this.#misses(cluster, each))
      if (differs || this.#world.nowMs() < fromMs) continue
      cluster.behind.delete(user)
      for (const permission of own) cluster.lingering.delete(permission)
    }
  }

  #isIntended(cluster: Cluster, permission: Permission): boolean {
    return isAllowedBy(permission.isShared ? this.#policy : cluster.rules, permission)
  }

  #exceeds(cluster: Cluster, permission: Permission): boolean {
    return !this.#isIntended(cluster, permission) && this.#world.allows(cluster.name, permission)
  }

  #misses(cluster: Cluster, permission: Permission): boolean {
    if (permission.operation === 'WRITE' && this.#world.isFenced(cluster.name, permission.name)) return false
    return this.#isIntended(cluster, permission) && !this.#world.allows(cluster.name, permission)
  }

  /** No application needs a selected topic that does not exist, or a group without a topic to read. */
  #locksOut(cluster: Cluster, permission: Permission): boolean {
    const { isShared, resource, name } = permission
    if (!this.#misses(cluster, permission)) return false
    return !isShared || (resource === 'TOPIC' ? this.#homes.has(name) : this.#homesOf(permission).length > 0)
  }

  #isNeeded(cluster: Cluster, permission: Permission): boolean {
    const { isShared, resource, name } = permission
    if (!isShared) return true
    return resource === 'TOPIC' ? this.#homes.get(name) === cluster : this.#homesOf(permission).includes(cluster)
  }

  /** The clusters at which the user reads a topic. */
  #homesOf(permission: Permission): Cluster[] {
    const reads = (name: string): boolean =>
      isAllowedBy(this.#policy, { ...permission, operation: 'READ', resource: 'TOPIC', name })
    return [...this.#homes].flatMap(([topic, home]) => (reads(topic) ? home : []))
  }

  #shared(): Permission[] {
    return this.#world.permissions.filter(({ isShared }) => isShared)
  }

  #judged(): Permission[] {
    return this.#world.permissions.filter(({ user, isShared }) => !isShared || !this.#waived.has(user))
  }

  #named(name: string): Cluster {
    return this.#clusters[name === this.#clusters[0].name ? 0 : 1]
  }
}
