/**
 * Names that stand for a whole prefix in an authorization check; the empty prefix stands for all names. An ACL with a
 * longer prefix must not match such a name, or the check would report that ACL as the rule for the whole prefix.
 */

type KnownAcls = readonly { readonly resourceName: string }[]

/** The start of Unicode's private use area. No topic name may contain these characters, and no keyboard has them. */
const PRIVATE_USE = 0xe000
const RARE_IN_TOPIC_NAMES = [...'QZXJ9876543210']

const isUnused = (start: string, acls: KnownAcls): boolean =>
  !acls.some(({ resourceName }) => resourceName.startsWith(start))

/**
 * Only an ACL that covers the whole prefix matches this name, even if the ACLs cannot be read. It is no valid topic
 * name, but Kafka authorizes a name before it validates it.
 */
export function probeName(prefix: string, acls: KnownAcls = [], rest = 'lockstep-probe'): string {
  let code = PRIVATE_USE
  while (!isUnused(prefix + String.fromCodePoint(code), acls)) code++
  return prefix + String.fromCodePoint(code) + rest
}

/** A valid topic name, for servers that treat an invalid one differently. An ACL that is not in `acls` may match it. */
export function validProbeName(prefix: string, acls: KnownAcls): string {
  const next = RARE_IN_TOPIC_NAMES.find(character => isUnused(prefix + character, acls)) ?? '_'
  return `${prefix}${next}-lockstep-probe`
}
