/** The part of `--check` that does what a node does, under scratch names. It deletes everything that it creates. */

import { randomBytes } from 'node:crypto'
import { FILL_TRANSACTIONAL_ID_PREFIX } from '../../../adapters/destination/client/append/empty-transactions.ts'
import type { FillPolicy } from '../../../adapters/destination/client/append/writer-ports.ts'
import { readClusterFacts } from '../../../adapters/destination/client/cache/cluster-facts.ts'
import { changeTopicsWithinQuota } from '../../../adapters/destination/client/cache/controller-requests.ts'
import {
  type ClientDestination,
  openClientDestination,
} from '../../../adapters/destination/client/client-destination.ts'
import { timestampLimits } from '../../../adapters/destination/client/fence/config-fence.ts'
import { DELETE_THEM } from '../../../adapters/destination/client/fence/fence-rules.ts'
import type { Environment } from '../../../adapters/destination/client/members/environment.ts'
import type { MemberNames } from '../../../adapters/destination/client/members/names.ts'
import { memberTopics, openMembers } from '../../../adapters/destination/client/members/open-members.ts'
import { soleMembers } from '../../../adapters/destination/client/members/sole-members.ts'
import { missingPermission } from '../../../broker/metadata/missing-permission.ts'
import { messageOf } from '../../../core/errors.ts'
import { type Logger, silentLogger } from '../../../core/logger.ts'
import { probeName } from '../../../core/probe-names.ts'
import { type Finding, finding, findingsOf } from '../../../core/vocabulary/findings.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { deleteTopics } from '../../../kafka/client/topic-requests.ts'
import { skewWarnings } from '../../../kafka/client/wrong-clock.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { NodeSignatures } from '../../calls/node-signatures.ts'
import type { ClientModeSettings } from '../client-mode-settings.ts'
import { brokerClockSkew } from './broker-clock.ts'
import { missingOnGroup, missingOnTopic, missingOnTransactionalId, permissionText } from './missing-permissions.ts'
import { probeRetries } from './retry-probe.ts'
import { ScratchMirror } from './scratch-mirror.ts'

type ClientEnvironment = Environment & { readonly client: KafkaClient }

interface Trial {
  readonly environment: ClientEnvironment & { readonly names: MemberNames }
  readonly mode: ClientModeSettings
  readonly report: Finding[]
  readonly stem: string
}

type Filling = Exclude<FillPolicy['gaps'], 'none'>

const SCRATCH_TOPIC = ['CREATE', 'READ', 'WRITE', 'ALTER_CONFIGS', 'DELETE'] as const
const GAP_FILL = 'lockstep.client.gap.fill'

export async function tryMirroring(
  base: ClientEnvironment,
  mode: ClientModeSettings,
  report: Finding[],
): Promise<void> {
  const { client } = base
  const stem = `__lockstep_check_${randomBytes(6).toString('hex')}`
  const missing = await missingOnTopic(client, stem, SCRATCH_TOPIC)
  // The name is random, so only a prefixed ACL helps.
  if (missing.length > 0) {
    const prefix = await prefixToGrant(name => missingOnTopic(client, name, SCRATCH_TOPIC))
    return void report.push(
      finding('FAILED', 'trial', `the scratch topic cannot be used: ${permissionText(missing, prefix)}`),
    )
  }
  const names = { groupId: stem, transactionalId: stem, stateTopic: `${stem}_state`, inboxTopic: `${stem}_inbox` }
  const trial = { environment: { ...base, names }, mode, report, stem }
  try {
    const logger = refusedConfigsTo(report)
    const creations = await Promise.all(
      memberTopics({ ...trial.environment, logger }).map(topic => failureOf(topic.ensure())),
    )
    const failure = creations.find(cause => cause !== undefined)
    if (failure !== undefined)
      return void report.push(finding('FAILED', 'trial', `the nodes' internal topics cannot be created: ${failure}`))
    const failures = await Promise.all([
      failureOf(tryMembers(trial)),
      failureOf(withMirror(trial, mode.appender.fillPolicy.gaps, tryMirror)),
    ])
    report.push(
      ...findingsOf(
        'FAILED',
        'trial',
        failures.filter(cause => cause !== undefined),
      ),
    )
  } finally {
    await deleteScratchTopics(trial, [names.stateTopic, names.inboxTopic])
  }
}

/** A node logs each config that an internal topic has to do without. */
function refusedConfigsTo(report: Finding[]): Logger {
  const warn: Logger['warn'] = (_message, { key, value, reason } = {}) => {
    const text = `the nodes' internal topics do without ${key}=${value}: ${reason}`
    if (!report.some(({ message }) => message === text)) report.push(finding('WARNING', 'trial', text))
  }
  return { ...silentLogger, warn }
}

/** A first ACL on the nodes' whole prefix could lock out running nodes. Only checks use the longer one. */
const prefixToGrant = async (missingOn: (name: string) => Promise<readonly unknown[]>): Promise<string> =>
  (await missingOn(probeName('__lockstep'))).length > 0 ? '__lockstep' : '__lockstep_check_'

async function tryMembers({ environment, mode, report, stem }: Trial): Promise<void> {
  const { client } = environment
  for (const missingOn of [missingOnGroup, missingOnTransactionalId]) {
    const lacking = await missingOn(client, stem)
    if (lacking.length === 0) continue
    const text = permissionText(lacking, await prefixToGrant(name => missingOn(client, name)))
    return void report.push(
      finding('WARNING', 'trial', `the group of the nodes and the link state were not tried: ${text}`),
    )
  }
  const { sessionTimeoutMs } = mode
  const signatures = new NodeSignatures([randomBytes(32)])
  const sinceMs = environment.clock.nowMs()
  await step('a node could not start', async () => {
    const members = await openMembers({
      ...environment,
      nodeId: 0,
      signatures,
      statusTopic: `${stem}_status`,
      sessionTimeoutMs,
    })
    await members.start('').finally(() => members.close())
  })
  report.push(finding('INFO', 'trial', 'A node can join its group and write the link state.'))
  const ofClock = await brokerClockSkew(client, environment.names.stateTopic, sinceMs).then(
    skewMs => skewWarnings(skewMs, "the destination's"),
    error => [`the node's clock could not be compared with the destination's: ${messageOf(error)}`],
  )
  report.push(...findingsOf('WARNING', 'clock', ofClock))
}

async function withMirror(
  trial: Trial,
  gaps: FillPolicy['gaps'],
  use: (trial: Trial, mirror: ScratchMirror, destination: ClientDestination) => Promise<void>,
): Promise<void> {
  const { environment, mode, report, stem } = trial
  const destination = await step('a node could not start', () =>
    openClientDestination({
      ...environment,
      ...mode,
      members: soleMembers(() => environment.client.pool.brokers, environment.clock.monotonicMs()),
      referenceTopic: environment.names.stateTopic,
      appender: { ...mode.appender, fillPolicy: { gaps, tombstones: false } },
      finishAt: () => Promise.reject(new Error('the check has no other node')),
    }),
  )
  const mirror = new ScratchMirror(destination, environment, `${stem}_${gaps}`)
  try {
    await step('a mirror cannot be created', () => mirror.create())
    await use(trial, mirror, destination)
  } finally {
    await mirror
      .release()
      .catch(() => report.push(finding('WARNING', 'trial', `delete all ACLs on the scratch topic ${mirror.name}`)))
    await destination.close()
    await deleteScratchTopics(trial, [mirror.name])
  }
}

async function tryMirror(trial: Trial, mirror: ScratchMirror, destination: ClientDestination): Promise<void> {
  const { environment, mode, report } = trial
  const { mayAlterAcls, mayWriteMarkers } = await readClusterFacts({
    ...environment,
    referenceTopic: environment.names.stateTopic,
  })
  const hasAcls = destination.acls().kind === 'acls'
  const weakness = hasAcls ? destination.fence?.weakness(mirror.name) : undefined
  if (weakness !== undefined)
    report.push(
      finding(
        'WARNING',
        'trial',
        weakness.replace(`Clients can write to "${mirror.name}"`, 'clients can write to a mirror'),
      ),
    )
  if (mode.hasAclFence && mayAlterAcls && hasAcls) {
    await step('a mirror cannot be made read-only', () => mirror.grantWriter())
    report.push(finding('INFO', 'trial', 'The nodes can create the ACLs of the write fence.'))
  }
  for (const key of timestampLimits.keys()) {
    const limit = Number(destination.topicConfig(mirror.topicId, key)?.value)
    if (limit < Number.MAX_SAFE_INTEGER)
      report.push(
        finding(
          'WARNING',
          'trial',
          `${key} cannot be raised above ${limit}, so a record beyond that limit fails its mirror`,
        ),
      )
  }
  await step('a mirror cannot start at the log start offset of its source', () => mirror.startLate())
  await step('records cannot be mirrored', () => mirror.append(0))
  report.push(
    ...findingsOf('INFO', 'trial', [
      'Idempotent writes work, also with old timestamps.',
      'DeleteRecords works, so a mirror can start at any offset.',
    ]),
  )
  await tryGaps(trial, mirror, mayWriteMarkers)
  const uncompacted = await failureOf(mirror.compact())
  if (uncompacted !== undefined)
    report.push(
      finding('WARNING', 'trial', `a mirror cannot follow a source topic that becomes compacted: ${uncompacted}`),
    )
  const refused = await step('a failover would not finish', () => mirror.failOver())
  report.push(
    ...findingsOf(
      'WARNING',
      'trial',
      refused.map(text => `at the failover of the scratch mirror, ${text}`),
    ),
  )
  await step('records cannot be written exactly once', () => probeRetries(environment.client, mirror.name))
  report.push(finding('INFO', 'trial', 'A failover makes the topic writable.'))
}

async function tryGaps(trial: Trial, mirror: ScratchMirror, mayWriteMarkers: boolean): Promise<void> {
  const { report, environment } = trial
  const { gaps } = trial.mode.appender.fillPolicy
  if (gaps === 'none')
    return void report.push(
      finding('WARNING', 'trial', `${GAP_FILL} is none, so transactional and compacted topics cannot be mirrored`),
    )
  const failure = await failureOf(mirror.append(2))
  if (failure === undefined)
    return void report.push(finding('INFO', 'trial', `Offset gaps can be filled with ${gaps}.`))
  const prefix = FILL_TRANSACTIONAL_ID_PREFIX
  const denied =
    gaps === 'markers'
      ? !mayWriteMarkers && missingPermission({ operation: 'ALTER', resource: 'CLUSTER' })
      : permissionText(await missingOnTransactionalId(environment.client, probeName(prefix)), prefix)
  const cause = denied || failure
  const other: Filling = gaps === 'markers' ? 'transactions' : 'markers'
  const ofOther = await failureOf(
    withMirror(trial, other, (_, second) => second.startLate().then(() => second.append(2))),
  )
  const alternative = ofOther === undefined ? `${other}, which works here` : 'none, for topics without gaps'
  throw new Error(
    `offset gaps cannot be filled with ${gaps}: ${cause}. Alternatively, set ${GAP_FILL} to ${alternative}`,
  )
}

async function deleteScratchTopics({ environment, report, stem }: Trial, names: readonly string[]): Promise<void> {
  const evidence = { reason: 'reserved_name', pattern: new RegExp(`^${stem}_`) } as const
  const deletion = async (): Promise<void> => {
    const results = await changeTopicsWithinQuota(environment.client, (to, signal) =>
      deleteTopics(to, names, evidence, { signal }),
    )
    const failed = results.find(
      ({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    )
    if (failed) throw new Error(failed.errorMessage ?? errorName(failed.errorCode))
  }
  const failure = await failureOf(deletion())
  if (failure !== undefined)
    report.push(finding('WARNING', 'trial', `delete the scratch topic ${names.join(' and ')}: ${failure}`))
}

const step = <T>(consequence: string, run: () => Promise<T>): Promise<T> =>
  run().catch(cause => {
    // The check does not retry.
    throw new Error(`${consequence}: ${messageOf(cause).replace(`. ${DELETE_THEM}`, '')}`, { cause })
  })

/** Undefined if the work succeeds. */
const failureOf = (work: Promise<unknown>): Promise<string | undefined> => work.then(() => undefined, messageOf)
