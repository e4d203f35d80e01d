/** The procedures of a plan's runbook. The operator knows nothing but what the commands print. */
import { ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import type { AlterRow } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../eventually.ts'
import type { Company } from './company.ts'
import { type Acknowledged, acknowledgedNow, committedAtPrimary, judgeOffsets, judgePrimary } from './oracle.ts'
import { LINK } from './region.ts'

interface Finding {
  readonly status: string
  readonly code: string | null
  readonly message: string
  readonly topics: readonly string[]
  readonly commands?: readonly string[]
}

interface Drill {
  readonly result: string
  readonly findings: readonly Finding[]
  /** What had been acknowledged before the drill. */
  readonly promised: Acknowledged
  readonly reportedLoss: number
}

/** The time in which a pair must recover from a restart or a switch, once the remedies are applied. */
const SETTLE_MS = 120_000
const ALL = `--link ${LINK} --pattern '.*' --force --wait`

type Remedy = (company: Company, finding: Finding, name: string) => unknown

const REMEDIES: readonly (readonly [RegExp, Remedy])[] = [
  [/User:(\S+): .*Create them at the destination/, ({ standby }, _, user) => standby.setUser(user)],
  [/User:(\S+): .*delete it at the destination too/, ({ standby }, _, user) => standby.deleteUser(user)],
  [/Start or replace it|Start a node|Restart the node|Node \d+ is FENCED/i, ({ standby }) => standby.startNodes()],
  [/Renew the credentials in the node's files/, company => updateFile(company, 'standby')],
  [/link's address and credentials|authentication/i, company => updateFile(company, 'primary')],
  // A failover can come before the mirror has followed a purge, which the returned cluster then has alone.
  [
    /starts at offset \d+, but the source has.*--accept-missing-records/,
    async ({ standby }, { topics }) => {
      for (const topic of topics.filter(each => standby.purgedTopics.has(each)))
        await standby.attempt(`mirror resume ${topic} --link ${LINK} --accept-missing-records`)
    },
  ],
  [
    /delete the mirror/i,
    async ({ standby, applications }, { topics }) => {
      for (const topic of topics.filter(each => !applications.some(application => application.topics.includes(each))))
        await standby.attempt(`topic delete ${topic} --force --accept LAST_COPY`)
    },
  ],
]

function updateFile(company: Company, side: 'primary' | 'standby'): void {
  company.forgottenFiles.get(company[side])?.()
  company.forgottenFiles.delete(company[side])
}

const textOf = ({ result, findings }: Drill): string =>
  [result, ...findings.map(({ status, code, topics, message }) => `${status} ${code} ${topics} ${message}`)].join(
    '\n    ',
  )

async function drill(company: Company): Promise<Drill> {
  const promised = await acknowledgedNow(company)
  const { stdout, stderr } = await company.standby.attempt(`drill --link ${LINK} -o json`)
  ok(stdout, stderr)
  const { result, checks, cost } = JSON.parse(stdout)
  const findings = checks.flatMap((check: Drill) => check.findings).filter(({ status }: Finding) => status !== 'INFO')
  const found = { result, findings, promised, reportedLoss: cost?.known_lost_records ?? 0 }
  company.options.log(`drill at the ${company.standby.name}: ${textOf(found)}`)
  return found
}

/** Applies the printed remedies until a drill passes. A warning that no remedy removes is a violation, but no blocker. */
export async function drillUntilPassed(company: Company): Promise<Drill> {
  const untilMs = performance.now() + SETTLE_MS
  for (let warnings = 0; ; await delay(2000)) {
    const found = await drill(company)
    const { forgottenFiles, standby } = company
    const isLasting = found.result === 'WARNING' && ++warnings === 8
    if (isLasting) company.violate(`a warning has no remedy: ${textOf(found)}`)
    if (found.result === 'PASSED' || isLasting) {
      if (forgottenFiles.size > 0) company.violate('the drill has passed with an outdated password')
      if ([...standby.nodes.values()].some(node => !node.alive()))
        company.violate('the drill has passed with a lost node')
      if (found.result === 'PASSED' && !company.runsRelease) await assertProtected(company)
      return found
    }
    ok(performance.now() < untilMs, `no remedy makes the drill pass: ${textOf(found)}`)
    for (const finding of found.findings) {
      for (const command of finding.commands ?? []) await company.kafkaAcls(command, standby)
      for (const [pattern, remedy] of REMEDIES) {
        const [matched, name = ''] = pattern.exec(finding.message) ?? []
        if (matched) await remedy(company, finding, name)
      }
    }
  }
}

async function assertProtected(company: Company): Promise<void> {
  const status = () => company.contextFor(company.standby).run('status')
  await eventually(status, { timeoutMs: 30_000, intervalMs: 2000 }).catch(error =>
    company.violate(`the drill has passed, but the status needs action: ${error.message}`),
  )
}

/** With `drillsTwice`, the pair on which nothing is wrong must pass a second drill too. */
export async function disaster(company: Company, drillsTwice: boolean): Promise<void> {
  const committed = await committedAtPrimary(company)
  const passed = await drillUntilPassed(company)
  const again = drillsTwice && passed.result === 'PASSED' ? await drill(company) : passed
  if (again.result !== passed.result) company.violate(`a sound pair has not passed: ${textOf(again)}`)
  const { primary: lost, standby, applications, options } = company
  await lost.kill()
  await Promise.all(applications.map(application => application.collect('kill')))
  const rows: Pick<AlterRow, 'consistency'>[] = company.runsRelease
    ? JSON.parse(await standby.run(`mirror failover ${ALL} -o json`))
    : JSON.parse(await company.contextFor(standby).run('failover --force --allow-fallback -o json')).topics
  const consistency = rows.find(row => row.consistency)?.consistency
  options.log(`failed over to the ${standby.name}${consistency ? `: ${JSON.stringify(consistency)}` : ''}`)
  if (consistency) company.setResults.push(consistency.is_consistent)
  else if (options.mode === 'joined' && standby.name === 'west') company.violate('the failover has ignored the set')
  company.swap()
  await judgeOffsets(company, committed, { isExact: false })
  await judgePrimary(company, passed.promised, {
    reportedLoss: passed.reportedLoss,
    isExact: consistency?.is_consistent === true,
  })
}

export async function failBack(company: Company): Promise<void> {
  const { standby, options } = company
  options.log(`the ${standby.name} returns`)
  if (!company.runsRelease && (await company.contextFor(company.primary).attempt('status')).status !== 3)
    company.violate('the status needs no action after a failover')
  await Promise.all(standby.kafka.nodes.map(node => node.start()))
  await standby.startNodes()
  const choice = company.hasPairContext ? '' : ` --standby ${standby.kafka.clusterId}`
  const [side, line] = company.runsRelease
    ? [standby, `mirror truncate-and-restore ${ALL} --recopy --export-dir stranded`]
    : [company.contextFor(standby), `failback --force${choice}`]
  const { status, stdout, stderr } = await side.attempt(line)
  options.log(stdout)
  if (status === 0) return
  // A broker that is killed before its next checkpoint forgets a purge, and the deletion of the fillers that replace it.
  const refused = [...stderr.matchAll(/old records of (.+?) that/g)].flatMap(([, topics = '']) => topics.split(', '))
  const isPurged = (topic: string) => company.regions.some(({ purgedTopics }) => purgedTopics.has(topic))
  ok(refused.length > 0 && refused.every(isPurged), `${side.name}: ${line}\n${stderr}`)
  options.log(await side.run(`${line} --export-history`))
}

export async function switchOver(company: Company): Promise<void> {
  await drillUntilPassed(company)
  await Promise.all(company.applications.map(application => application.collect('stop')))
  const promised = await acknowledgedNow(company)
  const committed = await committedAtPrimary(company)
  const { standby } = company
  if (company.runsRelease) await standby.run(`mirror reverse-and-start ${ALL} --together`)
  else await company.contextFor(standby).run(`switchover --force --to ${standby.kafka.clusterId}`)
  company.swap()
  await judgeOffsets(company, committed, { isExact: true })
  await judgePrimary(company, promised, { reportedLoss: 0, isExact: true })
}
