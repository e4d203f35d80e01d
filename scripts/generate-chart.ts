/**
 * Updates the version in the Containerfile and the chart, and the chart's rules and dashboard. Then renders
 * deploy/kubernetes from the chart. Needs Helm.
 */
import { writeFileSync } from 'node:fs'
import { chartFiles, manifestFiles } from './chart/generated-files.ts'

for (const files of [chartFiles, manifestFiles])
  for (const [path, text] of files()) writeFileSync(new URL(`../${path}`, import.meta.url), text)
