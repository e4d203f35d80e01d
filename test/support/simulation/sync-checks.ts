/** What must hold of syncs and verbs once everything has healed and had time; asked by the checks. */

import { LinkConfigs } from '../../../src/link/config/link-configs.ts'
import { copiedTopicConfigs } from '../../../src/link/config/topic-rules.ts'
import { aclText, aclWords } from '../../../src/link/ports/acl-names.ts'
import type { AclBinding } from '../../../src/link/ports/index.ts'
import type { DesiredState } from '../../../src/link/state/desired-state.ts'
import type { LinkRecord } from '../../../src/link/state/records/link-record.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import type { SimulationFixture } from './fixture.ts'
import { excludedTopic, linkOf } from './link-names.ts'
import { excludedGroup } from './simulated-cluster.ts'
import { sourceDefaults } from './simulated-source.ts'

export function* syncProblems(fixture: SimulationFixture, state: DesiredState): Generator<string> {
  if (fixture.cluster.topicNamed(excludedTopic)) yield `${excludedTopic} was mirrored, which a filter excludes`
  for (const creation of state.creations()) yield `the creation of ${creation.mirrorTopic} has not ended`
  for (const link of state.links()) {
    if (link.deletingSinceMs !== undefined) yield `link ${link.name} is still being deleted`
    yield* aclProblems(fixture, state, link)
    yield* creationProblems(fixture, state, link)
  }
  for (const record of state.mirrors()) {
    if (record.state === 'ACTIVE') {
      yield* configProblems(fixture, state, record)
      yield* groupProblems(fixture, record)
    }
  }
}

/** Owned ones and those of the source that the filters select are the same, and all of them are there. */
function* aclProblems(
  fixture: SimulationFixture,
  state: DesiredState,
  { name, linkId, remoteClusterId = '' }: LinkRecord,
) {
  const selected = fixture
    .modelOf(remoteClusterId)
    .acls.filter(acl => acl.resourceType === 2 && acl.principal !== 'User:*')
  const wanted = new Set(selected.map(aclText))
  // A link undoes no revocation on a stopped mirror. An ACL on another name counts for all of the link's mirrors.
  const topicsOf = (topic: string): string[] =>
    state.mirror(linkId, topic) && fixture.cluster.topicNamed(topic)
      ? [topic]
      : state.mirrorsOf(linkId).map(({ mirrorTopic }) => mirrorTopic)
  // A link cannot tell an interrupted creation, or another link's deletion, from a revocation. It must list the entry.
  const withheld = new Set(fixture.engine.listWithheldAclChanges(name)?.map(({ acl }) => JSON.stringify(acl)))
  const { revokedAcls, everRevokedAcls, uncreatedAcls, lastOwners } = fixture.cluster
  const isInDoubt = (text: string): boolean =>
    everRevokedAcls.has(text) || uncreatedAcls.has(text) || (lastOwners.get(text) ?? []).some(owner => owner !== linkId)
  const mayBeRevoked = (acl: AclBinding): boolean =>
    revokedAcls.has(aclText(acl)) || (isInDoubt(aclText(acl)) && withheld.has(JSON.stringify(aclWords(acl))))
  const expected = selected.filter(
    acl => !mayBeRevoked(acl) || !topicsOf(acl.resourceName).some(topic => hasStopped(fixture, state, topic, name)),
  )
  for (const acl of expected)
    if (!fixture.cluster.hasAcl(acl))
      yield `the ACL of ${acl.principal} is missing, which link ${name} should have created`
  // Only write blocks have this principal, and CutoverWatch judges their copies.
  const owned = state.ownedAcls(linkId).filter(acl => acl.principal !== 'User:*')
  // A source that has deleted the link's topics looks like one that has lost its metadata. The link must list the entry.
  const { everyTopic, topics } = fixture.modelOf(remoteClusterId)
  const lost = new Set(state.keptAcls(linkId).flatMap(({ acl, isLost }) => (isLost ? aclText(acl) : [])))
  const seemsLost = (acl: AclBinding): boolean =>
    everyTopic.size > topics.size && lost.has(aclText(acl)) && withheld.has(JSON.stringify(aclWords(acl)))
  // An ALLOW that the source has dropped stays for the clients of a stopped mirror.
  for (const acl of owned)
    if (
      !wanted.has(aclText(acl)) &&
      !seemsLost(acl) &&
      !(fixture.cluster.hasAcl(acl) && hasStopped(fixture, state, acl.resourceName, name))
    )
      yield `link ${name} still owns an ACL of ${acl.principal}`
  const isOwned = new Set(owned.map(aclText))
  for (const acl of expected)
    if (!isOwned.has(aclText(acl)) && !fixture.cluster.isForeignAcl(acl))
      yield `nobody would delete the ACL of ${acl.principal}, which link ${name} created`
}

function hasStopped(fixture: SimulationFixture, state: DesiredState, topic: string, link: string): boolean {
  const topicId = fixture.cluster.topicNamed(topic)?.topicId
  if (topicId === undefined || linkOf(topic) !== link) return false
  const records = [...state.mirrorsOfTopic(topicId)]
  return records.every(record => record.state === 'STOPPED' || record.state === 'PENDING_STOPPED')
}

/** What a filter includes is a mirror, or its name is another topic's. */
function* creationProblems(fixture: SimulationFixture, state: DesiredState, { name, linkId }: LinkRecord) {
  if (name !== 'east') return
  for (const topic of fixture.east.topics.keys()) {
    if (!topic.startsWith('auto-') || topic === excludedTopic) continue
    if (!fixture.cluster.topicNamed(topic) && !state.mirror(linkId, topic)) yield `${topic} was not mirrored by itself`
  }
}

/** Equal in effect, with no override that changes nothing. */
function* configProblems(fixture: SimulationFixture, state: DesiredState, record: MirrorRecord) {
  const { linkId, mirrorTopic, topicId } = record
  const source = fixture.sourceOf(record)
  const here = fixture.cluster.topics.get(topicId)
  const link = state.link(linkId)
  if (!source || !here || !link) return
  const owned = copiedTopicConfigs(new LinkConfigs(link.configs))
  for (const [key, initial] of sourceDefaults) {
    if (!owned.has(key)) continue
    const there = source.configs.get(key) ?? initial
    const inherited = fixture.cluster.defaultConfigs.get(key)
    const found = here.configs.get(key) ?? inherited
    if (found !== there) yield `${key} of ${mirrorTopic} is ${found}, at the source ${there}`
    if (inherited === there && here.configs.has(key)) yield `${key} of ${mirrorTopic} is overridden for nothing`
  }
}

/** The source's offset, held within what the mirror has, unless it is a client's. */
function* groupProblems(
  fixture: SimulationFixture,
  { mirrorTopic, topicId, sourceTopic, sourceClusterId, startOffsets }: MirrorRecord,
) {
  const logs = fixture.cluster.topics.get(topicId)?.logs ?? []
  for (const [group, offsets] of fixture.modelOf(sourceClusterId).groups) {
    if (group === excludedGroup) continue
    for (const { topic, partition, offset } of offsets.values()) {
      const log = logs[partition]
      if (topic !== sourceTopic || !log || partition >= startOffsets.length) continue
      const place = `${mirrorTopic}/${partition}`
      const wanted = Math.max(log.logStartOffset, Math.min(offset, log.logEndOffset))
      const found = fixture.cluster.groups.get(group)?.offsets.get(place)?.offset
      if (found !== wanted && !fixture.cluster.mayBeForeign(group, place))
        yield `group ${group} has ${found} in ${place}, at the source ${offset}, which is ${wanted} here`
    }
  }
}
