/** The administrators of both clusters, who grant, deny and revoke at the primary, and tell the third law about it. */
import assert from 'node:assert/strict'
import {
  type AclEntry,
  AclPattern,
  AclPermission,
  ALL_OPERATIONS,
  WILDCARD,
} from '../../../../../src/broker/metadata/acl.ts'
import { AclOperation } from '../../../../../src/broker/metadata/authorizer.ts'
import { ZERO_UUID } from '../../../../../src/core/uuid.ts'
import { AccessLaw, type Permission, type Rule } from '../../../careless/access-law.ts'
import { pick } from '../../../scenarios/chance.ts'
import { APPLICATION, aclOf } from '../destination-rules.ts'
import type { Site, Sites } from '../failback/sites.ts'
import type { Administration, CarelessPlan } from './plan.ts'
import { allow, drawUsers, HOSTS, OTHER_TOPICS, RETIRED, type User } from './staff.ts'

const NODES = 'lockstep'
/** The link selects it, and no cluster has it yet. */
const FUTURE_TOPIC = 'shop.returns'

const tillOf = ({ name }: Site): string => `till-${name}`

function entryOf({ user, kind, operation, resource, pattern, host = WILDCARD }: Rule): AclEntry {
  const isPrefix = pattern !== WILDCARD && pattern.endsWith('*')
  const entry = aclOf(user, kind, ['READ', resource, isPrefix ? pattern.slice(0, -1) : pattern])
  const patternType = isPrefix ? AclPattern.PREFIXED : AclPattern.LITERAL
  return { ...entry, host, patternType, operation: operation === 'ALL' ? ALL_OPERATIONS : AclOperation[operation] }
}

export class Administrators {
  readonly law: AccessLaw
  readonly #sites: Sites<CarelessPlan>
  readonly #plan: Administration
  readonly #users: Set<User>
  readonly #states = new Map<User, 'granted' | 'denied'>()
  /** Where the administrators have created each user's present grants. */
  readonly #origins = new Map<User, Site>()
  /** By site, the permissions of the nodes and the link. */
  readonly #ofLockstep = new Map<Site, readonly AclEntry[]>()

  constructor(sites: Sites<CarelessPlan>, plan: Administration, topics: readonly string[]) {
    this.#sites = sites
    this.#plan = plan
    this.#users = new Set(drawUsers(plan).filter(({ name }) => name !== RETIRED.user || topics.includes(RETIRED.topic)))
    const siteOf = (name: string): Site => sites[name as Site['name']]
    this.law = new AccessLaw({
      clusters: [sites.east.name, sites.west.name],
      topics,
      permissions: this.#permissions(topics),
      allows(cluster, { user, host = '127.0.0.1', ...action }) {
        const { authorizer, node } = siteOf(cluster).broker
        return authorizer.allows(node.controller.image, { principal: `User:${user}`, host }, action)
      },
      isFenced: (cluster, topic) => !siteOf(cluster).broker.mayWrite(APPLICATION, topic),
      nowMs: () => sites.elapsedMs,
    })
  }

  /** What the clusters have before the link exists. */
  async prepare(): Promise<void> {
    const [sites, plan] = [this.#sites, this.#plan]
    for (const site of sites.both) {
      await createTopics(site, OTHER_TOPICS)
      const { controller } = site.broker.node
      const describing = { ...aclOf(NODES, 'ALLOW', ['DESCRIBE', 'TOPIC', WILDCARD]), patternType: AclPattern.LITERAL }
      if (plan.is('visibleOtherTopics')) await controller.acls.createAcls([describing])
      this.#ofLockstep.set(site, aclsOf(site, NODES))
      if (plan.is('sitePrincipals')) await this.#create(site, [allow(tillOf(site), ['ALL', 'TOPIC', 'shop.orders'])])
    }
    for (const user of this.#users) {
      if (plan.random() < 0.7) await this.#grant(sites.east, user)
      if (plan.random() < 0.3) await this.#create(sites.west, [allow(user.name, ['READ', 'TOPIC', OTHER_TOPICS[0]])])
    }
  }

  async act(primary: Site): Promise<void> {
    const { random } = this.#plan
    const foreign = aclsOf(primary, tillOf(primary.peer))
    if (foreign.length > 0 && random() < 0.5) {
      this.#sites.note(`a tool at ${primary.name} prunes the ACLs of ${tillOf(primary.peer)}`)
      await primary.broker.node.controller.acls.deleteAcls(foreign)
    }
    if (this.#users.size === 0) return
    // Most faults need a change to the copy of a grant.
    const copied = [...this.#users].filter(user => this.#origins.get(user) === primary.peer)
    const user = pick(copied.length > 0 && random() < 0.8 ? copied : [...this.#users], random)
    const state = this.#states.get(user)
    if (!state) await this.#grant(primary, user)
    else if (!user.deny || random() < 0.6) await this.#revoke(primary, user)
    else if (state === 'denied') await this.#lift(primary, user)
    else {
      this.#states.set(user, 'denied')
      await this.#create(primary, [user.deny])
    }
  }

  /** The owner of that topic revokes its reader, and deletes it at the primary. */
  async retire(primary: Site): Promise<void> {
    const user = this.#users.values().find(({ name }) => name === RETIRED.user)
    if (user) {
      await this.#revoke(primary, user)
      this.#users.delete(user)
    }
    this.law.retire(RETIRED.topic)
    this.#sites.note(`the owner deletes ${RETIRED.topic} at ${primary.name}`)
    this.#sites.count('retired topics')
    const deleted = [{ name: RETIRED.topic, topicId: ZERO_UUID }]
    await primary.broker.node.controller.deleteTopics(deleted)
  }

  /**
   * The cluster loses its disks, and starts again under its cluster id. As with Strimzi, Lockstep's user can get its
   * permissions back before the applications do, and the topics can be created again without their records.
   */
  async loseCluster(site: Site, topics: readonly string[]): Promise<void> {
    const isRecreated = this.#plan.random() < 0.5
    this.#sites.note(`${site.name} returns empty${isRecreated ? ', and its topics are created again' : ''}`)
    this.#sites.count('empty primaries')
    this.law.lose(site.name)
    for (const node of site.nodes) node.kill(pick([2000, 600_000], this.#plan.random))
    await site.broker.stop()
    site.broker.loseDisks()
    await site.broker.start()
    await site.broker.node.controller.acls.createAcls(this.#ofLockstep.get(site) ?? [])
    if (isRecreated) await createTopics(site, topics)
  }

  judge(): void {
    refute(this.law.violations())
  }

  judgeDrill(standby: Site): void {
    this.#sites.count('green drills')
    refute(this.law.violationsOfDrill(standby.name))
  }

  async #grant(site: Site, user: User): Promise<void> {
    // The standby keeps a DENY that also applies to other topics, and may have become the primary since.
    if (aclsOf(site, user.name).some(({ permissionType }) => permissionType === AclPermission.DENY))
      await this.#lift(site, user)
    const denies = user.deny && this.#plan.random() < 0.25 ? [user.deny] : []
    this.#states.set(user, denies.length > 0 ? 'denied' : 'granted')
    this.#origins.set(user, site)
    await this.#create(site, [...denies, ...user.grants])
  }

  async #lift(site: Site, user: User): Promise<void> {
    this.#states.set(user, 'granted')
    await this.#delete(site, user, 'lifts the DENY of', kind => kind === 'DENY')
  }

  async #revoke(site: Site, user: User): Promise<void> {
    this.#states.delete(user)
    this.#origins.delete(user)
    this.#sites.count('revocations')
    await this.#delete(site, user, 'revokes', () => true)
  }

  async #create(site: Site, rules: readonly Rule[]): Promise<void> {
    const texts = rules.map(rule => Object.values(rule).join(' '))
    this.#sites.note(`an administrator at ${site.name} creates: ${texts.join(', ')}`)
    if (rules.some(({ kind }) => kind === 'DENY')) this.#sites.count('DENY entries')
    await site.broker.node.controller.acls.createAcls(rules.map(entryOf))
    this.law.record(site.name, before => [...before, ...rules])
  }

  /** Deletes what a listing of the user's ACLs shows, whoever has created it. The other team's own grant stays. */
  async #delete(site: Site, { name }: User, verb: string, isOfKind: (kind: Rule['kind']) => boolean): Promise<void> {
    this.#sites.note(`an administrator at ${site.name} ${verb} ${name}`)
    const isDeleted = (kind: Rule['kind'], pattern: string): boolean => isOfKind(kind) && pattern !== OTHER_TOPICS[0]
    const found = aclsOf(site, name).filter(({ permissionType, resourceName }) =>
      isDeleted(permissionType === AclPermission.DENY ? 'DENY' : 'ALLOW', resourceName),
    )
    await site.broker.node.controller.acls.deleteAcls(found)
    this.law.record(site.name, rules => rules.filter(rule => rule.user !== name || !isDeleted(rule.kind, rule.pattern)))
  }

  #permissions(topics: readonly string[]): Permission[] {
    const sites = this.#sites
    const tills = this.#plan.is('sitePrincipals') ? sites.both.map(tillOf) : []
    const selected = [...topics, FUTURE_TOPIC, 'shop-web']
    const groups = ['shop-web', ...(sites.plan.is('partialGroups') ? ['hr-payroll'] : [])]
    const actions = [
      ...[...topics, FUTURE_TOPIC, ...OTHER_TOPICS].map(
        name => ({ operation: 'READ', resource: 'TOPIC', name }) as const,
      ),
      ...topics.map(name => ({ operation: 'WRITE', resource: 'TOPIC', name }) as const),
      ...groups.map(name => ({ operation: 'READ', resource: 'GROUP', name }) as const),
    ]
    const origins = this.#plan.is('hostBound') ? HOSTS.map(host => ({ host })) : [{}]
    const users = [...this.#users.values().map(({ name }) => name), ...tills, 'stranger'].filter(name => name !== '*')
    return users.flatMap(user =>
      actions.flatMap(action => {
        const isShared = selected.includes(action.name) && !tills.includes(user)
        return origins.map(origin => ({ ...action, ...origin, user, isShared }))
      }),
    )
  }
}

const refute = (violations: readonly string[]): void => assert(violations.length === 0, violations.join('\n'))

const aclsOf = ({ broker }: Site, user: string): AclEntry[] =>
  [...broker.node.controller.image.acls.values()].filter(({ principal }) => principal === `User:${user}`)

async function createTopics({ broker }: Site, names: readonly string[]): Promise<void> {
  for (const name of names) await broker.node.createTopic(name)
}
