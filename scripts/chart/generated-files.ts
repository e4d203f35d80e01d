/** The contents of the files that `npm run generate:chart` writes, by their paths in the repository. */
import { readdirSync, readFileSync } from 'node:fs'
import { parse, stringify } from 'yaml'
import { rulesFile } from '../docs/alerts.ts'
import { CHART, renderChart } from './helm.ts'

const VALUES = 'deploy/helm/manifests'

const pathOf = (path: string): URL => new URL(`../../${path}`, import.meta.url)
const read = (path: string): string => readFileSync(pathOf(path), 'utf8')

/** A chart reads only its own files, and npm does not pack symbolic links, so the chart holds copies. */
export function chartFiles(): Map<string, string> {
  const { version } = JSON.parse(read('package.json'))
  const copyOf = (rules: string): string => `# Copied from ${rules} by npm run generate:chart.\n${read(rules)}`
  const containerfile = 'deploy/Containerfile'
  return new Map([
    [containerfile, read(containerfile).replace(/^COPY lockstep-\S+/m, `COPY lockstep-${version}.tgz`)],
    [`${CHART}/Chart.yaml`, read(`${CHART}/Chart.yaml`).replace(/^(version|appVersion): .*/gm, `$1: ${version}`)],
    [`${CHART}/files/alerts.yaml`, copyOf(rulesFile)],
    [`${CHART}/files/dashboard.json`, read('deploy/grafana/lockstep.json')],
  ])
}

/**
 * One manifest for each values file, with its comment. The YAML is printed again, because Helm versions differ in
 * layout.
 */
export function manifestFiles(): Map<string, string> {
  return new Map(
    readdirSync(pathOf(VALUES)).map(name => {
      const text = read(`${VALUES}/${name}`)
      const objects = renderChart({ values: parse(text), template: name === 'apply-job.yaml' ? name : undefined })
      const head = `# Generated from the Helm chart and ${VALUES}/${name} (docs/reference/kubernetes.md).\n`
      // Kubernetes reads YAML 1.1.
      const body = objects.map(object => stringify(object, { version: '1.1', lineWidth: 0 })).join('---\n')
      return [`deploy/kubernetes/${name}`, `${head}${/^(#.*\n)*/.exec(text)?.[0]}${body}`]
    }),
  )
}
