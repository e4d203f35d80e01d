/** Validates a plan's Helm values against the schema of the shipped chart, as `helm install` does. */
import { readFileSync } from 'node:fs'
import { Errors } from 'typebox/schema'
import { parse } from 'yaml'

type Mapping = Readonly<Record<string, unknown>>

const chartFile = (name: string): string =>
  readFileSync(new URL(`../../../../deploy/helm/lockstep/${name}`, import.meta.url), 'utf8')

/** Empty if the schema accepts the values. */
export function chartProblems(values: object): string[] {
  const [, errors] = Errors(
    JSON.parse(chartFile('values.schema.json')),
    merged(parse(chartFile('values.yaml')), values),
  )
  return [...new Set(errors.map(error => `${error.instancePath.slice(1).replaceAll('/', '.')} ${error.message}`))]
}

const isMapping = (value: unknown): value is Mapping =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Helm merges mappings into the chart's defaults, and replaces everything else. */
function merged(defaults: unknown, given: unknown): unknown {
  if (!isMapping(defaults) || !isMapping(given)) return given ?? defaults
  return Object.fromEntries(Object.keys({ ...defaults, ...given }).map(key => [key, merged(defaults[key], given[key])]))
}
