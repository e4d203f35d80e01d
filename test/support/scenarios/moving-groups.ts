/**
 * What groups depend on besides their offsets, against Apache Kafka: their configs, pending transactional commits,
 * members of every type, the handover's markers, and requests of other administrators. Suites of every mode run it.
 */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import type { BrokerConnection } from '../../../src/kafka/network/broker-connection.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { AlterConfigsApi } from '../../../src/kafka/protocol/messages/33-alter-configs.ts'
import { StreamsGroupHeartbeatApi } from '../../../src/kafka/protocol/messages/88-streams-group-heartbeat.ts'
import { AlterShareGroupOffsetsApi } from '../../../src/kafka/protocol/messages/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsetsApi } from '../../../src/kafka/protocol/messages/92-delete-share-group-offsets.ts'
import { withBroker } from '../clients/direct.ts'
import { eventually } from '../eventually.ts'
import type { KafkaCluster } from '../kafka/cluster.ts'
import { isAtLeast } from '../kafka/jars.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { MirrorFixture } from './mirror-fixture.ts'
import { MirrorLink } from './mirror-link.ts'
import type { TopicSide } from './topic-side.ts'
import { TransactionalProducer } from './transactional-producer.ts'

export interface GroupSite {
  readonly mode: 'standalone' | 'joined' | 'client'
  readonly source: KafkaCluster
  /** Undefined for a standalone node. */
  readonly cluster: KafkaCluster | undefined
  readonly node: LockstepNode
  readonly there: TopicSide
  /** The destination, as a super user. */
  readonly here: TopicSide
}

export const groupSiteOf = ({ cluster, joined, node, sides }: MirrorFixture): GroupSite => ({
  mode: joined ? 'joined' : 'standalone',
  source: cluster,
  cluster: joined,
  node,
  there: sides.source,
  here: sides.mirror,
})

const WAIT = { timeoutMs: 60_000, intervalMs: 100 }
const SESSION = 'consumer.session.timeout.ms'
const ISOLATION = 'share.isolation.level'
const GROUP_RESOURCE = 32

const hasVersion = ({ source, cluster }: GroupSite, version: '4.0.2' | '4.2.2'): boolean =>
  [source, cluster].every(each => !each || isAtLeast(each.version, version))

/** A link of its own, whose topics and groups start with `name`. */
class GroupLink {
  readonly site: GroupSite
  readonly link: MirrorLink

  private constructor(site: GroupSite, link: MirrorLink) {
    this.site = site
    this.link = link
  }

  static async create(site: GroupSite, name: string, topics: readonly string[]): Promise<GroupLink> {
    const groupFilters = [{ name, patternType: 'PREFIXED', filterType: 'INCLUDE' }]
    const configs = {
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.sync.ms': '1000',
      'mirror.failover.source.timeout.ms': '3000',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
    }
    const link = await MirrorLink.create(site.node, name, { bootstrap: site.source.bootstrap, configs })
    await Promise.all(topics.map(topic => link.mirror(topic)))
    return new GroupLink(site, link)
  }

  post(group: string, action: 'adopt' | 'move'): Promise<unknown> {
    const [path, body] = action === 'move' ? ['moved-groups', { group_id: group }] : [`groups/${group}:adopt`, {}]
    return this.site.node.rest.call('POST', `/links/${this.link.name}/${path}`, body)
  }

  /** Waits until the group's state and reason match and `check` passes. */
  shows(group: string, expected: RegExp, check?: () => Promise<void>): Promise<void> {
    const { rest } = this.site.node
    return eventually(async () => {
      await check?.()
      const { data } = (await rest.call('GET', `/links/${this.link.name}/groups`)) as {
        data: Record<string, unknown>[]
      }
      const row = data.find(({ group_id: id }) => id === group)
      match(`${row?.['state']}: ${row?.['reason']}`, expected)
    }, WAIT)
  }

  async dryRun(action: string, topic: string): Promise<string> {
    const path = `/links/${this.link.name}/mirrors:${action}?validate_only=true`
    return JSON.stringify(await this.site.node.rest.call('POST', path, { mirror_topic_names: [topic] }))
  }
}

const SYNCED = /^SYNCED: null$/

const commit = (side: TopicSide, group: string, offsets: Record<string, number>): Promise<void> =>
  eventually(async () => {
    const results = await side.call<object>('admin-groups', { op: 'alter-offsets', group, offsets })
    ok(!/error/i.test(JSON.stringify(results)), JSON.stringify(results))
  }, WAIT)

async function offsetOf(side: TopicSide, group: string, place: string): Promise<number | undefined> {
  return (await side.call<Record<string, number[] | undefined>>('admin-groups', { op: 'offsets', group }))[place]?.[0]
}

const alterConfigs = (side: TopicSide, name: string, ...ops: string[][]): Promise<unknown> =>
  side.call('admin-topics', { op: 'alter', type: 'group', name, ops })

const hasConfig = (side: TopicSide, name: string, key: string, value: string) => async (): Promise<void> =>
  match(
    JSON.stringify(await side.call('admin-topics', { op: 'configs', type: 'group', name, keys: [key] })),
    RegExp(`"${value}"`),
  )

/** Tries every broker of the destination, until one accepts the request. */
function sendHere({ cluster, here }: GroupSite, send: (connection: BrokerConnection) => Promise<number | undefined>) {
  return eventually(async () => {
    const codes: (number | undefined)[] = []
    for (const address of (cluster ?? here).bootstrap.split(','))
      if (!codes.includes(ErrorCode.NONE)) codes.push(await withBroker(address, send, here.auth))
    ok(codes.includes(ErrorCode.NONE), `error codes: ${codes}`)
  }, WAIT)
}

export async function consumerGroupsMove(site: GroupSite): Promise<void> {
  const { there, mode } = site
  await Promise.all(['moving-in', 'moving-out'].map(topic => there.createTopic(topic)))
  await there.produce('moving-in', { generate: { count: 10 } })
  await there.produce('moving-out', { generate: { count: 5 } })
  // A failover ends this transaction with a marker. In client mode, only the death of a node leads to a marker.
  if (mode !== 'client')
    await there.produce('moving-out', { generate: { count: 2 }, transaction: { id: 'moving', end: 'open' } })
  const outEnd = mode === 'client' ? 5 : 7
  await commit(there, 'moving-done', { 'moving-in-0': 10, 'moving-out-0': outEnd })
  for (const group of ['reset', 'tuned', 'job', 'static', 'streams'])
    await commit(there, `moving-${group}`, { 'moving-in-0': 4, 'moving-out-0': 4 })
  const links = await GroupLink.create(site, 'moving', ['moving-in', 'moving-out'])
  await Promise.all([
    otherAdministrators(links),
    staticMember(links),
    hasVersion(site, '4.0.2') && groupConfigs(links),
    mode !== 'standalone' && hasVersion(site, '4.2.2') && streamsMember(links),
  ])
  await pendingCommit(links, outEnd)
  if (mode !== 'client') await there.endTransaction('moving', 'abort')
}

/** The source's offset never changes, so only a read of the destination can find these changes. */
async function otherAdministrators(links: GroupLink): Promise<void> {
  const { here } = links.site
  const group = 'moving-reset'
  const isRestored = () =>
    links.shows(group, SYNCED, async () => strictEqual(await offsetOf(here, group, 'moving-in-0'), 4))
  await isRestored()
  for (const request of [
    { op: 'delete', groups: [group] },
    { op: 'delete-offsets', group, partitions: ['moving-in-0'] },
  ]) {
    const result = JSON.stringify(await here.call('admin-groups', request))
    ok(!/error/i.test(result), result)
    await isRestored()
  }
  match(JSON.stringify(await here.call('admin-groups', { op: 'remove', group, instances: ['absent'] })), /error/i)
  await isRestored()
  await commit(here, group, { 'moving-in-0': 9 })
  await links.shows(group, /^CONFLICT: .*offset 9.*adopt/)
  await links.post(group, 'adopt')
  await isRestored()
}

async function groupConfigs(links: GroupLink): Promise<void> {
  const { site } = links
  const { there, here } = site
  const group = 'moving-tuned'
  const isSynced = () => links.shows(group, SYNCED, hasConfig(here, group, SESSION, '50000'))
  await alterConfigs(there, group, ['SET', SESSION, '50000'])
  await isSynced()
  await alterConfigs(here, group, ['DELETE', SESSION, ''])
  await isSynced()
  // AlterConfigs replaces all overrides: the link restores its own, and reports the other.
  const resources = [
    { resourceType: GROUP_RESOURCE, resourceName: group, configs: [{ name: ISOLATION, value: 'read_committed' }] },
  ]
  await sendHere(
    site,
    async to => (await to.send(AlterConfigsApi, { resources, validateOnly: false })).response.responses[0]?.errorCode,
  )
  await links.shows(
    group,
    /^INCOMPLETE: .*isolation.level is not set at the source.*Adopt/,
    hasConfig(here, group, SESSION, '50000'),
  )
  await links.post(group, 'adopt')
  await links.shows(group, SYNCED, hasConfig(here, group, ISOLATION, 'read_uncommitted'))
}

async function staticMember(links: GroupLink): Promise<void> {
  const { there } = links.site
  const group = 'moving-static'
  const consumer = (op: string, args: object = {}) => there.call('consumer', { id: group, op, ...args })
  const properties = {
    'group.id': group,
    'group.instance.id': 'pod-0',
    'client.id': 'app',
    'session.timeout.ms': '300000',
  }
  await consumer('open', { properties })
  await consumer('subscribe', { topics: ['moving-in'] })
  await eventually(
    async () =>
      match(JSON.stringify(await there.call('admin-groups', { op: 'describe', groups: [group] })), /Stable.*pod-0/),
    WAIT,
  )
  await consumer('close')
  await rejects(
    links.post(group, 'move'),
    /client \\?"app\\?" at 127\.0\.0\.1 with group.instance.id \\?"pod-0.*session times out/,
  )
  await there.call('admin-groups', { op: 'remove', group, instances: ['pod-0'] })
  await eventually(() => links.post(group, 'move'), WAIT)
}

async function streamsMember(links: GroupLink): Promise<void> {
  const { site } = links
  const groupId = 'moving-streams'
  await links.shows(groupId, SYNCED)
  const none = {
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
  }
  const subtopologies = [{ subtopologyId: '0', sourceTopics: ['moving-in'], ...none, copartitionGroups: [] }]
  const member = { groupId, memberId: randomUUID(), endpointInformationEpoch: 0 }
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] }
  const join = {
    ...member,
    ...tasks,
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    processId: 'p',
    topology: { epoch: 0, subtopologies },
  }
  await sendHere(site, async to => (await to.send(StreamsGroupHeartbeatApi, join, { version: 0 })).response.errorCode)
  await commit(site.there, groupId, { 'moving-in-0': 6 })
  await links.shows(groupId, /^IN_USE: .*client "suite"/)
  match(await links.dryRun('promote', 'moving-in'), /"groups_in_use":\["moving-streams"\]/)
  if (site.mode !== 'standalone')
    match(
      JSON.stringify(await site.node.rest.call('GET', `/consumer-groups/${groupId}/consumers`)),
      /"client_id":"suite"/,
    )
  const leave = { ...member, memberEpoch: -1 }
  await sendHere(site, async to => (await to.send(StreamsGroupHeartbeatApi, leave, { version: 0 })).response.errorCode)
  await links.shows(groupId, SYNCED)
}

/** An open transaction looks to OffsetFetch like a committed one whose marker has not arrived. */
async function pendingCommit(links: GroupLink, outEnd: number): Promise<void> {
  const { link, site } = links
  const { there, here } = site
  const job = await TransactionalProducer.open(there.driver, {
    bootstrap: there.bootstrap,
    transactionalId: 'moving-job',
  })
  await job.begin()
  await job.offsets('moving-job', { 'moving-in-0': 8, 'moving-out-0': 5 })
  await job.offsets('moving-first', { 'moving-out-0': 1 })
  const hasMarker = site.mode !== 'client'
  const warnsOfReaders = (text = ''): boolean => text.includes('waits for a record at the last offset')
  strictEqual(warnsOfReaders(await links.dryRun('failover', 'moving-out')), hasMarker)
  const [row] = await link.failOver(['moving-out'])
  match(row?.warnings?.join() ?? '', /may repeat their last transaction.*: moving-first, moving-job\./)
  strictEqual(warnsOfReaders(row?.warnings?.join()), hasMarker)
  const endOf = async (topic: string) =>
    (await eventually(() => here.describe(topic), WAIT)).partitions[0]?.highWatermark ?? -1
  const end = await endOf('moving-out')
  strictEqual(end > outEnd, hasMarker, `the log ends at ${end}`)
  const offsets = await Promise.all(['moving-done', 'moving-job'].map(group => offsetOf(here, group, 'moving-out-0')))
  deepStrictEqual(offsets, [end, 4])

  await link.promoteAtOnce(['moving-in'])
  await eventually(async () => {
    const path = `/links/${link.name}/mirrors/moving-in?include_state_transition_errors=true`
    match(JSON.stringify(await site.node.rest.call('GET', path)), /moving-job: its last commit in moving-in-0/)
  }, WAIT)
  await job.commit()
  await link.waitForStatus('moving-in', 'STOPPED')
  await job.close()
  strictEqual(await offsetOf(here, 'moving-job', 'moving-in-0'), 8)
  strictEqual(await offsetOf(here, 'moving-done', 'moving-in-0'), await endOf('moving-in'))
}

/** Needs Kafka 4.2 at both clusters. */
export async function shareGroupsMove(site: GroupSite): Promise<void> {
  const { there, here } = site
  const [topic, groupId] = ['queue', 'queue-workers']
  await there.createTopic(topic)
  await there.produce(topic, { generate: { count: 3 } })
  await there.produce(topic, { generate: { count: 10 }, transaction: { id: 'queue', end: 'abort' } })
  await there.produce(topic, { records: [{ value: 'last' }] })
  await alterConfigs(there, groupId, ['SET', ISOLATION, 'read_committed'])
  const startAt = (startOffset: bigint) => async (to: BrokerConnection) => {
    const topics = [{ topicName: topic, partitions: [{ partitionIndex: 0, startOffset }] }]
    const { response } = await to.send(AlterShareGroupOffsetsApi, { groupId, topics })
    return response.errorCode || response.responses[0]?.partitions[0]?.errorCode
  }
  await there.call('admin-groups', { op: 'share-offsets', group: groupId })
  await sendHere({ ...site, cluster: site.source, here: there }, startAt(3n))
  const links = await GroupLink.create(site, 'queue', [topic])
  const isRestored = () =>
    links.shows(groupId, SYNCED, async () =>
      deepStrictEqual(await here.call('admin-groups', { op: 'share-offsets', group: groupId }), { 'queue-0': 3 }),
    )
  await isRestored()
  await sendHere(site, async to => {
    const { response } = await to.send(DeleteShareGroupOffsetsApi, { groupId, topics: [{ topicName: topic }] })
    return response.errorCode || response.responses[0]?.errorCode
  })
  await isRestored()
  await sendHere(site, startAt(1n))
  await links.shows(groupId, /^CONFLICT: .*offset 1.*adopt/)
  await links.post(groupId, 'adopt')
  await isRestored()
  await links.link.promoteAtOnce([topic])
  await links.link.waitForStatus(topic, 'STOPPED')
  deepStrictEqual(await here.call('share-consume', { group: groupId, topic, count: 1 }), ['14 last'])
}
