/** Value checks of link properties that need more than a core row: prefixes, include lists and topic names. */

/** Prefix of mirror names; empty text means none. */
export function prefixProblem(prefix: string): string | undefined {
  if (prefix.length > 100) return 'must have at most 100 characters'
  return /^[a-zA-Z0-9._-]*$/.test(prefix) ? undefined : 'may contain only letters, digits, ".", "_" and "-"'
}

/** Topic configs that are never copied, whatever a link lists. */
export const neverCopied: ReadonlySet<string> = new Set([
  'min.insync.replicas',
  'compression.type',
  'unclean.leader.election.enable',
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
  'remote.storage.enable',
  'local.retention.ms',
  'local.retention.bytes',
  'remote.log.copy.disable',
  'remote.log.delete.on.disable',
])

export function includeListProblem(keys: readonly string[]): string | undefined {
  const refused = keys.find(key => neverCopied.has(key))
  return refused === undefined ? undefined : `must not list ${refused}, which is specific to each cluster`
}

export function topicListProblem(names: readonly string[]): string | undefined {
  const refused = names.find(name => topicNameProblem(name) !== undefined)
  return refused === undefined ? undefined : `must be topic names that are separated by commas, not "${refused}"`
}

/** Why the name is not a valid Kafka topic name, if it is not. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'is empty'
  if (name === '.' || name === '..') return 'may not be "." or ".."'
  if (name.length > 249) return 'is longer than 249 characters'
  return /^[a-zA-Z0-9._-]+$/.test(name) ? undefined : 'may contain only letters, digits, ".", "_" and "-"'
}
