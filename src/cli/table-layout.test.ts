/** Tests of tables on screens of any width. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../core/fakes/fast-check.ts'
import { shortNames } from './short-names.ts'
import { GAP, layOut, type TextColumn } from './table-layout.ts'
import { displayWidth, truncateText, wrapText } from './text-width.ts'

const column = (heading: string, ...cells: string[]): TextColumn => ({ heading, cells, numeric: false })

test('what fits stays as it is, also empty columns', () => {
  const columns = [column('Name', 'a'), column('Error', '')]
  deepStrictEqual(layOut(columns, 80), { columns })
})

test('empty columns go first, then text is wrapped, then common values are said once', () => {
  const text = 'a sentence of many words that is longer than the screen'
  const all = [
    column('Name', 'a', 'b'),
    column('Empty', '', ''),
    column('Link', 'west', 'west'),
    column('Text', text, text),
  ]
  deepStrictEqual(
    layOut(all, 66).columns.map(({ heading }) => heading),
    ['Name', 'Link', 'Text'],
  )
  ok(layOut(all, 50).columns[2]?.cells[0]?.includes('\n'))
  const narrow = layOut([column('Name', 'a', 'b'), column('Link', 'w'.repeat(30), 'w'.repeat(30))], 20)
  deepStrictEqual(
    narrow.facts?.map(({ heading }) => heading),
    ['Link'],
  )
})

test('a long value is broken before a name is shortened', () => {
  const names = ['availability.check.consecutive.failure.threshold', 'include']
  const { columns } = layOut([{ ...column('Name', ...names), fit: 'name' }, column('Value', '5', 'x'.repeat(200))], 80)
  deepStrictEqual(columns[0]?.cells, names)
})

test('where nothing fits, rows become lists of facts', () => {
  deepStrictEqual(layOut([column('A', 'x'.repeat(90)), column('B', 'y'.repeat(90))], 20).columns, [])
})

test('a table is never wider than the screen', async () => {
  const cell = fc.string({ maxLength: 40 }).map(text => text.replace(/\s+/g, ' ').trim())
  const rows = fc.array(fc.tuple(cell, cell, cell), { minLength: 1, maxLength: 4 })
  await fc.assert(
    fc.property(rows, fc.integer({ min: 10, max: 120 }), (data, width) => {
      const headings = ['Name', 'A Long Heading', 'X']
      const { columns } = layOut(
        headings.map((heading, index) => column(heading, ...data.map(row => row[index] ?? ''))),
        width,
      )
      const widest = ({ heading, cells }: TextColumn) =>
        Math.max(...[heading, ...cells].flatMap(text => text.split('\n').map(displayWidth)))
      const total = columns.reduce((sum, each) => sum + widest(each), 0) + GAP * Math.max(0, columns.length - 1)
      ok(columns.length === 0 || total <= width, `${total} > ${width}`)
    }),
  )
})

test('shortened names show where they differ', () => {
  const names = ['eu', 'us'].map(region => `com.example.payments.${region}.settlement.requested.v1`)
  deepStrictEqual(shortNames([...names, 'com.example.shipping.labels.printed.v2', 'orders'], 24), [
    'com.ex…eu.settlement.re…',
    'com.ex…us.settlement.re…',
    'com.example…s.printed.v2',
    'orders',
  ])
})

test('different names never get the same short form', async () => {
  const name = fc.string({ unit: fc.constantFrom('a', 'b', '.', '…', 'aaaaaaaaaaaa'), maxLength: 8 })
  await fc.assert(
    fc.property(fc.uniqueArray(name, { maxLength: 30 }), fc.integer({ min: 12, max: 30 }), (names, width) => {
      strictEqual(new Set(shortNames(names, width)).size, names.length)
    }),
  )
})

test('wide and combining characters are counted as they are shown', () => {
  strictEqual(displayWidth('日本'), 4)
  strictEqual(displayWidth('e\u0301'), 1)
  strictEqual(displayWidth('👩‍💻✅'), 4)
  strictEqual(truncateText('abc', 3), 'abc')
  strictEqual(truncateText('abc', 0), '')
  strictEqual(wrapText('a\n  b\nGo on? (y/n): ', 8), 'a\n  b\nGo on?\n(y/n): ')
  strictEqual(truncateText('日本語', 5), '日本…')
  strictEqual(wrapText('one two three', 7), 'one two\nthree')
  strictEqual(wrapText('abcdefgh', 3), 'abc\ndef\ngh')
})
