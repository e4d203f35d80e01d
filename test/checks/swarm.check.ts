/** Every property of a node, a link or a topic is drawn by the swarm, or has a reason why it need not be. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { appliedProperties } from '../../src/broker/metadata/applied-properties.ts'
import { topicConfigs } from '../../src/broker/metadata/topic-configs.ts'
import { linkConfigKeys } from '../../src/link/config/link-config-rows.ts'
import { ownProperties } from '../../src/node/own-properties.ts'
import type { Configs } from '../support/differential/swarm/options.ts'
import { drawWave } from '../support/differential/swarm/plan.ts'
import {
  UNDRAWN_OF_LINKS,
  UNDRAWN_OF_NODES,
  UNDRAWN_OF_TOPICS,
  type Undrawn,
} from '../support/differential/swarm/undrawn.ts'

const waves = (['joined', 'client', 'standalone'] as const).flatMap(mode =>
  Array.from({ length: 30 }, (_, seed) => drawWave(mode, seed, { historyCount: 6, faultCount: 0 })),
)

function problemsOf(properties: readonly string[], draws: readonly Configs[], undrawn: Undrawn): string[] {
  const drawn = new Set(draws.flatMap(Object.keys))
  const others = properties.filter(name => !drawn.has(name))
  const explained = new Set<string>()
  const problems = [...drawn].filter(name => !properties.includes(name)).map(name => `${name} is no property`)
  for (const entry of Object.values(undrawn).flat()) {
    const [pattern, count] = typeof entry === 'string' ? [entry, 1] : entry
    const names = others.filter(name => (typeof pattern === 'string' ? name === pattern : pattern.test(name)))
    for (const name of names) explained.add(name)
    if (names.length !== count)
      problems.push(`${pattern} matches ${names.length} undrawn properties, not ${count}: ${names.join(' ')}`)
  }
  const remedy = 'Draw it in test/support/differential/swarm/options.ts, or give the reason in undrawn.ts'
  return [...problems, ...others.filter(name => !explained.has(name)).map(name => `The swarm lacks ${name}. ${remedy}`)]
}

const ofLinks = waves.flatMap(({ links }) => links.map(({ configs }) => configs))

test('the swarm draws every node property that affects data', () => {
  const draws = waves.flatMap(({ site }) => site.nodes)
  deepStrictEqual(problemsOf(Object.keys({ ...ownProperties, ...appliedProperties }), draws, UNDRAWN_OF_NODES), [])
})

test('the swarm draws every link property that affects data', () => {
  deepStrictEqual(problemsOf(linkConfigKeys, ofLinks, UNDRAWN_OF_LINKS), [])
})

test('the swarm draws every topic config that affects data', () => {
  const draws = waves.flatMap(({ histories }) => histories.flatMap(one => [one.configs, one.mirrorConfigs]))
  deepStrictEqual(problemsOf([...topicConfigs.keys()], draws, UNDRAWN_OF_TOPICS), [])
})

test('a new property fails the check, also if a pattern matches its name', () => {
  for (const name of ['mirror.new.option', 'ssl.new.option'])
    deepStrictEqual(
      problemsOf([...linkConfigKeys, name], ofLinks, UNDRAWN_OF_LINKS).map(problem => problem.includes(name)),
      [true],
    )
})
