/**
 * The warning that accompanies every hint to grant a permission, unless the hint names exactly the resource that was
 * denied.
 */

/**
 * A denial proves that the resource already has an ACL or that the cluster is closed, so a literal grant is always
 * safe.
 */
export const FIRST_ACL_WARNING: string =
  "With allow.everyone.if.no.acl.found=true (Amazon MSK's default), grant only what is denied, by literal name: " +
  'the first ACL on a resource, including a wildcard or prefixed ACL, locks out other clients'
