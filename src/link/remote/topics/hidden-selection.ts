/**
 * Finds the parts of a link's topic selection that the link may not describe. Kafka omits such topics from a listing
 * without an error, but refuses a request that names one, whether or not it exists.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { NamePattern } from '../../../core/filter-edits.ts'
import { grantOptions } from '../../../core/grant-options.ts'
import { validProbeName } from '../../../core/probe-names.ts'
import { shellWord } from '../../../core/shell-words.ts'
import type { NameFilter } from '../../config/name-filters.ts'
import { aclPatternTypes, aclResourceTypes } from '../../ports/acl-names.ts'
import { type AclBinding, type SourceCluster, SourceError } from '../../ports/index.ts'
import { filterConditions, isBlocker, mayBeMirrored } from './topic-conditions.ts'
import type { LinkFacts } from './topic-facts.ts'

export interface HiddenTopics {
  /** A topic's name, or a prefix that is followed by `*`. */
  readonly name: string
  /** A selected name that the source has refused to describe. */
  readonly example: string
  /** Sentences with the cause and the command for the grant. */
  readonly message: string
}

/** `known` are topics that need no check, because the source lists them or the link mirrors them. Rejects with SourceError. */
export async function hiddenSelection(
  source: SourceCluster,
  link: LinkFacts,
  known: ReadonlySet<string>,
  signal?: AbortSignal,
): Promise<HiddenTopics[]> {
  const filters = [...(link.autoCreate ? link.filters : []), ...link.shared.inherited]
  const included = filters.filter(({ filterType }) => filterType === 'INCLUDE').map(patternOf)
  if (included.length === 0) return []
  const acls = await topicAcls(source, signal)
  // An ACL can hide a part of a filter's topics, such as a DENY, or any ACL if the source allows access without one.
  const probes = [
    ...new Map([...included, ...acls.map(patternOfAcl)].map(one => [`${one.patternType} ${one.name}`, one])).values(),
  ]
    .map(pattern => ({ pattern, example: isPrefix(pattern) ? validProbeName(pattern.name, acls) : pattern.name }))
    .filter(({ example }) => !known.has(example) && !isBlocker(mayBeMirrored(example, example)))
    .filter(({ example }) => !filterConditions({ sourceTopic: example, link }).some(isBlocker))
  const refusals = await mapAll(probes, ({ example }) =>
    source.describeTopics([example], signal).then(() => false, isRefusal),
  )
  const denied = probes.filter((_, index) => refusals[index])
  const prefixes = denied.map(({ pattern }) => pattern).filter(isPrefix)
  const widest = denied.filter(
    ({ pattern }) => !prefixes.some(other => other !== pattern && pattern.name.startsWith(other.name)),
  )
  const [user = 'LINK_USER'] = widest.length > 0 ? await source.admin.ownUserNames() : []
  return widest.map(({ pattern, example }) => ({ name: textOf(pattern), example, message: messageFor(pattern, user) }))
}

/** The empty prefix stands for all topics. A regular expression yields the literal text that it begins with. */
function patternOf({ name, patternType }: Pick<NameFilter, 'name' | 'patternType'>): NamePattern {
  if (patternType === 'REGEX') {
    const start = /^\^?((?:[\w-]|\\[.-])*)/.exec(name)?.[1] ?? ''
    return { name: start.replaceAll('\\', ''), patternType: 'PREFIXED' }
  }
  return name === '*' && patternType === 'LITERAL' ? { name: '', patternType: 'PREFIXED' } : { name, patternType }
}

const patternOfAcl = ({ resourceName: name, patternType }: AclBinding): NamePattern =>
  patternOf({ name, patternType: aclPatternTypes[patternType] === 'PREFIXED' ? 'PREFIXED' : 'LITERAL' })

const isPrefix = ({ patternType }: NamePattern): boolean => patternType === 'PREFIXED'
const textOf = (pattern: NamePattern): string => (isPrefix(pattern) ? `${pattern.name}*` : pattern.name)

function isRefusal(error: unknown): true {
  if (error instanceof SourceError && error.failure === 'authorization') return true
  throw error
}

/** A link need not have the permission to read ACLs, and a source need not support that. The filters are then probed alone. */
async function topicAcls(source: SourceCluster, signal?: AbortSignal): Promise<AclBinding[]> {
  const found = await source.describeAcls(signal).catch(() => undefined)
  return found?.kind === 'acls' ? found.acls.filter(acl => aclResourceTypes[acl.resourceType] === 'TOPIC') : []
}

/** The source denies the whole pattern already, so this grant locks out no other client. */
function messageFor(pattern: NamePattern, user: string): string {
  const granted: NamePattern = pattern.name === '' ? { name: '*', patternType: 'LITERAL' } : pattern
  const [options] = grantOptions([{ resource: 'TOPIC', ...granted, operations: ['READ', 'DESCRIBE_CONFIGS'] }])
  const command =
    'kafka-acls.sh --bootstrap-server SOURCE --command-config ADMIN_FILE ' +
    `--add --allow-principal ${shellWord(`User:${user}`)} ${options}`
  return (
    `The link selects ${textOf(pattern)}, but is not authorized to describe ` +
    (isPrefix(pattern) ? 'all of these topics, so it cannot find or mirror them. ' : 'that topic. ') +
    `Narrow the selection, or remove any DENY ACL of the link and run "${command}".`
  )
}
