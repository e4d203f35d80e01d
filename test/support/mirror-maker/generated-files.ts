/** Seeded names and mm2.properties files, made of few words so that the patterns often match. */
import type { Random } from '../../../src/core/async/random.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'

const WORDS =
  'orders Orders pay eu v1 v22 B target mm2 internal replica checkpoints heartbeats connect console-consumer'.split(' ')

/** Distinct also for Kafka, which takes `.` and `_` for the same character. */
export function generatedNames(count: number, random: Random): string[] {
  const names = new Map<string, string>()
  while (names.size < count) {
    let name = pick(['', '', '', '', '', '', '', '__', '.'], random) + pick(WORDS, random)
    for (let more = integerBelow(3, random); more > 0; more--)
      name += pick(['.', '.', '-', '-', '_', '__', '___', ''], random) + pick(WORDS, random)
    names.set(name.replaceAll('.', '_'), name)
  }
  return [...names.values()]
}

const PIECES =
  String.raw`.* .* .* .+ . \. - [-.] [.,_] [^.]+ \w+ v\d v\d{2} v[0-9]+? (eu|pay) (eu,v1) (?:eu)? (?i)ORD.* (?i:b)
  \p{Lower}+ [\p{Alpha}_]+ \P{Digit}* \p{Lu}.* \Q.v1\E \u0070ay \x70ay (?<part>eu) \b [\w-.]+ \-`.split(/\s+/)
/** Valid in Java, and without an equivalent. */
const UNTRANSLATABLE = String.raw`(?!eu).* .*(?<!v1) (eu)\1 .*+ [a-z&&[^o]].* [[:alpha:]]+ (?x)eu \h*eu (?>eu)`.split(
  ' ',
)

function generatedList(random: Random): string {
  const item = (): string => {
    if (random() < 0.01) return pick(UNTRANSLATABLE, random)
    const pieces = Array.from({ length: 1 + integerBelow(3, random) }, () =>
      pick(random() < 0.4 ? WORDS : PIECES, random),
    )
    return pick(['', '', '', '^', '.*'], random) + pieces.join('') + pick(['', '', '$', '.*', '.*', '\\Z'], random)
  }
  const items = Array.from({ length: pick([0, 1, 1, 2, 2, 3, 3, 4], random) }, item)
  return items.join(pick([',', ', ', ' , ', '|'], random))
}

/** The flow A->B is enabled. Each setting is global, of the flow, or in a place where it has no effect. */
export function generatedFile(random: Random): string {
  const list = (): string => generatedList(random)
  const values: Record<string, () => string> = {
    topics: list,
    'topics.exclude': list,
    groups: list,
    'groups.exclude': list,
    'replication.policy.class': () =>
      `org.apache.kafka.connect.mirror.${pick(['Default', 'Identity'], random)}ReplicationPolicy`,
    'replication.policy.separator': () => pick(['.', '-', '_', '__', '', '.-'], random),
    'replication.policy.internal.topic.separator.enabled': () => pick(['true', 'false'], random),
    'source.cluster.alias': () => pick(['west', ''], random),
    'target.cluster.alias': () => pick(['target', 'eu', 'eu.v1'], random),
  }
  const lines = Object.entries(values).flatMap(([key, value]) =>
    ['', 'A->B.', 'B->A.', 'A.', '']
      .filter(() => random() < 0.2)
      .map(
        scope =>
          `${scope}${key} = ${random() < 0.95 ? value().replaceAll('\\', '\\\\') : value().replaceAll('\\u', 'u')}`,
      ),
  )
  return ['clusters = A, B', 'A.bootstrap.servers = a:9092', 'A->B.enabled = true', ...lines].join('\n')
}
