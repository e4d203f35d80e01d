/** The runbook of a plan for disaster recovery: the setup of both clusters, and the cycle of a standby. */
import { proposeSets } from '../consistency-sets.ts'
import { FAILBACK_DIRECTORY, withBothGrants } from '../failback.ts'
import type { Plan } from '../plan.ts'
import { hasHadNodes } from '../scan/cluster-scan.ts'
import { BOTH_HALVES_FILE } from './earlier-files.ts'
import type { UninstallScript } from './grant-script.ts'
import {
  accessStep,
  block,
  brokerFileStep,
  destinationOf,
  documentOf,
  followText,
  grantStep,
  headOf,
  hostsText,
  restartText,
  type Step,
  serverBlocks,
  startStep,
  uninstallBlock,
  uninstallNotes,
  type Writing,
  writingOf,
} from './runbook.ts'
import { isSecuredStandalone } from './standalone-security.ts'

/** `here` addresses the files and nodes of the destination, and `back` those of the source, if it has any. */
interface Sides {
  readonly here: Writing<Plan>
  readonly back: Writing | undefined
}

const titleOf = (plan: Plan): string =>
  `# Disaster recovery from ${plan.source.access.bootstrapServers} to ${destinationOf(plan)}`

export function standbyRunbook(
  plan: Plan,
  uninstall: UninstallScript | undefined,
  uninstallAtSource: UninstallScript | undefined,
): string {
  const here = writingOf(plan, uninstall)
  const back = plan.failback && writingOf(plan.failback.swapped, uninstallAtSource)
  const sides = { here, back }
  const warning =
    '**This standby has no failback and no switchover.** Its link is one-way, and cannot become bidirectional later. If you need the way back, remove the cause that "Before you start" names, and plan again before you create the link.'
  return documentOf(
    [titleOf(plan), ...(back ? [] : [warning]), ...headOf(plan)],
    [
      ...grantStep({ ...here, plan: withBothGrants(plan) }, { hasBothDirections: back !== undefined }),
      ...brokerFileStep(here),
      startStep(here, { checks: false }),
      ...(back ? [sourceNodesStep(plan, back)] : []),
      linkStep(here),
      ...accessStep(here),
      drillStep(here),
      ...(back ? [rehearsalStep(here)] : []),
      failoverStep(here),
      returnStep(sides),
      removalStep(sides),
    ],
  )
}

function sourceNodesStep(plan: Plan, back: Writing): Step {
  const { request, destination, source, choice } = plan
  const notes = [
    hostsText(back.plan),
    request.sourceNodes.length === 0 &&
      "The plan assumes that the node runs where you run the commands. Name a host at the source's site with `--source-node`, or a later loss of this site also takes the node that must fail over.",
    "No application may use the link's principal, because these nodes use it, and their write fence does not stop it.",
    (hasHadNodes(source, 'joined') || hasHadNodes(source, 'client')) &&
      `The source has had Lockstep nodes. If they are not of this plan, start no new ones, and put their address and user into \`${back.file('context.json')}\`.`,
    choice.mode === 'joined' &&
      destination?.access.file !== undefined &&
      `The way back reads the destination with \`${destination.access.file}\`. If that is an administrator's file, plan again with a user that has only DESCRIBE_CONFIGS on the cluster, so that the plan finds its missing permissions.`,
  ]
  return {
    title: 'Start Lockstep at the source, for the way back',
    parts: [notes.filter(Boolean).join(' '), ...serverBlocks(back)],
  }
}

function linkStep(here: Writing<Plan>): Step {
  const { plan, lockstep, file } = here
  const { failback } = plan
  const links = file('links.yaml')
  const parts = [
    proposeSets(plan).sets.length > 0 &&
      `With \`mirror.consistency.sets\` in \`${links}\`, Kafka Streams fails over exactly once. **First check that each set has every output topic of its applications,** because the set loses its cut when they write another topic of the link (docs/reference/exactly-once.md).`,
    failback &&
      'The script applies both halves of a bidirectional link, and warns once that a half is missing. If Helm has applied this half from `values.yaml`, apply only `failback/links.yaml`, with `failback/context.json`.',
    block(failback ? `sh ${file(BOTH_HALVES_FILE)}` : lockstep(`apply -f ${links}`)),
    followText(here),
    failback?.swapped.syncsAcls === false &&
      plan.syncsAcls &&
      'The way back syncs no ACLs. If you change one at the destination, change it at the source too. If the source denies access without an ACL, plan again with `--source-allows-everyone false`.',
  ]
  return { title: 'Create the link', parts }
}

/** A standalone node on loopback authenticates no client, so the source's users need no credentials there. */
const acceptedOf = (plan: Plan): string =>
  !plan.destination && !isSecuredStandalone(plan) && plan.findings.some(({ code }) => code === 'CREDENTIALS_NOT_COPIED')
    ? ' --accept CREDENTIALS_NOT_COPIED'
    : ''

const drillStep = ({ plan, lockstep, file }: Writing<Plan>): Step => ({
  title: 'Run a drill',
  parts: [
    'The drill reports whether a failover would work. It exits with 3 until the first copy has a recovery point.',
    acceptedOf(plan) &&
      "The node authenticates no client, so it needs none of the source's users. If you secure its listener, create those users, and remove `--accept` from the commands.",
    block(lockstep(`drill --report-dir ${file('drills')}${acceptedOf(plan)}`)),
    `Schedule it, and install the alerts (docs/production.md). \`${lockstep('status')}\` shows the primary, and what needs action.`,
  ],
})

const rehearsalStep = ({ plan, lockstep }: Writing<Plan>): Step => ({
  title: 'Rehearse with your clients',
  parts: [
    'A switchover swaps the primary and the standby without losing a record. Stop the transactional applications first.',
    block(lockstep(`switchover${acceptedOf(plan)}`)),
    `${restartText(destinationOf(plan))} Then switch back, and restart the clients against the source.`,
    block(lockstep('switchover')),
  ],
})

export function failoverStep({ plan, lockstep }: Writing<Plan>): Step {
  const parts = [
    block(lockstep('failover')),
    'The command shows what it would lose, and asks. **A failover cannot be undone.** If clients can still write to the source, stop them first. If the source will return in time, wait, because mirroring resumes by itself.',
    proposeSets(plan).sets.length > 0 &&
      'If a consistency set would not end at its cut, the command asks a second question, and a script needs `--accept CUT_NOT_USED`. The set then falls back for good, so reconcile the transactions that the result lists before you start its application (docs/reference/exactly-once.md).',
    [
      restartText(destinationOf(plan)),
      plan.applications.streams.length > 0 && 'Start Kafka Streams with an empty `state.dir`.',
      plan.choice.mode === 'joined' && 'If no node can run, see docs/reference/kill-switch.md.',
    ]
      .filter(Boolean)
      .join(' '),
  ]
  return { title: 'Fail over, when the source is lost', parts }
}

function returnStep({ here: { plan, lockstep }, back }: Sides): Step {
  const parts = back
    ? [
        "Start the source's nodes. The failback exports the records that the destination lacks, **deletes each topic that has such records at the source**, and copies it again. It asks first.",
        block(lockstep(`failback --export-dir ${back.file('stranded')}`)),
        'The source is now the standby. To recover the exported records, see docs/fail-back.md. To return, stop the transactional applications, and switch over.',
        block(lockstep('switchover')),
        `Then restart the clients against ${plan.source.access.bootstrapServers}, as in the rehearsal.`,
      ]
    : [
        'Keep clients away from the source. Recover the stranded records (docs/migration.md), and delete the topics at the source. Remove Lockstep as below, and then plan a migration in the other direction.',
      ]
  return { title: 'Return, when the source is back', parts }
}

function removalStep({ here, back }: Sides): Step {
  const { plan, uninstall } = here
  const deletion = `link delete ${plan.request.link}`
  const parts = [
    back
      ? 'Do this only to give up the standby, while the source is the primary. If the source is lost for good, skip the commands that name `failback/`.'
      : 'Do this only after a failover. To give up the standby without a disaster, fail over first.',
    ...(back ? [block(here.lockstep('failover')), block(back.lockstep(deletion))] : []),
    block(here.lockstep(deletion)),
    plan.destination
      ? "Stop all nodes, and remove Lockstep's topics with an administrator's client file."
      : `Keep the standalone node running, because it has the topics.${back ? " Stop the source's nodes." : ''}`,
    ...uninstallNotes([uninstall, back?.uninstall]),
    uninstall?.sides.includes('source') && 'If the source is lost, repeat the script when it returns.',
    back && uninstallBlock(back, 'source'),
    uninstallBlock(here, 'destination'),
  ]
  return { title: 'Remove Lockstep', parts, isUnnumbered: true }
}

export function bothHalvesScript(): string {
  const applyAt = (directory: string): string =>
    `lockstep apply -f "${directory}/links.yaml" --context "${directory}/context.json" "$@"`
  return [
    '#!/bin/sh',
    '# Applies both halves of the link. You can repeat it, and pass it options of lockstep apply, such as --dry-run.',
    'set -e',
    'here=$(dirname "$0")',
    applyAt('$here'),
    applyAt(`$here/${FAILBACK_DIRECTORY}`),
    '',
  ].join('\n')
}
