/**
 * What syncs follow, and what gets in their way: groups, ACLs and configs at the sources and here. Chosen at random.
 */
import { aclText } from '../../../src/link/ports/acl-names.ts'
import type { AclBinding } from '../../../src/link/ports/index.ts'
import type { Action } from './action.ts'
import type { SimulationFixture } from './fixture.ts'
import { linkOf, sourceTopicNames } from './link-names.ts'
import { excludedGroup } from './simulated-cluster.ts'

const groups = ['g-1', 'g-2', excludedGroup] as const
/** Its commits are current, so a lagging mirror lacks its output. It never runs at the destination. */
const job = 'g-job'

/** A group, and an offset in some partition of a topic that it could have committed. */
function someOffset(fixture: SimulationFixture) {
  const topic = fixture.pick(sourceTopicNames) ?? 'orders'
  const logs = fixture.modelOfTopic(topic).topics.get(topic)?.partitions
  const partition = fixture.below(logs?.length ?? 1)
  const { logStartOffset = 0, highWatermark = 0 } = logs?.[partition] ?? {}
  const offset = logStartOffset + fixture.below(highWatermark - logStartOffset + 1)
  return { group: fixture.pick(groups) ?? 'g-1', offset: { topic, partition, offset, metadata: '' } }
}

const acls: readonly AclBinding[] = [1, 2, 3].flatMap(principal =>
  // TOPIC, which the filters include, and GROUP, which they do not.
  [2, 3].map(resourceType => ({
    resourceType,
    resourceName: 'orders',
    patternType: 3,
    principal: `User:${principal}`,
    host: '*',
    operation: 3,
    permissionType: 3,
  })),
)

const configs = [
  ['retention.ms', ['1000', '604800000', '999999']],
  ['cleanup.policy', ['compact', 'delete']],
  ['max.message.bytes', ['2000000', '1048588', '500000']],
] as const

const toggled = (present: readonly AclBinding[], acl: AclBinding): AclBinding[] =>
  present.includes(acl) ? present.filter(other => other !== acl) : [...present, acl]

const sourceActions: readonly Action[] = [
  {
    name: 'commit at the source',
    weight: 12,
    act: fixture => {
      const { group, offset } = someOffset(fixture)
      fixture.modelOfTopic(offset.topic).commit(group, offset)
      fixture.note(`${group} commits ${offset.offset} in ${offset.topic}-${offset.partition} at the source`)
    },
  },
  {
    name: 'a job commits all that it can read',
    weight: 8,
    act: fixture => {
      for (const topic of ['orders', 'audit']) {
        const model = fixture.modelOfTopic(topic)
        for (const [partition, { highWatermark: offset }] of model.topics.get(topic)?.partitions.entries() ?? [])
          model.commit(job, { topic, partition, offset, metadata: '' })
      }
      fixture.note(`${job} commits at the end of orders and audit at the source`)
    },
  },
  {
    name: 'ACL at the source',
    weight: 6,
    act: fixture => {
      const model = fixture.pick(fixture.sources) ?? fixture.source
      const acl = fixture.pick(acls)
      if (!acl) return
      model.changeAcls(toggled(model.acls, acl))
      if (model.acls.includes(acl)) fixture.cluster.noteGrantAtSource(acl)
      fixture.note(`ACL of ${acl.principal} (${acl.resourceType}) at ${model.clusterId}: ${model.acls.includes(acl)}`)
    },
  },
  {
    name: 'config at the source',
    weight: 4,
    act: fixture => {
      const topic = fixture.pick(fixture.sources.flatMap(({ topics }) => [...topics.values()]))
      const [key, values] = fixture.pick(configs) ?? configs[0]
      if (!topic || (key === 'cleanup.policy' && topic.partitions[0]?.compaction)) return
      if (fixture.random() < 0.3) topic.configs.delete(key)
      else topic.configs.set(key, fixture.pick(values) ?? values[0])
      fixture.note(`${topic.name} at the source: ${key}=${topic.configs.get(key)}`)
    },
  },
]

export async function adoptGroup(fixture: SimulationFixture, link: string, group: string): Promise<void> {
  const { term } = fixture.nodes
  const responded = fixture.cluster.adopt(group, topic => linkOf(topic) === link)
  await fixture.request(`adopt ${group}`, fixture.engine.adoptGroup(link, group), () => responded(true))
  if (term === fixture.nodes.term) responded(false)
}

const localActions: readonly Action[] = [
  {
    name: 'commit here',
    needs: 'localGroups',
    weight: 4,
    act: fixture => {
      const { group, offset } = someOffset(fixture)
      const topic = fixture.cluster.topicNamed(offset.topic)
      if (!topic || offset.partition >= topic.partitions) return
      fixture.cluster.commitAsClient(group, offset)
      fixture.note(`${group} commits ${offset.offset} in ${offset.topic}-${offset.partition} here`)
    },
  },
  {
    name: 'members come and go',
    needs: 'localGroups',
    weight: 4,
    act: fixture => {
      const name = fixture.pick(groups) ?? 'g-1'
      const group = fixture.cluster.groups.get(name) ?? { offsets: new Map(), hasMembers: false }
      fixture.cluster.groups.set(name, group)
      group.hasMembers = !group.hasMembers
      fixture.cluster.membersChangedMs.set(name, fixture.clock.monotonicMs())
      fixture.note(`${name} has members here: ${group.hasMembers}`)
    },
  },
  {
    name: 'adopt',
    weight: 2,
    act: fixture => {
      const group = fixture.pick(groups) ?? 'g-1'
      const link = linkOf(fixture.pick(sourceTopicNames) ?? 'orders')
      void adoptGroup(fixture, link, group)
    },
  },
  {
    name: 'ACL here',
    weight: 3,
    act: fixture => {
      const acl = fixture.pick(acls)
      if (!acl) return
      const isThere = fixture.cluster.hasAcl(acl)
      fixture.cluster.changeAclsAsOperator(present =>
        isThere ? present.filter(other => aclText(other) !== aclText(acl)) : [...present, acl],
      )
      fixture.note(`ACL of ${acl.principal} (${acl.resourceType}) here: ${!isThere}`)
    },
  },
  {
    name: 'config here',
    weight: 2,
    act: fixture => {
      const topic = fixture.cluster.topicNamed(fixture.pick(sourceTopicNames) ?? 'orders')
      const [key, values] = fixture.pick(configs) ?? configs[0]
      if (!topic) return
      const overrides = new Map(topic.configs)
      if (fixture.random() < 0.3) overrides.delete(key)
      else overrides.set(key, fixture.pick(values) ?? values[0])
      topic.configs = overrides
      fixture.note(`${topic.name} here: ${key}=${overrides.get(key)}`)
    },
  },
  {
    name: 'run a task',
    weight: 2,
    act: fixture => {
      const task = fixture.pick(['ConsumerOffsetSync', 'AclSync', 'TopicConfigsSync', 'PartitionSync'] as const)
      try {
        fixture.engine.runTask(fixture.random() < 0.5 ? 'west' : 'east', task ?? 'AclSync')
      } catch {
        // Not taken over yet, or no such link.
      }
    },
  },
]

export const syncActions: readonly Action[] = [...sourceActions, ...localActions]
