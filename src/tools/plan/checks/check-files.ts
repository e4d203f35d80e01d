/**
 * Runs the checks of `lockstep server --check` and of the chart's schema on the files that a plan would write. It
 * leaves out the scratch mirror of client mode, because a plan changes no cluster.
 */
import { hostname } from 'node:os'
import { OLD_MESSAGE_FORMATS } from '../../../broker/controller/joined/joining-check.ts'
import { placementToolFindings } from '../../../broker/controller/joined/placement-tools.ts'
import { listed } from '../../../core/listed.ts'
import { type Finding, finding, findingsOf, messagesOf } from '../../../core/vocabulary/findings.ts'
import { checkDestination } from '../../../node/client/check/check-destination.ts'
import { checkCluster } from '../../../node/joined/check-cluster.ts'
import { keptAlive } from '../../../node/kept-alive.ts'
import { type LoadedSettings, loadSettings } from '../../../node/load-settings.ts'
import { isLoopback } from '../../../node/own-properties.ts'
import { SettingsError } from '../../../node/settings-error.ts'
import { startupFileProblems } from '../../../node/startup-files.ts'
import { helmValues } from '../files/helm-values.ts'
import { nodeProperties } from '../files/node-properties.ts'
import type { FileCheck, PlanDraft } from '../plan.ts'
import { hasHadNodes } from '../scan/cluster-scan.ts'
import { chartProblems } from './check-chart.ts'
import { hiddenValues, isAuthorizerSetting, withPlaceholders } from './hidden-values.ts'

type Outcome = Partial<Pick<FileCheck, 'problems' | 'findings' | 'skipped' | 'uncopied'>>

const REFUSALS = {
  joined: 'No node can join the destination',
  client: 'No node can run in client mode',
  standalone: 'The node cannot start',
} as const

export async function checkFiles(plan: PlanDraft): Promise<FileCheck> {
  const { problems = [], findings = [], skipped, uncopied = [] } = await checkNodes(plan)
  return {
    problems: [...new Set(problems)].map(problem => `${REFUSALS[plan.choice.mode]}: ${problem}.`),
    findings: skipped === undefined ? findings : [...findings, ...findingsWithoutControllers(plan)],
    skipped,
    uncopied,
    chartProblems: chartProblems(helmValues(plan).values),
  }
}

async function checkNodes(plan: PlanDraft): Promise<Outcome> {
  const { destination, choice, place } = plan
  const hidden = destination && choice.mode === 'joined' ? hiddenValues(destination, place) : undefined
  const uncopied = hidden?.uncopied ?? []
  const problems = [...clusterProblems(plan), hidden?.problem ?? []].flat()
  const loaded: LoadedSettings[] = []
  for (const node of plan.nodes) {
    const properties = withPlaceholders(nodeProperties(plan, node), uncopied, place)
    try {
      loaded.push(await loadSettings(properties, { environment: process.env }))
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error
      problems.push(...error.problems)
    }
  }
  const [first] = loaded
  if (problems.length > 0 || !first) return { problems, uncopied }
  const skipped = reasonToSkip(plan, uncopied)
  return { uncopied, ...(skipped === undefined ? await keptAlive(() => checkStart(plan, first)) : { skipped }) }
}

/** What `--check` would find only with the brokers' secrets, or with a scratch mirror. */
function clusterProblems({ destination, choice, knowsControllerIds }: PlanDraft): string[] {
  if (!destination) return []
  if (choice.mode === 'client') {
    const missing = destination.missingForClientMode
    return missing.length > 0 ? [`the destination lacks the APIs ${listed(missing)}`] : []
  }
  const has = (topic: string): boolean => destination.topics.some(({ name }) => name === topic)
  const isStatusTaken = has('__lockstep_client_state') && has('__lockstep_status') && !has('__lockstep_state')
  return [
    ...(knowsControllerIds
      ? []
      : ["the controllers' ids could not be read, which needs DESCRIBE on the cluster, and a node must not take one"]),
    ...(isStatusTaken ? ['nodes in client mode own its topic __lockstep_status'] : []),
  ]
}

/** The findings of `--check` that a client of the brokers can derive too. */
function findingsWithoutControllers({ destination, choice }: PlanDraft): Finding[] {
  if (!destination || choice.mode !== 'joined') return []
  return [
    ...findingsOf('WARNING', 'old clients', destination.servesOldFormats ? [OLD_MESSAGE_FORMATS] : []),
    ...placementToolFindings(destination.topics.map(({ name }) => name)),
  ].map(ofJoinedMode)
}

/** Completes "The nodes' connection to the destination is not checked, because …". */
function reasonToSkip({ destination, choice, grants }: PlanDraft, uncopied: readonly string[]): string | undefined {
  if (!uncopied.every(isAuthorizerSetting)) return 'the brokers hide their secrets'
  if (grants.destination.length > 0) return 'permissions are missing'
  // Such nodes may be running under the plan's ids, and may have another secret key.
  return destination && hasHadNodes(destination, choice.mode) ? 'the destination has had Lockstep nodes' : undefined
}

/** The nodes' hosts may have files and routes that this machine lacks, so that proves nothing about them. */
async function checkStart({ nodes }: PlanDraft, { settings, redact }: LoadedSettings): Promise<Outcome> {
  const unopened = (await startupFileProblems(settings, 'check')).map(redact)
  if (unopened.length > 0)
    return {
      skipped: 'this machine cannot open all their files',
      findings: unopened.map(text => finding('WARNING', 'files', `A node cannot start here yet: ${text}.`)),
    }
  if (settings.client) {
    const found = await checkDestination(settings, settings.client, { isReadOnly: true })
    return { problems: messagesOf(found, 'FAILED').map(redact) }
  }
  if (!settings.joined) return {}
  const found = await checkCluster(settings, settings.joined)
  const problems = messagesOf(found, 'FAILED')
  const runsHere = nodes.some(({ host }) => isLoopback(host) || host === hostname())
  const hasControllers = found.some(({ status }) => status === 'INFO')
  const hasConnected =
    hasControllers && !found.some(({ status, subject }) => status === 'FAILED' && subject === 'brokers')
  if (hasConnected) return { problems, findings: found.filter(one => isShown(one, runsHere)).map(ofJoinedMode) }
  const ofControllers = messagesOf(
    found.filter(({ subject }) => hasControllers && subject !== 'brokers'),
    'FAILED',
  )
  if (!runsHere && ofControllers.length > 0) return { problems: ofControllers }
  if (!runsHere) return { skipped: `this machine cannot connect as a broker: ${problems[0]}` }
  return { problems: problems.map(text => `${text}. If the nodes run elsewhere, name their hosts in --node`) }
}

const isShown = ({ status, subject }: Finding, runsHere: boolean): boolean =>
  status === 'WARNING' ? runsHere || subject !== 'clock' : status === 'INFO' && subject === 'placement tools'

/** The messages of `--check` are clauses. */
const ofJoinedMode = (found: Finding): Finding => ({ ...found, message: `In joined mode, ${found.message}.` })
