/** Compares the import with MirrorMaker's own config, filter and policy classes, over generated files and names. */
import { deepStrictEqual, equal, ok } from 'node:assert/strict'
import { join } from 'node:path'
import { importLinks } from '../../../src/cli/mirror-maker/import-links.ts'
import type { Random } from '../../../src/core/async/random.ts'
import { type FilterKind, isSelected, parseNameFilters } from '../../../src/link/config/name-filters.ts'
import { runTool } from '../child-process.ts'
import { quickJvm } from '../kafka/class-archive.ts'
import { generatedFile, generatedNames } from './generated-files.ts'

interface Selected {
  readonly topics?: Readonly<Record<string, string>>
  readonly groups?: readonly string[]
  readonly error?: string
}

const inOnlyOne = (one: readonly string[], other: readonly string[]): string[] =>
  [...one, ...other].filter(item => !one.includes(item) || !other.includes(item))

export async function compareWithClasses(
  { version, classPath }: { version: string; classPath: string },
  count: number,
  random: Random,
): Promise<void> {
  const names = generatedNames(300, random)
  const files = Array.from({ length: count }, () => generatedFile(random))
  const program = [...quickJvm, '-cp', classPath, join(import.meta.dirname, 'Selection.java')]
  const { status, stdout, stderr } = await runTool(
    'java',
    ['-Dorg.slf4j.simpleLogger.defaultLogLevel=off', ...program],
    {
      input: JSON.stringify({ files, topics: names, groups: names }),
    },
  )
  equal(status, 0, stderr)
  const expected: Selected[] = JSON.parse(stdout)
  const compared = files.filter((file, index) => compareFile(file, expected[index] ?? {}, { names, version }))
  ok(compared.length > count * 0.75, `only ${compared.length} of ${count} files could be compared`)
}

/** Returns false if MirrorMaker refuses the file, or the import reports an error. */
function compareFile(file: string, expected: Selected, of: { names: readonly string[]; version: string }): boolean {
  const options = { version: of.version, secretsDir: '/secrets', readDocuments: () => [] }
  const { links, findings } = importLinks(new Map([['mm2.properties', file]]), options)
  if (expected.error || findings.some(({ level }) => level === 'Error')) return false
  const configs = links[0]?.configs ?? {}
  const selected = (key: string, kind: FilterKind): string[] => {
    const filters = parseNameFilters(JSON.stringify(configs[key]), kind)
    return of.names.filter(name => isSelected(filters, name))
  }
  const topics = selected('auto.create.mirror.topics.filters', 'topicFilters')
  const isReported = findings.some(({ text }) => text.includes('heartbeat topics'))
  const comparable = (pairs: string[][]): string[] =>
    pairs.flatMap(([name = '', copy]) => (isReported && name.endsWith('heartbeats') ? [] : `${name} ${copy}`)).sort()
  const actual = comparable(topics.map(name => [name, `${configs['cluster.link.prefix'] ?? ''}${name}`]))
  const wanted = comparable(Object.entries(expected.topics ?? {}))
  const difference = inOnlyOne(actual, wanted)
  equal(difference.length, 0, `${difference}\n${file}`)
  deepStrictEqual(selected('consumer.offset.group.filters', 'groupFilters'), expected.groups, file)
  return true
}
