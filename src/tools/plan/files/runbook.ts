/** The runbook of a migration, and the steps that a standby's runbook shares with it. Each has only what applies. */

import { join } from 'node:path'
import { listed } from '../../../core/listed.ts'
import { shellWord } from '../../../core/shell-words.ts'
import { remedyCommands } from '../../../core/vocabulary/findings.ts'
import { CLIENT_MODE_GUARANTEE } from '../../../node/client/client-nodes.ts'
import { dependenciesOf } from '../client-references.ts'
import type { CheckedPlan, Plan } from '../plan.ts'
import { hasTopicWildcard } from '../scan/cluster-scan.ts'
import { ADMIN_FILE } from './earlier-files.ts'
import {
  adminFileOf,
  principalVariableOf,
  SIDES,
  type Side,
  sidesToGrant,
  takesKafkaAcls,
  type UninstallScript,
  uninstallCommand,
} from './grant-script.ts'
import { nodeFileOf } from './node-files.ts'
import { kafkaAddressOf, listenersOf, nodeProperties, restUrlOf } from './node-properties.ts'
import { BROKER_FILE } from './plan-place.ts'
import { isSecuredStandalone } from './standalone-security.ts'

export interface Step {
  readonly title: string
  readonly parts: readonly (string | false | undefined)[]
  /** It does not follow from the steps before it. */
  readonly isUnnumbered?: true
}

export interface Writing<Of extends CheckedPlan = CheckedPlan> {
  readonly plan: Of
  readonly uninstall: UninstallScript | undefined
  /** A file of the plan, as a shell word. */
  readonly file: (name: string) => string
  /** A command that is sent to the nodes. */
  readonly lockstep: (words: string) => string
}

export const block = (...lines: string[]): string => ['```sh', ...lines, '```'].join('\n')

/** Names from a cluster stay text in Markdown. */
const plain = (text: string): string => text.replace(/[\p{Cc}]/gu, ' ').replace(/[<>`*[\]]/g, '\\$&')

export function writingOf<Of extends CheckedPlan>(plan: Of, uninstall: UninstallScript | undefined): Writing<Of> {
  const { directory } = plan.request
  const file = (name: string): string => shellWord(join(directory, name).replace(/^(?![./])(?=-|[^/]*$)/, './'))
  return { plan, uninstall, file, lockstep: words => `lockstep ${words} --context ${file('context.json')}` }
}

export const documentOf = (head: readonly string[], steps: readonly Step[]): string =>
  `${[...head, ...steps.flatMap(({ title, parts, isUnnumbered }, index) => [`## ${isUnnumbered ? '' : `${index + 1}. `}${title}`, ...parts.filter(Boolean)])].join('\n\n')}\n`

export const restartText = (address: string): string =>
  `When it exits with 0, **stop all clients**, then change their address to ${address}, and then start them. A client that follows a DNS change while it runs can skip or lose records.`

export function migrationRunbook(plan: Plan, uninstall: UninstallScript | undefined): string {
  const writing = writingOf(plan, uninstall)
  const { lockstep, file } = writing
  return documentOf(
    [`# Migration from ${plan.source.access.bootstrapServers} to ${destinationOf(plan)}`, ...headOf(plan)],
    [
      ...grantStep(writing),
      ...brokerFileStep(writing),
      startStep(writing),
      { title: 'Create the link', parts: [block(lockstep(`apply -f ${file('links.yaml')}`)), followText(writing)] },
      ...accessStep(writing),
      cutoverStep(writing),
      finishStep(writing),
    ],
  )
}

/** The paragraphs between the title and the first step. */
export function headOf({ request, source, choice, findings, hidesTopics }: Plan): string[] {
  const care = findings.map(
    ({ status, message, hint }) =>
      `* ${status === 'FAILED' ? '**Blocker:** ' : ''}${plain([message, hint ?? []].flat().join(' '))}`,
  )
  return [
    `The link \`${request.link}\` mirrors ${hidesTopics || source.selected.length < 2 ? 'the selection' : `${source.selected.length} topics`} in ${choice.mode} mode. Run the commands in the directory in which you ran \`lockstep plan\`.`,
    ...(choice.mode === 'client' ? [CLIENT_MODE_GUARANTEE] : []),
    ...(care.length > 0 ? ['## Before you start', care.join('\n')] : []),
  ]
}

export const destinationOf = ({ destination, nodes: [node] }: Pick<CheckedPlan, 'destination' | 'nodes'>): string =>
  destination?.access.bootstrapServers ?? (node ? kafkaAddressOf(node) : '')

const PERMISSION_PAGES: Readonly<Record<Side, string>> = {
  source: 'docs/reference/sources.md',
  destination: 'docs/reference/client-mode.md',
}

export function grantStep({ plan, file }: Writing, { hasBothDirections = false } = {}): Step[] {
  const sides = sidesToGrant(plan)
  const others = SIDES.filter(side => plan.grants[side].length > 0 && !takesKafkaAcls(plan[side]))
  if (sides.length + others.length === 0) return []
  const unnamed = sides.filter(side => plan[side]?.principal === undefined)
  const ofScript = [
    `Read the script, which needs \`kafka-acls\`. Pass it an administrator's client file for the ${sides.join(' and the ')}.`,
    ...unnamed.map(side => `Export ${principalVariableOf(side)} with the client's \`User:NAME\` at the ${side}.`),
    block(`sh ${file('grants.sh')} ${sides.map(adminFileOf).join(' ')}`),
    'The script then plans again, with what the clusters have hidden so far. It replaces these files, unless you have edited them. If it writes `grants.sh.new` beside your edited script, run that one next. **Continue with the new runbook.**',
  ]
  const parts = [
    ...others.map(side => {
      const page = hasBothDirections ? Object.values(PERMISSION_PAGES).join(' and ') : PERMISSION_PAGES[side]
      return plan[side]?.usesIam
        ? `Add the actions in ${page} to the IAM policy for the ${side}.`
        : `The ${side} takes no ACLs from \`kafka-acls\`, so grant the permissions in ${page} with its own tools.`
    }),
    ...(sides.length > 0
      ? ofScript
      : ['Then plan again, and continue with the new runbook.', block(plan.request.again)]),
  ]
  return [{ title: 'Grant the missing permissions', parts }]
}

export function brokerFileStep({ plan: { check }, file }: Writing): Step[] {
  if (check.uncopied.length === 0) return []
  const parts = [
    `A node authenticates as the brokers do. They hide ${listed(check.uncopied.map(name => `\`${name}\``))}, so copy a broker's \`server.properties\`. The copy must have these values themselves, not references.`,
    block(`install -m 600 BROKER_PROPERTIES ${file(BROKER_FILE)}`),
  ]
  return [{ title: "Copy the brokers' secrets", parts }]
}

/** What the hosts of the nodes need. */
export function hostsText(plan: CheckedPlan): string {
  const { nodes, destination, choice, place, request } = plan
  const [first] = nodes
  const needs = [first ? nodeProperties(plan, first) : new Map(), plan.source.access.security].map(dependenciesOf)
  const { restTls } = request
  const files = [...new Set([...needs.flatMap(need => need.files), restTls?.ca ?? []].flat())].filter(
    path => !path.startsWith(place.directory) && path !== restTls?.keyStore,
  )
  const variables = [...new Set(needs.flatMap(need => need.variables))]
  const isJoined = destination !== undefined && choice.mode === 'joined'
  const listeners = isJoined ? listenersOf(destination).listeners : []
  const addresses = nodes.flatMap(node => listeners.map((_, index) => kafkaAddressOf(node, index)))
  return [
    files.length > 0 &&
      `A node reads the plan's directory and ${files.map(path => `\`${path}\``).join(', ')}. On another host, copy them to the same paths.`,
    variables.length > 0 && `Set ${variables.join(', ')} in its environment.`,
    isJoined && `Brokers and clients must reach ${addresses.join(', ')}.`,
    listeners.some(({ protocol }) => protocol.endsWith('SSL')) &&
      "The key store must have a certificate for the node's host.",
    !destination &&
      (isSecuredStandalone(plan)
        ? `Clients reach it at ${destinationOf(plan)} with SASL_SSL${restTls?.ca ? `, and must trust \`${restTls.ca}\`` : ''}. Create their SCRAM users with \`kafka-configs\`. The administrator's client file is \`${join(request.directory, ADMIN_FILE)}\`.`
        : `Only clients on its own host reach it, at ${destinationOf(plan)} and without authentication. For other clients, plan again with \`--node HOST\`.`),
    restTls &&
      (restTls.isGenerated
        ? `The plan has generated the nodes' certificate, so each host needs the plan's directory at \`${place.directory}\`.`
        : `On each host, \`${restTls.keyStore}\` must have the key and the certificate of that host.`),
    `Back up \`${join(request.directory, 'secret.key')}\`.`,
  ]
    .filter(Boolean)
    .join(' ')
}

/** The nodes call each other's REST API, so they must trust its CA. */
function serverCommand({ plan, file }: Writing, index: number): string {
  const ca = plan.request.restTls?.ca
  const trust = ca === undefined ? '' : `NODE_EXTRA_CA_CERTS=${shellWord(ca)} `
  return `${trust}lockstep server --config ${file(nodeFileOf(plan, index))}`
}

export const serverBlocks = (writing: Writing): string[] =>
  writing.plan.nodes.map((_, index) => block(serverCommand(writing, index)))

/** Without `checks`, the text only mentions the check. */
export function startStep(writing: Writing, { checks = true } = {}): Step {
  const { plan } = writing
  const { nodes, check } = plan
  const parts = [
    `${hostsText(plan)}${checks ? ' The check names every problem, with its remedy.' : ''}`,
    checks && block(`${serverCommand(writing, 0)} --check`),
    `Start ${nodes.length === 1 ? 'the node in its own terminal' : `the nodes on ${listed([...new Set(nodes.map(({ host }) => host))])}, each in its own terminal`}, and wait for \`the node is ready\`. For a service, see docs/production.md${check.chartProblems.length === 0 ? ', or use `values.yaml` with Helm' : ''}.`,
    ...serverBlocks(writing),
  ]
  return { title: nodes.length === 1 ? 'Start the node' : 'Start the nodes', parts }
}

export function followText({ plan, lockstep }: Writing): string {
  const [node] = plan.nodes
  const synced = plan.syncsAcls ? 'configs, group offsets and ACLs' : 'configs and group offsets'
  return (
    `The link copies the topics, and syncs their ${synced}. Follow it at ${node && restUrlOf(plan, node)}/, as the user in \`users\`.` +
    (plan.choice.mode === 'client'
      ? ` Read a mirror only once \`${lockstep('mirror list')}\` shows no warning about it.`
      : '')
  )
}

export function accessStep({ plan }: Writing<Plan>): Step[] {
  const commands = remedyCommands(plan.findings)
  if (commands.length === 0) return []
  const parts = [
    `Set ${adminFileOf('destination')}. For each application, set PRINCIPAL to its \`User:NAME\`, and keep only the names that it uses.`,
    block(...commands),
  ]
  return [{ title: 'Grant the applications access', parts }]
}

function cutoverStep({ plan, lockstep }: Writing): Step {
  const { blocksWrites, sourceAllowsEveryone, source, request } = plan
  const cutover = `cutover --link ${request.link}`
  // If the wildcard is gone by then, the cutover asks for the value.
  const needsValue = blocksWrites && sourceAllowsEveryone === undefined && !hasTopicWildcard(source)
  const value = needsValue ? 'ALLOW_EVERYONE' : sourceAllowsEveryone
  const options = blocksWrites
    ? ` --block-writes${value === undefined ? '' : ` --source-allows-everyone ${value}`}`
    : ''
  const parts = [
    [
      blocksWrites
        ? 'The cutover blocks writes at the source with an ACL. First stop the producers that use `acks=0` or that ACLs do not bind, such as super users.'
        : 'No ACL can block the producers at this source, so stop them first.',
      source.selected.some(topic => topic.isTransactional !== false) && 'Stop Flink jobs with a savepoint.',
      needsValue &&
        "Replace ALLOW_EVERYONE with the source's `allow.everyone.if.no.acl.found`, which its brokers hide.",
      'The command prints a readiness report, and on a terminal asks before it changes anything. If the link is not ready, it exits with 3, and you can repeat it.',
    ]
      .filter(Boolean)
      .join(' '),
    block(lockstep(cutover + options)),
    restartText(destinationOf(plan)),
    `If it times out, or you press Ctrl-C, it rolls back. To return later, stop the clients${blocksWrites ? `, run \`${lockstep(`${cutover} --unblock`)}\`` : ''} and start them against the source. Records written since the cutover stay at the destination.`,
  ]
  return { title: 'Cut over', parts }
}

function finishStep(writing: Writing): Step {
  const { plan, lockstep, uninstall } = writing
  const { request, destination, nodes, blocksWrites } = plan
  const parts = [
    'Delete the link once you will not return, and the mirror list shows no stranded records.',
    blocksWrites &&
      `The write block stays at the source, where it keeps late producers out: each topic has a DENY Write for \`User:*\`. To write to those topics again, run \`${lockstep(`cutover --link ${request.link} --unblock`)}\` before you delete the link. Later, only \`kafka-acls\` removes the block (docs/reference/cutover.md).`,
    block(lockstep(`link delete ${request.link}`)),
    destination
      ? `Stop ${nodes.length === 1 ? 'the node' : 'all nodes'}, and remove Lockstep's topics from the destination with an administrator's client file.`
      : 'Keep the node running, because it has the topics.',
    ...uninstallNotes([uninstall]),
    uninstallBlock(writing, 'destination'),
    blocksWrites && !uninstall && "Revoke the link's permissions, especially ALTER on the source cluster.",
  ]
  return { title: 'Finish', parts }
}

export const uninstallNotes = (scripts: readonly (UninstallScript | undefined)[]): Step['parts'] => [
  scripts.some(Boolean) && "`uninstall.sh` revokes the plan's grants. Delete the lines of those that you still need.",
  scripts.some(script => script?.text.includes('_PRINCIPAL')) &&
    'The script needs the same `SOURCE_PRINCIPAL` or `DESTINATION_PRINCIPAL` variable as the grants did.',
]

/** `nodesAt` is the side of the first direction at which the nodes of this writing run. */
export const uninstallBlock = ({ plan, file, uninstall }: Writing, nodesAt: Side): string | undefined =>
  uninstall
    ? block(`sh ${file('uninstall.sh')} ${uninstall.sides.map(adminFileOf).join(' ')}`)
    : plan.destination && block(uninstallCommand(plan, plan.destination, adminFileOf(nodesAt)))
