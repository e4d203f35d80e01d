/** Reading links files: exact values, and errors with their lines. */
import { deepEqual, equal, ok, throws } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { type DeclaredLink, readLinksFiles } from './links-file.ts'

function read(content: string | Buffer): DeclaredLink[] {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-links-'))
  try {
    writeFileSync(join(folder, 'links.yaml'), content)
    return readLinksFiles([join(folder, 'links.yaml')])
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const SAMPLE = `x-shared: &shared
  bootstrap.servers: [a:1, b:2]
links:
  - name: 1.10
    configs:
      <<: *shared
      long: 9223372036854775807
      empty: ""
      filters: { topicFilters: [{ name: 007 }] }
    mirrors: [007, no, { topic: 1e3, state: paused }]
---
{"links": [{"name": "json"}]}
---
`

test('a links file keeps names and numbers as written, also when Windows saved it', () => {
  for (const content of [SAMPLE, Buffer.from(`\ufeff${SAMPLE.replaceAll('\n', '\r\n')}`, 'utf16le')]) {
    const [link, second] = read(content)
    deepEqual([link?.name, second?.name], ['1.10', 'json'])
    deepEqual(link?.configs, {
      'bootstrap.servers': 'a:1,b:2',
      long: '9223372036854775807',
      empty: '',
      filters: '{"topicFilters":[{"name":"007"}]}',
    })
    deepEqual(
      link?.mirrors.map(({ topic, state }) => `${topic} ${state}`),
      ['007 active', 'no active', '1e3 paused'],
    )
  }
})

test('each mistake in a links file is reported with its line', () => {
  const link = 'links:\n- name: a\n'
  const cases: [string, RegExp][] = [
    ['# nothing\n', /:1: the file is empty/],
    ['```yaml\nlinks: []', /:1: remove the Markdown code fence$/],
    ['links:\n- name:\u00a0a', /:2: replace the no-break space/],
    ['- name: "tmp-\\d+"', /:1: invalid YAML: put a name .* in single quotes$/],
    ['- name: [a-z]+', /:1: invalid YAML: put a name .* in single quotes$/],
    ['bootstrap.servers=a:1', /:1: the file must be a mapping$/],
    ['links:\n  west: {}', /:1: "links" must be a list$/],
    [`${link}\tstate: deleted`, /:3: invalid YAML/],
    [`${link}  name: b`, /:3: invalid YAML: Map keys must be unique$/],
    [`${link}  clusterId: !Ref id`, /:3: invalid YAML: Unresolved tag/],
    [`${link}  configs: *missing`, /:3: an alias \(\*\) must follow (?!.*missing)/],
    [`${link}  configs: &loop { a: *loop }`, /:3: an alias \(\*\) must follow/],
    [`${link}  mirors: []`, /:3: "mirors" is an unknown key; did you mean "mirrors"\?$/],
    [`${link}  a/b: c`, /:3: "a\/b" is an unknown key/],
    [`${link}  configs:\n    ssl.endpoint.identification.algorithm:`, /:4: "ssl\S+ has no value/],
    [`${link}  mirrors:\n  - state: paused`, /:4: this entry of "mirrors" needs the key "topic"$/],
    [`${link}  mirrors:\n  - topic: t\n    state: gone`, /:5: "state" must be one of active, paused/],
    [`${link}  mirrors:\n  - topic: t\n    replicationFactor: 0`, /:5: "replicationFactor" must be a positive/],
    [`${link}  mirrors:\n  - t\n  - topic: t`, /:5: topic "t" is already declared at \S+:4$/],
    [`${link}---\n${link}`, /:5: link "a" is already declared at \S+:2$/],
    [`${link}  configs:\n    <<: {a: b}\n    <<: {a: c}`, /:5: .*must be unique; .*<<: \[\*first, \*second\]$/],
    [`${link}  configs:\n    <<: text`, /:4: << takes a mapping/],
    [`x-a: &a\n  client.id:\n${link}  configs: {<<: *a}`, /:2: "client.id" has no value/],
    [
      `${link}  configs:\n    client.id: {{ id }}`,
      /:4: .*unrendered template.*only filters and consistency sets take a mapping/,
    ],
    [`${link}  configs:\n    bootstrap.servers: {{ host }}:9092`, /:4: .*unrendered template/],
    [
      `${link}  configs:\n    client:\n      id: a`,
      /:4: "client" must be a value.*only filters and consistency sets take a mapping/,
    ],
    [`${link}  mirrors: [*]`, /:3: .*write "\*"$/],
    [`${link}  mirrors:\n  - topic: * # all`, /:4: .*write "\*"$/],
    [`${link}  mirrors:\n  - *-eu`, /:4: .*put it in quotes$/],
    [`${link}  configs: {ssl.key.password: \${env:KEY}}`, /:3: .*put a reference in quotes/],
    [`${link}  configs:\n    acl.filters:\n    - a: b\n    - c: d`, /changed:\n.*:4: .*belongs under "aclFilters:"$/],
    [`${link}  configs:\n    auto.create.mirror.topics.filters: [a]`, /:4: .*belongs under "topicFilters:"$/],
    [`x-deep: ${'['.repeat(70)}${']'.repeat(70)}`, /:1: values are nested more than 64/],
    [chain(70, previous => `[${previous}]`), /:65: values are nested more than 64/],
    [chain(30, previous => `[${previous}, ${previous}]`), /the aliases expand to more than 32 MiB$/],
    [chain(30, previous => `{<<: {a: ${previous}}, b: ${previous}}`), /the aliases expand to more than 32 MiB$/],
  ]
  for (const [text, message] of cases) throws(() => read(text), { name: 'UsageError', message })
})

/** Anchors of which each one uses the one before. */
function chain(length: number, textOf: (previous: string) => string): string {
  return Array.from({ length }, (_, n) => `x-${n}: &a${n} ${n === 0 ? 'text' : textOf(`*a${n - 1}`)}`).join('\n')
}

test("a link's own properties win over merged ones, and earlier merges over later ones", () => {
  const [link] = read('x-1: &a {p: 1, q: 1}\nx-2: &b {q: 2, r: 2}\nlinks: [{name: n, configs: {p: 0, <<: [*a, *b]}}]')
  deepEqual(link?.configs, { p: '0', q: '1', r: '2' })
})

test('aliases cost no more than the text that they stand for', () => {
  const cpuMicros = (configs: string): number => {
    const mirrors = Array.from({ length: 1000 }, (_, n) => `  - {topic: t${n}, configs: ${configs}}\n`)
    const before = process.cpuUsage()
    const [link] = read(`x-c: &c {a: b}\nlinks:\n- name: n\n  mirrors:\n${mirrors.join('')}`)
    equal(link?.mirrors[999]?.configs['a'], 'b')
    return process.cpuUsage(before).user
  }
  const [written, aliased] = [cpuMicros('{a: b}'), cpuMicros('*c')]
  ok(aliased < 4 * written, `${aliased} µs with aliases, ${written} µs without`)
})
