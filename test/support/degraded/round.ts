/**
 * One column of the matrix: every operation under the same conditions. A cell passes if the operation completes, if the
 * mode refuses it, or if it may be blocked and its dry run and its reason name the blocker. Afterwards the site is
 * healed, and every operation must complete.
 */
import { ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import type { Random } from '../../../src/core/async/random.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../eventually.ts'
import { Opened } from '../opened.ts'
import { integerBelow } from '../scenarios/chance.ts'
import type { Condition } from './conditions.ts'
import type { Column, Matrix } from './matrices.ts'
import {
  assertOnBrokers,
  assertSameRecords,
  type Cell,
  createMirror,
  DEADLINE_SECONDS,
  OPERATION_NAMES,
  type Operation,
  type OperationName,
  write,
} from './operations.ts'
import { LINK, NODE_IDS, type Roles, type Site } from './site.ts'
import { assertTruthfulStatus } from './truthful-status.ts'

/** Longer than a broker session, the lag time and a request timeout, so that a dry run can know the condition. */
const DETECTION_MS = 20_000
const REPEAT_MS = 5000
/** A command that has not exited by then hangs. */
const HANG_MS = (DEADLINE_SECONDS + 45) * 1000

export interface CellResult {
  /** An operation, or `status` for a mirror that nothing is done to. */
  readonly name: OperationName | 'status'
  readonly outcome: 'completed' | 'refused' | 'blocked' | 'failed'
  /** What was printed and seen. */
  readonly transcript: string
}

interface Run {
  readonly name: CellResult['name']
  readonly cell: Cell
  readonly link: string
  readonly transcript: string[]
  outcome: CellResult['outcome']
}

/** Runs the columns in turn. `onFailure` can read the nodes' output before the site is closed. */
export async function* runColumns(
  matrix: Matrix,
  columns: readonly Column[],
  { seed, onFailure }: { readonly seed: number; readonly onFailure: (site: Site, column: Column) => void },
): AsyncGenerator<readonly [Column, CellResult[]]> {
  let site: Site | undefined
  try {
    for (const [number, column] of columns.entries()) {
      site ??= await matrix.startSite()
      let hasPassed = false
      const opened = new Opened()
      try {
        const round = new Round(site, column, { roles: await site.roles(), number, opened })
        const results = await round.run(matrix, seededRandom(seed))
        hasPassed = results.every(({ outcome }) => outcome !== 'failed')
        yield [column, results]
      } finally {
        if (!hasPassed) onFailure(site, column)
        await opened.close()
      }
      if (matrix.reusesSite) continue
      await site.close()
      site = undefined
    }
  } finally {
    await site?.close()
  }
}

class Round {
  readonly #site: Site
  readonly #conditions: Column
  readonly #roles: Roles
  /** Keeps its topics apart from those of earlier rounds. */
  readonly #number: number
  readonly #opened: Opened
  readonly #startedMs = performance.now()

  constructor(
    site: Site,
    conditions: Column,
    { roles, number, opened }: { roles: Roles; number: number; opened: Opened },
  ) {
    this.#site = site
    this.#conditions = conditions
    this.#roles = roles
    this.#number = number
    this.#opened = opened
  }

  async run(matrix: Matrix, random: Random): Promise<CellResult[]> {
    const status = this.#runOf('status')
    const operations = (matrix.rows ?? OPERATION_NAMES).map(name => {
      const operation = matrix.operations[name]
      return [this.#runOf(name, operation.link), operation] as const
    })
    await Promise.all([createMirror(status.cell), ...operations.map(([run, { prepare }]) => prepare(run.cell))])

    if (await this.#apply(({ interrupts }) => !interrupts))
      await delay(Math.max(...this.#conditions.map(({ detectionMs = DETECTION_MS }) => detectionMs)))
    const stage = async (number: number, interrupt = async () => {}) => {
      const rows = operations.filter(([, operation]) => (operation.stage ?? 0) === number)
      if (number > 0 && rows.length === 0) return
      const dryRuns = await Promise.all(rows.map(([run, operation]) => this.#begin(run, operation)))
      const judged = rows.map(([run, operation], at) => this.#step(run, () => this.#judge(run, operation, dryRuns[at])))
      await Promise.all([...judged, interrupt().then(() => this.#step(status, () => this.#checkStatus(status)))])
    }
    await stage(0, async () => {
      await delay(500 + integerBelow(2500, random))
      await this.#apply(({ interrupts }) => interrupts === true)
    })
    await stage(1)
    await stage(2)

    await this.#site.heal()
    await Promise.all([
      ...operations.map(([run, operation]) => this.#step(run, () => this.#complete(run, operation))),
      this.#step(status, () => eventually(() => assertSameRecords(status.cell), { intervalMs: 1000 })),
    ])
    return [...operations.map(([run]) => run), status].map(run => ({ ...run, transcript: run.transcript.join('\n') }))
  }

  #runOf(name: CellResult['name'], link = LINK): Run {
    const disabled = this.#conditions.find(({ disables }) => disables)?.disables
    const node = this.#site.nodes[this.#roles[disabled === 'coordinator' ? 'other' : 'coordinator']]
    const drained = this.#roles[disabled ?? 'other']
    const cell = { site: this.#site, topic: `${name}-${this.#number}`, node, drained, opened: this.#opened }
    return { name, cell, link, transcript: [], outcome: 'completed' }
  }

  /** Resolves to true if there was anything to apply. */
  async #apply(isDue: (condition: Condition) => boolean): Promise<boolean> {
    const due = this.#conditions.filter(isDue)
    for (const { apply } of due) await apply(this.#site, this.#roles)
    return due.length > 0
  }

  /** A failure ends its own cell only. */
  async #step(run: Run, step: () => Promise<unknown>): Promise<void> {
    try {
      if (run.outcome !== 'failed') await step()
    } catch (error) {
      run.outcome = 'failed'
      this.#note(run, `FAILED: ${messageOf(error)}`)
    }
  }

  /** Resolves to the output of the dry run, if the operation has one. */
  async #begin(run: Run, { trigger, command, hasDryRun }: Operation): Promise<string | undefined> {
    await this.#step(run, async () => trigger?.(run.cell))
    if (!(command && hasDryRun)) return undefined
    return (await this.#command(run, `${command(run.cell).replace(/ --wait=\d+/, '')} --dry-run`)).output
  }

  async #judge(run: Run, operation: Operation, dryRun: string | undefined): Promise<void> {
    const blockers = this.#conditions.filter(({ mayBlock, mayBlockWith }) =>
      [...mayBlock, ...this.#conditions.flatMap(({ name }) => mayBlockWith?.[name] ?? [])].some(
        name => name === run.name || name === operation.variantOf,
      ),
    )
    const { hasSucceeded, output } = await this.#execute(run, operation)
    const namesBlocker = (text: string) => blockers.some(({ blocker }) => blocker.test(text))
    const { refusal } = operation
    if (refusal) {
      run.outcome = 'refused'
      ok(!hasSucceeded, 'the command exited with 0, but the mode lacks the operation')
      for (const text of [output, dryRun ?? output])
        ok(refusal.test(text) || namesBlocker(text), 'the refusal does not name the reason and an alternative')
      return
    }
    const mayTakeMs = hasSucceeded && !operation.waits ? DEADLINE_SECONDS * 1000 : 0
    let reason = ''
    const missing = await eventually(
      () =>
        operation.assertEffect(run.cell).catch(async error => {
          reason = `${output}\n${await this.#reasonOf(run)}`
          if (namesBlocker(reason)) return messageOf(error)
          throw error
        }),
      { timeoutMs: mayTakeMs, intervalMs: 1000 },
    ).catch(messageOf)
    if (missing === undefined) {
      ok(hasSucceeded, 'the command failed, but the operation completed')
      this.#note(run, 'completed')
      return this.#checkData(run, operation)
    }
    run.outcome = 'blocked'
    this.#note(run, `not completed: ${missing}\n${reason.slice(output.length + 1)}`)
    ok(!(hasSucceeded && operation.waits), 'the command exited with 0, but the operation has not completed')
    ok(blockers.length > 0, 'the conditions must not block this operation')
    ok(namesBlocker(reason), 'the reason does not name the blocker')
    ok(dryRun === undefined || namesBlocker(dryRun), 'the dry run does not name the blocker')
  }

  /** A command without `--wait` may fail when a process dies under it. The operator then repeats it for a while. */
  async #execute(run: Run, operation: Operation): Promise<{ hasSucceeded: boolean; output: string }> {
    if (!operation.command) return { hasSucceeded: true, output: '' }
    const text = operation.command(run.cell)
    const isInterrupted = (output: string): boolean =>
      !operation.refusal?.test(output) &&
      this.#conditions.some(({ interrupts, blocker }) => interrupts && blocker.test(output))
    let result = await this.#command(run, text)
    const untilMs = performance.now() + DETECTION_MS
    for (;;) {
      ok(!result.hangs, 'the command hangs')
      if (result.hasSucceeded || operation.waits || !isInterrupted(result.output) || performance.now() > untilMs)
        return result
      await delay(REPEAT_MS)
      result = await this.#command(run, text)
      if (/already/.test(result.output)) return { ...result, hasSucceeded: true }
    }
  }

  async #checkStatus(run: Run): Promise<void> {
    const { there, cluster, nodes } = this.#site
    const { topic } = run.cell
    await write(there, topic)
    const frozen = this.#conditions.find(({ freezes }) => freezes)?.disables
    const responsive = NODE_IDS.filter(id => !frozen || id !== this.#roles[frozen]).map(id => nodes[id])
    const deployment = { there, brokers: cluster.brokers, nodes: responsive, link: LINK }
    this.#note(run, `caught up: ${await assertTruthfulStatus(deployment, topic)}`)
    if (this.#conditions.every(({ keepsMirroring, mayBlock }) => keepsMirroring || mayBlock.length === 0))
      await eventually(() => assertOnBrokers(run.cell), { timeoutMs: DEADLINE_SECONDS * 1000, intervalMs: 1000 })
  }

  /** On the healed site, a completed operation stays completed, and a blocked one completes or can be repeated. */
  async #complete(run: Run, operation: Operation): Promise<void> {
    const { command, assertEffect } = operation
    const attempt = () =>
      assertEffect(run.cell).catch(async error => {
        if (run.outcome === 'blocked' && command) await this.#command(run, command(run.cell))
        throw error
      })
    await eventually(attempt, { intervalMs: 3000 })
    await this.#checkData(run, operation)
    this.#note(run, 'complete on the healed site')
  }

  async #checkData(run: Run, { assertData }: Operation): Promise<void> {
    // The topic of a blocked operation is still a mirror when the only node in service restarts.
    const brokerMayHaveLed = this.#conditions.some(
      ({ dropsStandbys, disables }) => dropsStandbys || (disables !== undefined && run.outcome === 'blocked'),
    )
    const note = await assertData?.(run.cell, { brokerMayHaveLed })
    if (typeof note === 'string') this.#note(run, note)
  }

  /** What an operator finds when an operation does not get on. */
  async #reasonOf({ name, link, cell: { node, topic } }: Run): Promise<string> {
    const clusterPath = `/kafka/v3/clusters/${node.clusterId}`
    const read = (path: string) =>
      node.rest.request('GET', path).then(({ body }) => JSON.stringify(body, onlyReasons), messageOf)
    const readiness = await read('/readyz')
    // Only its readiness explains why a node has not finished starting.
    if (name === 'restart' && !readiness.includes('"ready"')) return readiness
    return `${readiness}\n${await read(`${clusterPath}/links/${link}/mirrors/${topic}`)}`
  }

  async #command(run: Run, text: string): Promise<{ hasSucceeded: boolean; hangs: boolean; output: string }> {
    // In this process, because starting twenty others takes most of a round's CPU time.
    const running = lockstepAt(run.cell.node.rest.origin, text.split(' '))
    const result = await Promise.race([running, delay(HANG_MS, undefined, { ref: false })])
    const output = `${result?.out ?? ''}${result?.err ?? ''}`.replace(/ {2,}/g, '  ')
    this.#note(run, `$ lockstep ${text}\n${output}exit ${result?.code}`)
    return { hasSucceeded: result?.code === 0, hangs: result === undefined, output }
  }

  #note(run: Run, text: string): void {
    run.transcript.push(`[${Math.round((performance.now() - this.#startedMs) / 1000)} s] ${text}`)
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error)).slice(0, 1500)

/** Drops the numbers and links of a response, which name no blocker. */
const onlyReasons = (key: string, value: unknown): unknown =>
  value === null || typeof value === 'number' || ['metadata', 'allowed_actions'].includes(key) ? undefined : value
