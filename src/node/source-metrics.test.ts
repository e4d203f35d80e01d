/** A scrape counts every request to a source once. */
import { match } from 'node:assert/strict'
import { test } from 'node:test'
import { sourceMetrics } from './source-metrics.ts'

test('each scrape counts all requests so far, by link and kind', async () => {
  const metrics = sourceMetrics()
  metrics.observe({ linkName: 'west', api: 'Metadata', ms: 250 })
  for (const total of [300, 600]) {
    for (let request = 0; request < 300; request++) metrics.observe({ linkName: 'east', api: 'Fetch', ms: 50 })
    const text = await metrics.text()
    match(text, new RegExp(`_count\\{link="east",request="fetch"\\} ${total}\\n`))
    match(text, /_sum\{link="west",request="other"\} 0\.25\n/)
  }
})
