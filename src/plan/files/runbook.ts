/** The runbook of a plan: only the steps that apply, with the names of its clusters. */
import { join } from 'node:path'
import { listed } from '../../core/listed.ts'
import { shellWord } from '../../core/shell-words.ts'
import { dependenciesOf } from '../client-references.ts'
import type { Plan } from '../plan.ts'
import { hasTopicWildcard } from '../scan/cluster-scan.ts'
import { adminFileOf, plansAgain, SIDES, sidesToGrant, type UninstallScript, uninstallCommand } from './grant-script.ts'
import {
  BROKER_FILE,
  kafkaAddressOf,
  listenersOf,
  nodeProperties,
  type PlanPlace,
  restUrlOf,
  sharedWithBrokers,
} from './node-properties.ts'

interface Step {
  readonly title: string
  readonly parts: readonly (string | false | undefined)[]
}

interface PlanFiles {
  readonly place: PlanPlace
  /** The directory as the operator has typed it. */
  readonly shownDirectory: string
  readonly uninstall: UninstallScript | undefined
}

interface Writing extends PlanFiles {
  readonly plan: Plan
  /** A file of the plan, as a shell word. */
  readonly file: (name: string) => string
  /** A command that is sent to the nodes. */
  readonly lockstep: (words: string) => string
}

export const nodeFileOf = ({ nodes }: Plan, index: number): string =>
  nodes.length === 1 ? 'node.properties' : `node-${index + 1}.properties`

const block = (...lines: string[]): string => ['```sh', ...lines, '```'].join('\n')

/** Names from a cluster stay text in Markdown. */
const plain = (text: string): string => text.replace(/[\p{Cc}]/gu, ' ').replace(/[<>`*[\]]/g, '\\$&')

export function runbook(plan: Plan, files: PlanFiles): string {
  const { request, source, choice, findings } = plan
  const file = (name: string): string =>
    shellWord(join(files.shownDirectory, name).replace(/^(?![./])(?=-|[^/]*$)/, './'))
  const writing = {
    ...files,
    plan,
    file,
    lockstep: (words: string) => `lockstep ${words} --context ${file('context.json')}`,
  }
  const isMigration = request.purpose === 'migration'
  const steps = [
    ...grantStep(writing),
    ...brokerFileStep(writing),
    startStep(writing),
    linkStep(writing),
    ...accessStep(writing),
    ...(isMigration ? [cutoverStep(writing), finishStep(writing)] : recoverySteps(writing)),
  ]
  const care = findings.map(
    ({ status, message, hint }) =>
      `* ${status === 'FAILED' ? '**Blocker:** ' : ''}${plain([message, hint ?? []].flat().join(' '))}`,
  )
  return `${[
    `# ${isMigration ? 'Migration' : 'Disaster recovery'} from ${source.access.bootstrapServers} to ${destinationOf(plan)}`,
    `The link \`${request.link}\` mirrors ${plan.hidesTopics || source.selected.length < 2 ? 'the selection' : `${source.selected.length} topics`} in ${choice.mode} mode. Run the commands in the directory in which you ran \`lockstep plan\`.`,
    ...(care.length > 0 ? ['## Before you start', care.join('\n')] : []),
    ...steps.flatMap(({ title, parts }, index) => [`## ${index + 1}. ${title}`, ...parts.filter(Boolean)]),
  ].join('\n\n')}\n`
}

const destinationOf = ({ destination, nodes: [node] }: Plan): string =>
  destination?.access.bootstrapServers ?? (node ? kafkaAddressOf(node) : '')

function grantStep({ plan, file }: Writing): Step[] {
  const sides = sidesToGrant(plan)
  const iam = SIDES.filter(side => plan.grants[side].length > 0 && plan[side]?.usesIam)
  if (sides.length + iam.length === 0) return []
  const parts = [
    sides.length > 0 &&
      `Read the script, which needs Kafka's \`kafka-acls\`. Pass it an administrator's client file for the ${sides.join(' and for the ')}.`,
    sides.length > 0 && block(`sh ${file('grants.sh')} ${sides.map(adminFileOf).join(' ')}`),
    plansAgain(plan) &&
      'The script then plans again with what the source has hidden so far, and replaces these files. **Continue with the new runbook.**',
    ...iam.map(
      side =>
        `Add the actions in ${side === 'source' ? 'docs/sources.md' : 'docs/client-mode.md'} to the IAM policy for the ${side}.`,
    ),
    ...(iam.includes('source')
      ? ['Then plan again, and continue with the new runbook.', block(plan.request.again)]
      : []),
  ]
  return [{ title: 'Grant the missing permissions', parts }]
}

function brokerFileStep({ plan: { destination, choice }, place, file }: Writing): Step[] {
  if (!destination || choice.mode !== 'joined') return []
  const hidden = [...sharedWithBrokers(destination, place)].flatMap(([name, value]) =>
    value.includes('${file:') ? `\`${name}\`` : [],
  )
  if (hidden.length === 0) return []
  const parts = [
    `A node authenticates as the brokers do. They hide ${listed(hidden)}, so copy a broker's \`server.properties\`. The copy must have these values themselves, not references.`,
    block(`install -m 600 BROKER_PROPERTIES ${file(BROKER_FILE)}`),
  ]
  return [{ title: "Copy the brokers' secrets", parts }]
}

function startStep({ plan, place, file }: Writing): Step {
  const { nodes, destination, choice } = plan
  const [first] = nodes
  const all = new Map([...(first ? nodeProperties(plan, first, place) : []), ...plan.source.access.security])
  const needs = [all, plan.source.access.security].map(dependenciesOf)
  const files = [...new Set(needs.flatMap(need => need.files))].filter(path => !path.startsWith(place.directory))
  const variables = [...new Set(needs.flatMap(need => need.variables))]
  const isJoined = destination !== undefined && choice.mode === 'joined'
  const listeners = isJoined ? listenersOf(destination).listeners : []
  const addresses = nodes.flatMap(node => listeners.map((_, index) => kafkaAddressOf(node, index)))
  const parts = [
    [
      files.length > 0 &&
        `A node reads the plan's directory and ${files.map(path => `\`${path}\``).join(', ')}. On another host, copy them to the same paths.`,
      variables.length > 0 && `Set ${variables.join(', ')} in its environment.`,
      isJoined && `Brokers and clients must reach ${addresses.join(', ')}.`,
      listeners.some(({ protocol }) => protocol.endsWith('SSL')) &&
        "The key store must have a certificate for the node's host.",
      !destination && `Clients reach it at ${destinationOf(plan)}, without authentication (docs/security.md).`,
      nodes.length > 1 && 'The REST API uses HTTP, so keep it on a private network, or enable TLS (docs/security.md).',
      'Back up `secret.key`. The check names every problem, with its remedy.',
    ]
      .filter(Boolean)
      .join(' '),
    block(`lockstep server --config ${file(nodeFileOf(plan, 0))} --check`),
    `Start ${nodes.length === 1 ? 'the node in a terminal of its own' : `the nodes on ${listed([...new Set(nodes.map(({ host }) => host))])}`}, and wait for \`the node is ready\`. For a service, see docs/installation.md, or use \`values.yaml\` with Helm.`,
    ...nodes.map((_, index) => block(`lockstep server --config ${file(nodeFileOf(plan, index))}`)),
  ]
  return { title: nodes.length === 1 ? 'Start the node' : 'Start the nodes', parts }
}

function linkStep({ plan, lockstep, file }: Writing): Step {
  const [node] = plan.nodes
  const synced = plan.syncsAcls ? 'configs, group offsets and ACLs' : 'configs and group offsets'
  const parts = [
    block(lockstep(`apply -f ${file('links.yaml')}`)),
    `The link copies the topics, and syncs their ${synced}. Follow it at ${node && restUrlOf(plan, node)}/, as the user in \`users\`.` +
      (plan.choice.mode === 'client'
        ? ` Read a mirror only once \`${lockstep('mirror list')}\` shows no warning about it.`
        : ''),
  ]
  return { title: 'Create the link', parts }
}

function accessStep({ plan }: Writing): Step[] {
  const commands = plan.findings.flatMap(({ status, commands = [] }) => (status === 'INFO' ? [] : commands))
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
    `When it exits with 0, **stop all clients**, then change their address to ${destinationOf(plan)}, and then start them. A client that follows a DNS change while it runs can skip or lose records.`,
    `If it times out, or you press Ctrl-C, it rolls back. To return later, stop the clients${blocksWrites ? `, run \`${lockstep(`${cutover} --unblock`)}\`` : ''} and start them against the source. Records written since the cutover stay at the destination.`,
  ]
  return { title: 'Cut over', parts }
}

function finishStep({ plan, lockstep, file, uninstall }: Writing): Step {
  const { request, destination, choice, nodes } = plan
  const parts = [
    'Delete the link once you will not return, and the mirror list shows no stranded records.',
    block(lockstep(`link delete ${request.link}`)),
    destination &&
      choice.mode === 'joined' &&
      nodes.length > 1 &&
      'Drain and unregister all nodes but one (docs/joining.md).',
    destination && "Stop Lockstep, and remove its topics from the destination with an administrator's client file.",
    uninstall && 'The script revokes the grants of `grants.sh` as well. Delete the lines of those that you still need.',
    uninstall
      ? block(`sh ${file('uninstall.sh')} ${uninstall.sides.map(adminFileOf).join(' ')}`)
      : destination && block(uninstallCommand(destination, adminFileOf('destination'))),
    plan.blocksWrites && !uninstall && "Revoke the link's permissions, especially ALTER on the source cluster.",
  ]
  return { title: 'Finish', parts }
}

function recoverySteps({ plan, lockstep }: Writing): Step[] {
  const { link } = plan.request
  const failover = `mirror failover --link ${link} --pattern '.*'`
  const rehearse = [
    'The dry run shows what a failover would lose and repeat. Install the alerts (docs/monitoring.md): one fires if the recovery point is 5 minutes old. Prepare a way to restart all clients.',
    block(lockstep(`${failover} --dry-run`)),
  ]
  const act = [
    'A failover cannot be undone. If clients can still write to the source, stop them first. If the source will return in time, wait: mirroring resumes by itself.',
    block(lockstep(`${failover} --wait`)),
    `When it exits with 0, **stop all clients**, then change their address to ${destinationOf(plan)}, and then start them. A client that follows a DNS change while it runs can skip or lose records. Groups resume at the recovery point, and repeat later records.` +
      (plan.applications.streams.length > 0 ? ' Start Kafka Streams with an empty `state.dir`.' : ''),
    'Keep clients away from the old source. For a failback, see docs/disaster-recovery.md.' +
      (plan.choice.mode === 'joined' ? ' If no node can run, see docs/kill-switch.md.' : ''),
  ]
  return [
    { title: 'Check readiness', parts: rehearse },
    { title: 'Fail over, when the source is lost', parts: act },
  ]
}
