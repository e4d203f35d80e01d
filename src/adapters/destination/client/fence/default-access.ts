/**
 * Finds out whether the brokers have `allow.everyone.if.no.acl.found=true`, which they do not report. Access to a name
 * without ACLs does not prove it, because a super user has that too. The proof is that a first ACL ends the access.
 */

import { AclPattern, aclKey } from '../../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../../broker/metadata/authorizer.ts'
import { isRefusal } from '../../../../broker/metadata/missing-permission.ts'
import type { Clock } from '../../../../core/async/clock.ts'
import { probeName } from '../../../../core/probe-names.ts'
import { randomUuid } from '../../../../core/uuid.ts'
import { describeAcls } from '../../../../kafka/client/acl-requests.ts'
import { findCoordinator } from '../../../../kafka/client/group-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { requestMetadata } from '../../../../kafka/client/metadata-request.ts'
import type { BrokerConnection } from '../../../../kafka/network/broker-connection.ts'
import { type AclBinding, coversName } from '../../../../link/ports/index.ts'
import type { AclCache } from '../cache/acl-cache.ts'
import { sendToAny } from '../cache/admin-requests.ts'
import type { Store } from '../members/members.ts'
import { StoredValues } from '../stored-values.ts'
import { allow, EVERYONE, type ResourcePattern, WITHOUT_FENCE } from './fence-rules.ts'

export interface DefaultAccessOptions {
  readonly client: KafkaClient
  readonly acls: AclCache
  readonly store: Store
  readonly clock: Clock
  /** The principals that the nodes may have. */
  readonly candidates: readonly string[]
  /** What the operator has stated in the node's file. */
  readonly allowsIfNoAcl: boolean | undefined
  readonly usesIam: boolean
}

export type AccessFinding =
  | { readonly kind: 'denied' }
  /** `principal` is that of the nodes. It is absent if they have none of the candidates. */
  | { readonly kind: 'allowed'; readonly principal?: string | undefined }
  /** `reason` ends with the remedy. `principal` is present if a first ACL may lock the nodes out. */
  | { readonly kind: 'unknown'; readonly reason: string; readonly principal?: string | undefined }

/** No prefix of the nodes' own resources, because their ACLs would cover it. */
const PROBE_PREFIX = 'lockstep-acl-probe-'
const PROBED_TYPES = [AclResource.TOPIC, AclResource.GROUP, AclResource.TRANSACTIONAL_ID]
/** No client connects from this address. */
const NO_HOST = '0.0.0.0'
const VALID_MS = 10 * 60_000
const KEY = 'finding'
const DENIED: AccessFinding = { kind: 'denied' }

export const STATE_THE_DEFAULT = "Copy the brokers' allow.everyone.if.no.acl.found to the nodes' file"

/** A probe's name has one more character in front if a prefixed ACL would cover it. */
const PROBES = {
  reason: 'reserved_name',
  pattern: new RegExp(`^\\p{Co}?${PROBE_PREFIX}[\\w-]{22}(-\\d+)?$`, 'u'),
} as const

export const isProbe = ({ resourceName, patternType }: AclBinding): boolean =>
  patternType === AclPattern.LITERAL && PROBES.pattern.test(resourceName)

/** Calls must not overlap other changes of ACLs. */
export class DefaultAccess {
  readonly #options: DefaultAccessOptions
  /** A new link coordinator needs the finding in its first round of ACL sync, before it has probed. */
  readonly #stored: StoredValues<AccessFinding>
  #probedAtMs: number | undefined
  #wasRefused = false

  constructor(options: DefaultAccessOptions) {
    this.#options = options
    this.#stored = new StoredValues(options.store, 'default-access/')
  }

  get finding(): AccessFinding {
    return this.#stored.get(KEY) ?? DENIED
  }

  /** The operator's statement counts unless the probe has proved more. */
  get allowsEveryone(): boolean {
    const { kind } = this.finding
    return kind === 'allowed' || (kind === 'unknown' && this.#options.allowsIfNoAcl === true)
  }

  /** The nodes' principal, if they need an ACL on every resource that has one. */
  get grantee(): string | undefined {
    const { finding } = this
    return finding.kind === 'denied' ? undefined : finding.principal
  }

  /**
   * Probes once per process. With `ifOld`, it also repeats an old probe, since the brokers may have changed, and by
   * default a refused one.
   */
  async learn({ ifOld, ifRefused = ifOld }: { readonly ifOld: boolean; readonly ifRefused?: boolean }): Promise<void> {
    const { clock, allowsIfNoAcl } = this.#options
    const isDue =
      this.#probedAtMs === undefined ||
      (ifRefused && this.#wasRefused) ||
      (ifOld && clock.monotonicMs() - this.#probedAtMs > VALID_MS)
    if (!isDue) return
    this.#wasRefused = false
    const found = allowsIfNoAcl === false ? DENIED : await this.#probe()
    await this.#stored.put(KEY, found.kind === 'denied' ? undefined : found)
    this.#probedAtMs = clock.monotonicMs()
  }

  async #probe(): Promise<AccessFinding> {
    const { client, acls, usesIam } = this.#options
    if (usesIam) return { kind: 'unknown', reason: `ACLs do not bind the nodes' IAM identity. ${STATE_THE_DEFAULT}` }
    // A node may have crashed during its probe.
    await acls.delete(acls.all().filter(isProbe), PROBES)
    const all = acls.all()
    const plainName = PROBE_PREFIX + randomUuid()
    const resource = [plainName, probeName('', all, plainName)]
      .flatMap(resourceName =>
        PROBED_TYPES.map(resourceType => ({ resourceType, resourceName, patternType: AclPattern.LITERAL })),
      )
      .find(candidate => !isCovered(candidate, all))
    if (resource === undefined) return this.#underWildcards()
    const isAllowed = await sendToAny(client, async (to, signal) => {
      if (await mayDescribe(to, resource, signal)) return true
      // An ACL that is newer than the cache would make an open cluster look closed.
      if (acls.access === 'readable' && isCovered(resource, (await describeAcls(to, { signal })) ?? []))
        throw new Error('a broker shows an ACL that the nodes have not read yet')
      return false
    })
    return isAllowed ? await this.#tryFirstAcls(resource) : DENIED
  }

  /** Only the cluster can lack an ACL then. ACL sync may have created the wildcards after an earlier probe. */
  #underWildcards(): AccessFinding {
    const { acls, candidates } = this.#options
    const principal =
      this.grantee ?? (acls.all().some(acl => acl.resourceType === AclResource.CLUSTER) ? undefined : candidates[0])
    if (principal === undefined) return DENIED
    return { kind: 'unknown', principal, reason: `wildcard ACLs covered every name. ${STATE_THE_DEFAULT}` }
  }

  /** The first entry matches no client. Each other one matches a candidate, on a name of its own. */
  async #tryFirstAcls(resource: ResourcePattern): Promise<AccessFinding> {
    const { client, acls, candidates, allowsIfNoAcl } = this.#options
    const entries = [
      { ...allow(resource, EVERYONE, AclOperation.DESCRIBE), host: NO_HOST },
      ...candidates.map((principal, index) =>
        allow({ ...resource, resourceName: `${resource.resourceName}-${index}` }, principal, AclOperation.DESCRIBE),
      ),
    ]
    try {
      const [refused] = await acls.create(entries)
      if (refused) {
        this.#wasRefused = true
        // A refusal disproves nothing. Without the earlier proof, ACL sync could create a first ACL that locks clients out.
        if (this.finding.kind === 'allowed') return this.finding
        const principal = this.grantee ?? (allowsIfNoAcl ? candidates[0] : undefined)
        return { kind: 'unknown', principal, reason: `the destination refuses CreateAcls. ${WITHOUT_FENCE}` }
      }
      const [isUnbound, ...matches] = await sendToAny(client, async (to, signal) => {
        await requireShown(to, entries, signal)
        const allowed = await Promise.all(entries.map(entry => mayDescribe(to, entry, signal)))
        await requireShown(to, entries, signal)
        return allowed
      })
      if (isUnbound) return { kind: 'unknown', reason: `ACLs do not bind the nodes' principal. ${STATE_THE_DEFAULT}` }
      return { kind: 'allowed', principal: candidates.find((_, index) => matches[index]) }
    } finally {
      await acls.delete(
        entries.filter(entry => acls.has(entry)),
        PROBES,
      )
    }
  }
}

const isCovered = ({ resourceType, resourceName }: ResourcePattern, acls: readonly AclBinding[]): boolean =>
  acls.some(acl => acl.resourceType === resourceType && coversName(acl, resourceName))

/** A broker that lags, or another process that cleans up, would make the nodes look like super users. */
async function requireShown(to: BrokerConnection, entries: readonly AclBinding[], signal: AbortSignal): Promise<void> {
  const shown = new Set((await describeAcls(to, { signal }))?.map(aclKey))
  if (!entries.every(entry => shown.has(aclKey(entry)))) throw new Error('a broker does not show a new ACL yet')
}

async function mayDescribe(to: BrokerConnection, resource: ResourcePattern, signal: AbortSignal): Promise<boolean> {
  const { resourceType, resourceName: name } = resource
  const keyType = resourceType === AclResource.GROUP ? 0 : 1
  if (resourceType !== AclResource.TOPIC)
    return !isRefusal((await findCoordinator(to, name, { keyType, signal })).errorCode)
  return (await requestMetadata(to, [name], { signal })).topics.every(({ errorCode }) => !isRefusal(errorCode))
}
