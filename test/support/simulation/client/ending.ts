/** What must become true once the faults have ended. Each function returns what is still missing. */
import assert from 'node:assert/strict'
import type { MirrorView } from '../../../../src/link/api/engine-api.ts'
import type { Engine } from '../../../../src/link/engine.ts'
import { APPLICATION } from './destination-rules.ts'
import type { Mirror } from './mirror.ts'
import type { Operator } from './operator.ts'
import { LINK } from './plan.ts'
import type { Site } from './site.ts'
import { causeOf, hasFailed, viewOf } from './status-checks.ts'

/** The broker runs no cleaner, so filler tombstones stay, and hold a stop up as documented. */
export const hasTombstones = (mirror: Mirror): boolean => mirror.partitions.some(each => each.hasTombstones)

/** The operator does only what a status asks for: resume a mirror, or repeat a request that got an error. */
export async function unsettled(site: Site, operator: Operator): Promise<string | undefined> {
  const engine = site.coordinator
  if (!engine) return 'there is no link coordinator'
  const absent = site.nodes.find(({ links }) => !links?.members.membership.hasLease())
  if (absent) return `node ${absent.id} has no lease`
  if (operator.pending.length > 0) return `there is no response to ${operator.pending}`
  if (operator.linkDeletion && engine.listLinks().length > 0) {
    const refusing = site.mirrors.filter(mirror => hasTombstones(mirror) && !mirror.isReleased)
    if (operator.linkDeletion === 'requested' && refusing.length === 0) operator.deleteLink()
    else if (operator.linkDeletion === 'requested') operator.alter('failover', refusing, { acceptFillers: true })
    return 'the link is not deleted'
  }
  const missing: string[] = []
  for (const mirror of site.mirrors) {
    const view = viewOf(engine, mirror)
    const text = view ? await unsettledMirror(site, operator, { mirror, view }) : unlisted(operator, mirror)
    if (text) missing.push(`${mirror.name} ${text}${view ? `: ${view.status} ${JSON.stringify(view.health)}` : ''}`)
  }
  return missing.join('\n') || undefined
}

function unlisted(operator: Operator, mirror: Mirror): string | undefined {
  if (!operator.linkDeletion) {
    assert(!mirror.accepted.has('create'), `${mirror.name} was created, but is no mirror`)
    operator.createMirror(mirror)
    return 'is not created'
  }
  if (mirror.hasFenceAcls) return 'keeps its fence without a link'
  if (mirror.topicId) mirror.release()
  return undefined
}

async function unsettledMirror(
  site: Site,
  operator: Operator,
  { mirror, view }: { readonly mirror: Mirror; readonly view: MirrorView },
): Promise<string | undefined> {
  if (view.status === 'STOPPED') return undefined
  if (mirror.isReleased) return 'is writable, but has not stopped'
  if (!mirror.topicId) return 'has no topic'
  if (mirror.mayWrite(APPLICATION)) return 'has no fence'
  if (hasFailed(view) && causeOf(site, mirror, view.reason).lasts) return undefined
  // A foreign write can follow a failure with another cause.
  if (hasFailed(view) && mirror.damage && mirror.isResumeRefused) return undefined
  if (hasFailed(view) || view.status === 'PAUSED') {
    operator.alter('resume', [mirror], { acceptFillers: true })
    return 'does not resume'
  }
  if (mirror.damage) return `has not failed, although ${mirror.damage}`
  const isHeldUp = view.status === 'PENDING_STOPPED' && hasTombstones(mirror)
  if (!isHeldUp && (view.status !== 'ACTIVE' || mirror.accepted.has('stop'))) return 'does not stop'
  const offsets = await mirror.groupOffsets()
  for (const partition of mirror.partitions) {
    const { source, lastFiller } = partition
    const { logStartOffset, logEndOffset } = mirror.log(partition)
    if (logEndOffset !== source.end.now) return `ends at ${logEndOffset} in ${source}, not at ${source.end.now}`
    if (lastFiller >= logStartOffset) return `shows fillers in ${source}`
    const offset = offsets?.get(source.index) ?? -1
    const wanted = source.groupOffset.now
    const isClamped = wanted >= 0 && wanted < offset && offset <= logStartOffset
    if (offset !== wanted && !isClamped) return `has group offset ${offset} in ${source}, not ${wanted}`
  }
  if (view.lagTotal !== 0) return `reports lag ${view.lagTotal}`
  const excused = hasTombstones(mirror) ? ['VISIBLE_FILLERS', 'IN_TRANSITION', 'STOP_BLOCKED'] : []
  return view.health.reasons.every(({ code }) => excused.includes(code)) ? undefined : 'is not HEALTHY'
}

/** For a mirror that has stopped, when no request is in flight any more. */
export async function checkStopped(site: Site, mirror: Mirror, engine: Engine): Promise<void> {
  mirror.noteLateFillers()
  const { name, partitions, keptConfigs, requestedMs, damage } = mirror
  assert(mirror.isReleased && !mirror.hasFenceAcls, `${name} keeps its fence`)
  assert.deepEqual(
    mirror.differingConfigs(),
    mirror.differingConfigs().filter(key => keptConfigs.includes(key)),
    `the configs of ${name} have changed after the stop`,
  )
  const offsets = await mirror.groupOffsets()
  for (const partition of partitions) {
    const { source, lastFiller, releasedAt = 0 } = partition
    await mirror.writeAsApplication(partition)
    const offset = offsets?.get(source.index) ?? -1
    assert(
      offset <= releasedAt,
      `the group skips the records of applications from ${releasedAt} to ${offset} in ${source}`,
    )
    const wanted = requestedMs.failover === undefined ? source.groupOffset.at(requestedMs.promote ?? 0) : -1
    assert(offset >= wanted, `${source} is promoted with group offset ${offset}, below ${wanted}`)
    const mayShowFillers = damage !== undefined || site.plan.has('deniedPermissions')
    assert(lastFiller < mirror.log(partition).logStartOffset || mayShowFillers, `${source} has stopped with fillers`)
  }
  // The history of a mirror ends with its link.
  const view = viewOf(engine, mirror)
  if (!view) return
  const history = engine.describeHistory(LINK, name)
  for (const { reason } of history.filter(entry => entry.state === 'FAILED' && entry.previousState !== 'FAILED'))
    site.count(`failures by ${causeOf(site, mirror, reason).name}`)
  const reasons = history.map(({ reason }) => reason).join('\n')
  const admitsDamage = /Kafka cannot undo an append|was not compared with its source/.test(reasons)
  const isUnseen = mirror.isDamagedAfter(view.stopPoints)
  assert(damage === undefined || admitsDamage || isUnseen, `${name} has stopped without a warning, although ${damage}`)
  // A release that is repeated after an interruption can set what its first attempt could not.
  for (const key of mirror.differingConfigs())
    assert(reasons.includes(key), `${name} has stopped without a warning about ${key}`)
  if (damage === undefined) site.count('exact mirrors')
}
