/**
 * Runs the engine's tests of recovery points as scenarios, with or without a consistency set. Their own assertions
 * describe a link without a set, so they are left out, and the outcome of each failover is recorded instead.
 */
import { registerHooks } from 'node:module'
import type { TestContext } from 'node:test'
import { SETS_KEY } from '../../../src/link/config/consistency-configs.ts'
import { PROGRESS_KEY } from '../../../src/link/config/recovery-configs.ts'
import type { Engine } from '../../../src/link/engine.ts'
import { RecoveryFixture } from '../../../src/link/fakes/recovery-fixture.ts'
import { offsetsPlace, SourceWriter } from '../../../src/link/fakes/source-writer.ts'

export interface Outcome {
  /** The most orders that the job skips although a topic lacks what it had written before their commit. */
  readonly skipped: number
  readonly isWarned: boolean
  readonly isConsistent: boolean
}

type Scenario = (t: TestContext) => Promise<void>

const FILES = ['recovery-points', 'recovery-events', 'recovery-limits']
const ASSERTIONS = ['deepEqual', 'doesNotMatch', 'equal', 'match', 'ok']
const STUBS: Record<string, string> = {
  'node:test': 'export const scenarios = new Map(); export const test = (name, run) => scenarios.set(name, run)',
  'node:assert/strict': `export const rejects = result => result.catch(() => {}), ${ASSERTIONS.map(name => `${name} = () => {}`)}`,
}
const urlOf = (specifier: string): string => `data:text/javascript,${encodeURIComponent(STUBS[specifier] ?? '')}`

export async function recoveryScenarios(): Promise<Map<string, Scenario>> {
  const urls = FILES.map(name => import.meta.resolve(`../../../src/link/tests/${name}.test.ts`))
  const hooks = registerHooks({
    resolve: (specifier, context, next) =>
      next(specifier in STUBS && urls.includes(context.parentURL ?? '') ? urlOf(specifier) : specifier, context),
  })
  for (const url of urls) await import(url)
  hooks.deregister()
  return (await import(urlOf('node:test'))).scenarios
}

/** The job's commits, each with the ends that the source's topics had then. */
type Commits = { readonly offset: number; readonly ends: ReadonlyMap<string, number> }[]

/** Resolves to the outcomes of the scenario's links that have failed over. `topics` are those of the job's set. */
export async function outcomesOf(
  t: TestContext,
  scenario: Scenario,
  topics: readonly string[] | undefined,
): Promise<Outcome[]> {
  const commits = new Map<RecoveryFixture, Commits>()
  const { start } = RecoveryFixture
  const startEngine = RecoveryFixture.prototype.start
  const sets = topics && { [SETS_KEY]: JSON.stringify({ sets: [{ name: 'shop', topics, groups: ['billing'] }] }) }
  t.mock.method(RecoveryFixture, 'start', (...[configs, more]: Parameters<typeof start>) =>
    // A progress topic cannot belong to a set.
    start({ ...configs, ...(configs?.[PROGRESS_KEY] !== 'orders' && sets) }, more),
  )
  t.mock.method(RecoveryFixture.prototype, 'start', async function (this: RecoveryFixture) {
    this.canExport = true
    if (!commits.has(this)) commits.set(this, commitInTransactions(this))
    const engine = await startEngine.call(this)
    acceptFallbacks(t, engine)
    return engine
  })
  try {
    await scenario(t)
  } finally {
    t.mock.reset()
  }
  return [...commits].map(([fixture, all]) => outcomeOf(fixture, all))
}

/** The scenarios do not know of the set, whose fallback is one of the outcomes. */
function acceptFallbacks(t: TestContext, engine: Engine): void {
  const [alterMirrors, deleteLink] = [engine.alterMirrors.bind(engine), engine.deleteLink]
  t.mock.method(engine, 'alterMirrors', (...[link, action, request]: Parameters<typeof alterMirrors>) =>
    alterMirrors(link, action, { ...request, accept: [...(request.accept ?? []), 'CUT_NOT_USED'] }),
  )
  t.mock.method(engine, 'deleteLink', (...[link, options]: Parameters<typeof deleteLink>) =>
    deleteLink(link, options).catch(async error => {
      if (error.code !== 'MIRROR_CANNOT_STOP') throw error
      await engine.alterMirrors(link, 'failover', { selection: { pattern: '.*' }, validateOnly: options.validateOnly })
      return options.validateOnly ? { failedOver: [], warnings: [] } : await deleteLink(link, options)
    }),
  )
}

/** The scenarios write their output without transactions, unless they name producer 7. */
function commitInTransactions({ source }: RecoveryFixture): Commits {
  const writer = new SourceWriter(source)
  const commits: Commits = []
  const set = source.groups.set.bind(source.groups)
  let isWriting = false
  source.groups.set = (group, offsets) => {
    if (group !== 'billing' || isWriting) return set(group, offsets)
    const records = [...offsets].map(([place, value]) => {
      const [topic = '', partition] = place.split('/')
      return { group, topic, partition: Number(partition), offset: typeof value === 'number' ? value : value.offset }
    })
    isWriting = true
    writer.write(offsetsPlace(group), records, { id: 7, epoch: commits.length })
    writer.mark(offsetsPlace(group), 'commit', { id: 7, epoch: commits.length + 1 })
    isWriting = false
    const outputs = [...source.topics].filter(([name]) => name.endsWith('invoices'))
    const ends = new Map(outputs.map(([name, { partitions }]) => [name, partitions.at(-1)?.highWatermark ?? 0]))
    commits.push({ offset: records.at(-1)?.offset ?? 0, ends })
    return set(group, offsets)
  }
  return commits
}

function outcomeOf(fixture: RecoveryFixture, commits: Commits): Outcome {
  const { engine } = fixture
  const isLinked = engine.listLinks().length > 0
  const row = isLinked
    ? engine.describeFailover('west').rows.find(each => each.mirrorTopicName === 'orders')
    : undefined
  const covered = commits.findLast(({ ends }) =>
    [...ends].every(([topic, end]) => (fixture.boundsOf(topic)?.[1] ?? 0) >= end),
  )
  const isFinal = (row || !isLinked) && covered !== commits.at(-1)
  return {
    skipped: isFinal ? Math.max(0, (fixture.offsetOf() ?? 0) - (covered?.offset ?? 0)) : 0,
    isWarned: row?.warnings?.some(({ code }) => code === 'GROUPS_NOT_REWOUND' || code === 'GROUPS_NEED_RESET') ?? false,
    isConsistent: row?.consistency?.isConsistent ?? false,
  }
}
