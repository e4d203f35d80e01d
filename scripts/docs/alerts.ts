/** docs/generated/alerts.md, from the Prometheus rules. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import type { Page } from './markdown.ts'

export const rulesFile = 'deploy/prometheus/lockstep-alerts.yaml'

export interface AlertRule {
  readonly alert: string
  readonly expr: string
  readonly for?: string
  readonly labels: { readonly severity: string }
  readonly annotations: Readonly<Record<'summary' | 'description' | 'check' | 'remedy' | 'runbook', string>>
}

export function alertRules(): AlertRule[] {
  const text = readFileSync(new URL(`../../${rulesFile}`, import.meta.url), 'utf8')
  return (parse(text) as { groups: { rules: AlertRule[] }[] }).groups.flatMap(({ rules }) => rules)
}

/** Labels become placeholders, and the paths of documents become links. */
const markdownOf = (annotation: string): string =>
  annotation
    .replace(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => label.toUpperCase())
    .replace(/\{\{ \$value \| humanizeDuration \}\}/g, 'TIME')
    .replace(/\{\{[^}]*\}\}/g, 'N')
    .replace(/\(docs\/([^)]+)\)/g, '([details](../$1))')

const sections = (): string[] =>
  alertRules().flatMap(({ alert, for: delay, labels, annotations: { summary, description, check, remedy } }) => [
    `## ${alert}`,
    markdownOf(`**${summary}** (${labels.severity}${delay ? `, after ${delay}` : ''}). ${description}`),
    markdownOf(`${check} ${remedy}`),
  ])

export const alertsPage = (): Page => ({
  name: 'alerts.md',
  title: 'Alerts',
  sources: [rulesFile],
  body: [
    'The rules expect the job `lockstep` and a `cluster` label, as in the ' +
      '[scrape config](../../deploy/prometheus/scrape.yaml). A lagging or failed mirror stays readable. ' +
      'Pause, resume, verify and explain are safe. Run failover and restore with `--dry-run` first.',
    `With [these rules](../../${rulesFile}), one outage pages once.`,
    ...sections(),
  ].join('\n\n'),
})
