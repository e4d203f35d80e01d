/** Preflight checks of connectivity, from DNS to advertised listeners. Pure functions of a survey of the source. */

import type { CheckList, LinkCheckName } from '../../api/check-list.ts'
import { linkError } from '../../api/errors.ts'
import type { SourceError, SourceFailure, SourceSurvey, SurveyedAddress } from '../../ports/index.ts'
import { linkErrorOf } from '../../state/link-health.ts'
import { grantHint } from '../topics/grant-hint.ts'

/** The steps of connecting, in order. `stepOf` assigns each failure to a check. */
const steps: readonly LinkCheckName[] = ['DNS', 'TCP', 'TLS', 'LOGIN', 'API_VERSIONS']

export const stepOf: Readonly<Record<SourceFailure, LinkCheckName>> = {
  dns: 'DNS',
  tcp: 'TCP',
  timeout: 'TCP',
  tls: 'TLS',
  login: 'LOGIN',
  secret: 'LOGIN',
  authorization: 'API_VERSIONS',
  'cluster-id': 'CLUSTER_ID',
  'advertised-listener': 'ADVERTISED_LISTENERS',
  'unsupported-version': 'API_VERSIONS',
  'unknown-topic': 'API_VERSIONS',
  retriable: 'API_VERSIONS',
  protocol: 'API_VERSIONS',
}

export const hintOf: Readonly<Partial<Record<SourceFailure, string>>> = {
  dns: 'Check the host names in bootstrap.servers and the DNS configuration of this node.',
  tcp: 'Check that the remote cluster is running, the port is correct, and no firewall blocks this node.',
  timeout: 'Check whether a firewall drops the packets or the listener expects TLS (security.protocol).',
  tls:
    "Check that ssl.truststore.* trusts the remote cluster's certificates, " +
    'and that their host names match bootstrap.servers.',
  login: 'Check sasl.mechanism and the credentials in sasl.jaas.config, including any files that it refers to.',
  secret:
    "Check the node's allow-lists. For a secret that it cannot decrypt, add the key to lockstep.secret.key.file, or set the secret again.",
  'advertised-listener':
    'Set advertised.listeners on the remote cluster to addresses that this node can resolve and reach.',
  protocol: 'Check that the address is a Kafka listener and that security.protocol matches it.',
  'unsupported-version': 'Sources must run Kafka 2.1 or newer.',
  authorization: grantHint('the missing permissions'),
}

const passedMessages: Partial<Record<LinkCheckName, string>> = {
  DNS: 'The host names of the bootstrap servers resolve.',
  TCP: 'The bootstrap servers accept connections.',
  TLS: 'The TLS handshake succeeded.',
  LOGIN: 'SASL authentication succeeded.',
}

const EPOCH_API = 'OffsetForLeaderEpoch'
const WITHOUT_EPOCHS =
  `The remote cluster does not support ${EPOCH_API}, so truncation detection is reduced. The link compares the last ` +
  'batch of each mirror partition with the source after every reconnect, leader change or failed fetch. It misses ' +
  'records that the source replaces without such an event, or if the source has already deleted that batch.'

export interface ReachSubject {
  readonly link: string
  readonly securityProtocol: string
  /** The remote cluster id that the link expects, if known. */
  readonly expectedClusterId: string | undefined
  readonly ownClusterId: string
  /** APIs that this link needs. */
  readonly neededApis: (name: string) => boolean
}

export function checkReach(checks: CheckList, survey: SourceSurvey, subject: ReachSubject): void {
  checkBootstrap(checks, survey, subject)
  if (survey.clusterId === undefined) return
  const missing = survey.missingApis.filter(name => name !== EPOCH_API && subject.neededApis(name))
  if (missing.length > 0) {
    const reason = `the remote cluster lacks ${missing.join(', ')}`
    checks.failed('API_VERSIONS', validationFailed(subject, { failure: 'unsupported-version', reason }), {
      message: `The remote cluster lacks APIs that the link needs: ${missing.join(', ')}.`,
      hint: hintOf['unsupported-version'] ?? null,
    })
  } else if (survey.missingApis.includes(EPOCH_API))
    checks.warn('API_VERSIONS', WITHOUT_EPOCHS, 'Run "lockstep verify" before you promote a mirror.')
  else checks.passed('API_VERSIONS', 'The remote cluster has all APIs that the link needs.')
  checkClusterId(checks, survey.clusterId, subject)
  checkBrokers(checks, survey, subject)
}

function checkBootstrap(checks: CheckList, { bootstrap, clusterId }: SourceSurvey, subject: ReachSubject): void {
  const { securityProtocol } = subject
  const failed = bootstrap.flatMap(server => (server.error ? [{ server, error: server.error }] : []))
  const furthest = failed.reduce(
    (found, { error }) => (found && rankOf(found) >= rankOf(error) ? found : error),
    undefined as SourceError | undefined,
  )
  const at = clusterId === undefined && furthest ? stepOf[furthest.failure] : undefined
  for (const step of steps.slice(0, -1)) {
    if (at !== undefined && steps.indexOf(step) >= steps.indexOf(at)) break
    if (step === 'TLS' && !/SSL$/.test(securityProtocol)) checks.skipped(step, 'The link does not use TLS.')
    else if (step === 'LOGIN' && !securityProtocol.startsWith('SASL_'))
      checks.skipped(step, 'The link does not use SASL.')
    // ApiVersions precedes authentication, so a failure there does not show that authentication succeeded.
    else if (step !== 'LOGIN' || at === undefined) checks.passed(step, passedMessages[step] ?? '')
  }
  if (at !== undefined && furthest) {
    const messages = failed.map(({ error }) => error.message).join('; ')
    // A listener that expects TLS or SASL disconnects other clients without an error response.
    const mayBeSecured =
      at === 'TCP' && securityProtocol !== 'SASL_SSL' && failed.some(({ error }) => error.isDisconnect)
    const reason = mayBeSecured
      ? `${messages}; the listener may not accept security.protocol=${securityProtocol}`
      : messages
    const details = { message: sentence(reason), hint: hintOf[mayBeSecured ? 'protocol' : furthest.failure] ?? null }
    checks.failed(at, validationFailed(subject, { failure: furthest.failure, reason, cause: furthest }), details)
    return
  }
  const byStep = Map.groupBy(failed, ({ error }) => stepOf[error.failure])
  for (const [step, found] of byStep)
    checks.warn(step, describeUnreachable(found), hintOf[found[0]?.error.failure ?? 'tcp'])
}

const rankOf = (error: SourceError): number => steps.indexOf(stepOf[error.failure])

const describeUnreachable = (found: readonly { server: SurveyedAddress; error: SourceError }[]): string =>
  `Some bootstrap servers are not responding: ${found.map(({ error }) => error.message).join('; ')}.`

export function checkClusterId(
  checks: CheckList,
  found: string,
  subject: Pick<ReachSubject, 'expectedClusterId' | 'ownClusterId'>,
): void {
  const { expectedClusterId: expected, ownClusterId } = subject
  if (found === ownClusterId) checks.failed('CLUSTER_ID', linkError('LINK_REMOTE_IS_SELF', { clusterId: found }))
  else if (expected !== undefined && expected !== found)
    checks.failed('CLUSTER_ID', linkError('LINK_REMOTE_ID_MISMATCH', { expected, found }))
  else checks.passed('CLUSTER_ID', `The remote cluster is ${found}.`)
}

const defaultSendBufferBytes = 102_400
/** Below this round-trip time, the send buffer is not worth mentioning. */
const distantMs = 10

function lineText(line: SourceSurvey['line']): string {
  if (!line) return ''
  const { roundTripMs, sendBufferBytes: bytes = defaultSendBufferBytes } = line
  const latency = ` The round-trip time is ${Math.ceil(roundTripMs)} ms.`
  if (roundTripMs < distantMs || bytes < 0) return latency
  const setting = line.sendBufferBytes === undefined ? "Kafka's default" : "The source's"
  return (
    `${latency} ${setting} socket.send.buffer.bytes=${bytes} limits each connection to roughly ` +
    `${(bytes / roundTripMs / 1000).toFixed(1)} MB/s; set it to -1 to let the kernel size the buffer.`
  )
}

/** Some unreachable brokers are a warning. If none is reachable, the advertised addresses are unusable from here. */
function checkBrokers(checks: CheckList, { brokers, line }: SourceSurvey, subject: ReachSubject): void {
  const errors = brokers.flatMap(({ error }) => error ?? [])
  const [first] = errors
  if (!first) {
    checks.passed(
      'ADVERTISED_LISTENERS',
      `All brokers (${brokers.length}) are reachable at their advertised addresses.${lineText(line)}`,
    )
    return
  }
  const reason = errors.map(error => error.message).join('; ')
  const hint = hintOf[first.failure] ?? hintOf['advertised-listener'] ?? null
  if (errors.length < brokers.length) {
    const message = `${errors.length} of ${brokers.length} brokers cannot be reached: ${reason}.`
    checks.warn('ADVERTISED_LISTENERS', message, hint)
    return
  }
  const refusal = validationFailed(subject, { failure: first.failure, reason, cause: first })
  checks.failed('ADVERTISED_LISTENERS', refusal, { message: sentence(reason), hint })
}

/** The error for a link that fails validation. */
export function validationFailed(
  { link }: Pick<ReachSubject, 'link'>,
  { failure, reason, cause }: { failure: SourceFailure; reason: string; cause?: unknown },
) {
  return linkError('LINK_VALIDATION_FAILED', { link, error: linkErrorOf(failure), reason }, cause)
}

export const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
