/** REGEX filters against V8's backtracking matcher, and the errors and warnings for expressions that are mistakes. */
import { deepEqual, equal, match, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../core/fakes/fast-check.ts'
import { parseAclFilters } from './acl-filters.ts'
import { configWarnings } from './config-warnings.ts'
import { isSelected, parseNameFilters } from './name-filters.ts'
import { nameRegex } from './name-regex.ts'

const filter = (name: string, filterType = 'INCLUDE', patternType = 'REGEX') => ({ name, patternType, filterType })
const json = (...topicFilters: object[]) => JSON.stringify({ topicFilters })
const parsed = (...filters: object[]) => parseNameFilters(json(...filters), 'topicFilters')

const { expression } = fc.letrec<{ expression: string }>(tie => {
  const inner = tie('expression')
  const atom = fc.constantFrom('a', 'b', '1', '-', '.', '\\.', '\\d', '\\w', '[ab]', '[^a]', '[.1-]', '.*', '^', '$')
  const quantifier = fc.constantFrom('*', '+', '?', '*?', '{2}', '{0,2}', '{1,}')
  return {
    expression: fc.oneof(
      { maxDepth: 3 },
      atom,
      fc.tuple(inner, fc.constantFrom('', '|'), inner).map(parts => parts.join('')),
      fc.tuple(inner, quantifier).map(([part, count]) => `(${part})${count}`),
    ),
  }
})

test('REGEX filters select the names that V8 matches as a whole', async () => {
  const filters = fc.array(fc.tuple(expression, fc.constantFrom('INCLUDE', 'EXCLUDE')), { minLength: 1, maxLength: 3 })
  const names = fc.array(fc.stringMatching(/^[ab1.-]{1,4}$/), { minLength: 10 })
  const outcomes = new Set<boolean>()
  await fc.assert(
    fc.property(filters, names, (given, topics) => {
      const ours = parsed(...given.map(([name, type]) => filter(name, type)))
      for (const topic of topics) {
        const types = given.filter(([name]) => new RegExp(`^(?:${name})$`).test(topic)).map(([, type]) => type)
        const expected = types.includes('INCLUDE') && !types.includes('EXCLUDE')
        equal(isSelected(ours, topic), expected, topic)
        outcomes.add(expected)
      }
    }),
    { numRuns: 300 },
  )
  equal(outcomes.size, 2)
})

test('an expression that takes a backtracking matcher exponential time finishes, and is compiled once', () => {
  equal(isSelected(parsed(filter('(a+)+[bc]')), 'a'.repeat(249)), false)
  equal(nameRegex('(a+)+[bc]'), nameRegex('(a+)+[bc]'))
})

test('an unsupported expression is refused with its cause and a remedy', () => {
  const refusals: [string, RegExp][] = [
    ['(?!tmp).*', /'\(\?!tmp\)\.\*', which uses the look-around '\(\?!'.*EXCLUDE/],
    ['.*(?<=a)', /look-around '\(\?<='/],
    ['(a)\\1', /back-reference '\\1'.*List the alternatives/],
    ['(a)\\12', /back-reference/],
    ['(?<n>a)\\k<n>', /back-reference '\\k'/],
    ['a*+', /possessive quantifier '\*\+'.*Remove/],
    ['(?>a)', /atomic group/],
    ['[a-z&&[^b]]', /nested or intersected character class/],
    ['[a[b]]', /nested or intersected character class/],
    ['*.replica', /missing argument to repetition operator\)\. Write \.\* to/],
    ['orders(', /missing closing \).*backslash/],
    ['a'.repeat(1001), /a…', which is longer than 1000 characters\. Split/],
    ['(.*){1000}', /too large when compiled/],
    [`(?:${'ab'.repeat(490)}){1000}`, /too large when compiled/],
  ]
  for (const [name, message] of refusals) throws(() => parsed(filter(name)), { name: 'ConfigValueError', message })
  throws(() => parsed(...Array.from({ length: 101 }, () => filter('a'))), /101 REGEX filters \(limit 100\)/)
  throws(() => parseNameFilters(json(filter('a\\.b')).replace('\\\\', '\\'), 'topicFilters'), /write a backslash as/)
  throws(() => parsed({ ...filter(''), name: ['a-z'] }), /name is a list.*in quotes/)
  throws(() => parseAclFilters('{"aclFilters":[{"resourceFilter":{"patternType":"REGEX"}}]}'), /LITERAL or PREFIXED/)
})

test('text that only resembles unsupported syntax is accepted', () => {
  const accepted = [
    ['\\(?!a', '!a'],
    ['[(?!]+', '(!'],
    ['\\Q(?=\\1\\E', '(?=\\1'],
    ['\\\\1', '\\1'],
    ['\\++', '++'],
    ['\\p{L}+', 'é'],
    ['[[:alpha:]\\[]+', 'a['],
    ['(?i)orders', 'ORDERS'],
    ['[\\w.-]{1,249}', 'a.b'],
  ] as const
  for (const [name, matching] of accepted) equal(isSelected(parsed(filter(name)), matching), true, name)
})

test('expressions that probably select other names than intended get a warning', () => {
  const warnings = (...filters: object[]) =>
    configWarnings(
      new Map([
        ['auto.create.mirror.topics.enable', 'true'],
        ['auto.create.mirror.topics.filters', json(...filters)],
      ]),
    )
  match(warnings(filter('orders-*')).join(), /repeats only the character before it/)
  match(warnings(filter('a.*, b.*')).join(), /Separate alternatives with \|/)
  match(warnings(filter('\borders')).join(), /control character/)
  match(warnings(filter('a.tmp', 'INCLUDE', 'LITERAL'), filter('.*tmp', 'EXCLUDE')).join(), /selects no topic/)
  match(warnings(filter('a+'), filter('.*', 'EXCLUDE')).join(), /selects no topic/)
  deepEqual(warnings(filter('orders.*'), filter('a{1,2}[,]'), filter('a|b'), filter('a', 'EXCLUDE', 'PREFIXED')), [])
})
