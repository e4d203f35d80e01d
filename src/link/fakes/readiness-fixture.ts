/** Gets an engine's readiness report while its clock advances. */
import type { CutoverRequest, Readiness } from '../api/cutover-api.ts'
import type { EngineFixture } from './engine-fixture.ts'
import { syncing } from './groups-fixture.ts'

export const selection = { pattern: '.*' }
export const autoCreating = {
  ...syncing,
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': JSON.stringify({
    topicFilters: [{ name: 'app-', patternType: 'PREFIXED', filterType: 'INCLUDE' }],
  }),
}

export const status = (fixture: EngineFixture, topic = 'orders'): string =>
  fixture.engine.describeMirror('west', topic).status

export async function run(
  fixture: EngineFixture,
  seconds: number,
  each: (tick: number) => unknown = () => {},
): Promise<void> {
  for (let tick = 0; tick < seconds * 4; tick++) {
    each(tick)
    await fixture.mirrorAll(1)
    await fixture.clock.advance(250)
  }
}

/** Lets time pass until `work` has ended. */
export async function during<T>(
  fixture: EngineFixture,
  work: Promise<T>,
  each?: (tick: number) => unknown,
): Promise<T> {
  let isDone = false
  const done = () => {
    isDone = true
  }
  work.then(done, done)
  await fixture.settle()
  for (let tick = 0; !isDone; tick++) await run(fixture, 0.25, () => each?.(tick))
  return await work
}

interface Report extends Pick<Readiness, 'ready' | 'topics'> {
  /** The findings of these checks, one on each line. */
  of(...names: string[]): string
}

export async function report(
  fixture: EngineFixture,
  request: Partial<CutoverRequest> = {},
  each?: (tick: number) => unknown,
): Promise<Report> {
  const { ready, checks, topics } = await during(
    fixture,
    fixture.engine.cutovers.check('west', { selection, ...request }),
    each,
  )
  const of = (...names: string[]) =>
    checks
      .filter(({ name }) => names.includes(name))
      .flatMap(({ findings }) => findings.map(each => `${each.status} ${each.subject}: ${each.message}`))
      .join('\n')
  return { ready, topics, of }
}
