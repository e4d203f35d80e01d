/** What operators ask our node for in the simulation: links, mirrors, verbs, properties. Answers are not waited for. */
import type { MirrorAction } from '../../../src/core/vocabulary/mirror-actions.ts'
import { linkRequest, mirrorRequest } from '../../../src/link/fakes/engine-fixture.ts'
import { syncingSchemas } from '../../../src/link/fakes/fake-registries.ts'
import { type Action, needing } from './action.ts'
import type { SimulationFixture } from './fixture.ts'
import { type LinkName, linkOf, progressTopic, sourceTopicNames, topicNames } from './link-names.ts'
import type { Acknowledged, Promises } from './promises.ts'
import { watchRecovery } from './recovery-checks.ts'

/** Verbs that lead to a stop are remembered by topic id: nothing else may stop a mirror. */
function remember(
  name: MirrorAction,
  topic: string,
  { fixture, promises }: { fixture: SimulationFixture; promises: Promises },
): void {
  const bound = fixture.cluster.topicNamed(topic)
  if (bound && name === 'failover') promises.failingOver.add(bound.topicId)
  if (bound && name === 'promote') promises.promoting.add(bound.topicId)
}

function action(name: MirrorAction, weight: number, acknowledged: Acknowledged): Action {
  return {
    name,
    weight,
    act: (fixture, promises) => {
      const first = fixture.pick(sourceTopicNames) ?? 'orders'
      const link = linkOf(first)
      const isTogether = (name === 'promote' || name === 'failover') && fixture.random() < 0.5
      const topics: string[] = isTogether ? sourceTopicNames.filter(topic => linkOf(topic) === link) : [first]
      const requested = new Map(topics.map(topic => [topic, promises.recordRequest(topic, name, fixture.process)]))
      for (const topic of topics) remember(name, topic, { fixture, promises })
      const request = {
        selection: { names: topics },
        validateOnly: false,
        together: isTogether && name === 'promote',
        accept: ['SOURCE_WRITES'],
      }
      const judge = name === 'failover' ? watchRecovery(fixture, topics) : undefined
      void fixture
        .request(`${name} ${topics}`, fixture.engine.alterMirrors(link, name, request), rows => {
          for (const { mirrorTopicName: topic, errorCode, errorMessage } of rows)
            if (errorCode === null) promises.onResponse(topic, requested.get(topic) ?? 0, acknowledged)
            else fixture.note(`${name} ${topic}: ${errorMessage}`)
          judge?.(rows)
        })
        .finally(() => {
          for (const [topic, count] of requested) promises.settled(topic, count)
        })
    },
  }
}

const altered = [
  ['cluster.link.paused', ['true', 'false', 'false']],
  ['mirror.unclean.truncation.policy', ['fail', 'truncate', 'truncate']],
  ['topic.config.sync.include', ['retention.ms', 'delete.retention.ms']],
  ['replica.fetch.wait.max.ms', ['100', '200']],
] as const

const createMirror: Action = {
  name: 'create mirror',
  weight: 6,
  act: (fixture, promises) => {
    const topic = fixture.pick(topicNames) ?? 'orders'
    if (fixture.cluster.topicNamed(topic)) return
    const requested = promises.recordRequest(topic, 'create', fixture.process)
    const created = fixture.engine.createMirror(linkOf(topic), mirrorRequest(topic))
    void fixture
      .request(`create ${topic}`, created, () => promises.onResponse(topic, requested, 'created'))
      .finally(() => promises.settled(topic, requested))
  },
}

export const operatorActions: readonly Action[] = [
  createMirror,
  needing('pauses', action('pause', 2, 'paused')),
  action('resume', 5, 'resumed'),
  needing('stops', action('failover', 0.7, 'stopped')),
  needing('stops', action('promote', 1.5, 'promoted')),
  {
    name: 'delete mirror',
    weight: 1,
    act: (fixture, promises) => {
      const topic = fixture.pick(sourceTopicNames) ?? 'orders'
      promises.recordRequest(topic, 'delete')
      fixture.note(`mirror topic ${topic} deleted`)
      fixture.deletedMirrors.add(topic)
      fixture.cluster.deleteTopic(topic)
    },
  },
  {
    name: 'alter link',
    weight: 4,
    act: (fixture, promises) => {
      const [name, values] = fixture.pick(altered) ?? altered[0]
      const value = fixture.pick(values) ?? values[0]
      if (value === 'true' && !fixture.has('pauses')) return
      promises.configs.delete(name)
      const requested = ++promises.alterations
      void alterWest(fixture, name, value, () => {
        // An earlier request that is still open can take effect after this one.
        const isAlone = fixture.openRequests.filter(text => text.startsWith(`${name}=`)).length === 1
        if (isAlone && requested === promises.alterations) promises.configs.set(name, value)
      })
    },
  },
  {
    name: 'link east',
    weight: 1,
    act: (fixture, promises) => {
      if (promises.linkChange) return
      if (!fixture.witness.durable.linkByName('east')) requestLink(fixture, promises, 'east')
      else if (fixture.random() < 0.3) deleteEast(fixture, promises)
    },
  },
]

export function alterWest(fixture: SimulationFixture, name: string, value: string, onAccepted?: () => void) {
  const options = { validateOnly: false, accept: ['RECORDS_DELETED'] }
  const response = fixture.engine.alterLinkConfigs('west', [{ name, operation: 'SET', value }], options)
  return fixture.request(`${name}=${value}`, response, onAccepted)
}

/** By force: everything that it mirrors is failed over first. */
function deleteEast(fixture: SimulationFixture, promises: Promises): void {
  const change = Symbol('deletion')
  promises.linkChange = change
  promises.links.delete('east')
  for (const topic of sourceTopicNames) if (linkOf(topic) === 'east') promises.recordRequest(topic, 'delete')
  void fixture
    .request('delete link east', fixture.engine.deleteLink('east', { force: true, validateOnly: false }), () => {
      promises.links.set('east', 'deleted')
      fixture.count('deletedLinks')
    })
    .finally(() => {
      if (promises.linkChange === change) promises.linkChange = undefined
    })
}

const filters = {
  groups: JSON.stringify({
    groupFilters: [
      { name: 'g-', patternType: 'PREFIXED', filterType: 'INCLUDE' },
      { name: 'g-secret', patternType: 'LITERAL', filterType: 'EXCLUDE' },
    ],
  }),
  topics: JSON.stringify({
    topicFilters: [
      { name: 'auto-', patternType: 'PREFIXED', filterType: 'INCLUDE' },
      { name: 'auto-secret', patternType: 'LITERAL', filterType: 'EXCLUDE' },
    ],
  }),
  acls: JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'topic' } }] }),
}

/** Properties of each link that never change here. */
const lasting = {
  'cluster.link.retry.timeout.ms': '20000',
  'metadata.max.age.ms': '5000',
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '3000',
  'consumer.offset.group.filters': filters.groups,
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.sync.ms': '5000',
  'acl.filters': filters.acls,
}

function requestLink(fixture: SimulationFixture, promises: Promises, name: LinkName): void {
  const configs: Record<string, string> = {
    ...lasting,
    'bootstrap.servers': `${name}:9092`,
    'mirror.unclean.truncation.policy': fixture.pick(['fail', 'truncate', 'truncate'] as const) ?? 'fail',
    'topic.config.sync.include': fixture.pick(['retention.ms', 'delete.retention.ms'] as const) ?? 'retention.ms',
  }
  if (name === 'west' && fixture.has('forwarding')) configs['mirror.produce.forwarding.enable'] = 'true'
  if (name === 'west' && fixture.has('schemas')) Object.assign(configs, syncingSchemas)
  if (name === 'west' && fixture.has('progress')) configs['mirror.progress.topics'] = progressTopic
  if (name === 'east') {
    configs['auto.create.mirror.topics.enable'] = 'true'
    configs['auto.create.mirror.topics.filters'] = filters.topics
    configs['auto.create.mirror.topics.interval.ms'] = '5000'
  }
  const change = Symbol('creation')
  promises.linkChange = change
  promises.links.delete(name)
  const created = fixture.engine.createLink(linkRequest(name, configs), { validateOnly: false, validateLink: true })
  void fixture
    .request(`create link ${name}`, created, () => {
      promises.links.set(name, 'created')
      if (name === 'west') for (const [key, value] of Object.entries(configs)) promises.configs.set(key, value)
    })
    .finally(() => {
      if (promises.linkChange === change) promises.linkChange = undefined
    })
}

/** Creates both links, whose answers are waited for. */
export async function createLinks(fixture: SimulationFixture, promises: Promises): Promise<void> {
  for (const name of ['west', 'east'] as const) {
    requestLink(fixture, promises, name)
    await fixture.clock.advance(1000)
    if (promises.links.get(name) !== 'created') throw new Error(`link ${name} is not created`)
  }
}

/** The first mirrors; whether they came to be, the state says. */
export function createMirrors(fixture: SimulationFixture, promises: Promises): void {
  for (let count = 0; count < 6; count++) createMirror.act(fixture, promises)
}
