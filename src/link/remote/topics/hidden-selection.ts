/** Finds the parts of a link's topic selection that the link may not describe, and that no listing therefore shows. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { NamePattern } from '../../../core/filter-edits.ts'
import { aclPatternTypes, aclResourceTypes } from '../../ports/acl-names.ts'
import { type AclBinding, type SourceCluster, SourceError } from '../../ports/index.ts'
import { isPrefix, nameProbes, patternText, remedyFor, widestHidden } from './name-probes.ts'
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

interface HiddenQuery {
  /** Topics that need no check, because the source lists them or the link mirrors them. */
  readonly known: ReadonlySet<string>
  /** Replaces `topicAcls`, for a caller that keeps its result. */
  readonly readAcls?: () => Promise<readonly AclBinding[]>
  readonly signal?: AbortSignal
}

/** Rejects with SourceError. */
export async function hiddenSelection(
  source: SourceCluster,
  link: LinkFacts,
  { known, signal, readAcls = () => topicAcls(source, signal) }: HiddenQuery,
): Promise<HiddenTopics[]> {
  const filters = [...(link.autoCreate ? link.filters : []), ...link.shared.inherited]
  const included = filters.filter(({ filterType }) => filterType === 'INCLUDE')
  if (included.length === 0) return []
  const acls = await readAcls()
  const isSelected = (sourceTopic: string): boolean =>
    !known.has(sourceTopic) &&
    ![mayBeMirrored(sourceTopic, sourceTopic), ...filterConditions({ sourceTopic, link })].some(isBlocker)
  // An ACL can hide a part of a filter's topics, such as a DENY, or any ACL if the source allows access without one.
  const probes = nameProbes([...included, ...patternsOfAcls(acls)], isSelected, acls)
  const refused = await mapAll([...new Set(probes.flatMap(({ names }) => names))], name =>
    source.describeTopics([name], signal).then(
      () => [],
      error => (isRefusal(error) ? [name] : Promise.reject(error)),
    ),
  )
  const hidden = widestHidden(probes, new Set(refused.flat()))
  const [user] = hidden.length > 0 ? await source.admin.ownUserNames() : []
  return hidden.map(({ pattern, example }) => ({
    name: patternText(pattern),
    example,
    message: messageFor(pattern, user),
  }))
}

/** Many ACLs share a pattern. */
function patternsOfAcls(acls: readonly AclBinding[]): Iterable<NamePattern> {
  const patterns = acls.map(
    ({ resourceName: name, patternType }): NamePattern => ({
      name,
      patternType: aclPatternTypes[patternType] === 'PREFIXED' ? 'PREFIXED' : 'LITERAL',
    }),
  )
  return new Map(patterns.map(pattern => [patternText(pattern), pattern])).values()
}

const isRefusal = (error: unknown): boolean => error instanceof SourceError && error.failure === 'authorization'

/** A link need not have the permission to read ACLs, and a source need not support that. The filters are then probed alone. */
export async function topicAcls(source: SourceCluster, signal?: AbortSignal): Promise<AclBinding[]> {
  const found = await source.describeAcls(signal).catch(() => undefined)
  return found?.kind === 'acls' ? found.acls.filter(acl => aclResourceTypes[acl.resourceType] === 'TOPIC') : []
}

const messageFor = (pattern: NamePattern, user: string | undefined): string =>
  `The link selects ${patternText(pattern)}, but is not authorized to describe ` +
  (isPrefix(pattern) ? 'all of these topics, so it cannot find or mirror them. ' : 'that topic. ') +
  remedyFor({ resource: 'TOPIC', ...pattern, operations: ['READ', 'DESCRIBE_CONFIGS'] }, user)
