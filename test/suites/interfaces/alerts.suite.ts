/**
 * The alerts of deploy/prometheus as Prometheus judges them: syntax, when they fire and when not; and that it can read
 * what nodes say.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { rulesFile } from '../../../scripts/docs/alerts.ts'
import { dashboardSections } from '../../../scripts/docs/dashboard-panels.ts'
import { healthyCluster, type Outage, outages } from '../../support/alerts/outages.ts'
import { runTool } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('promtool')

test('promtool finds nothing wrong with the rules', { skip }, async () => {
  const { status, stdout, stderr } = await runTool('promtool', ['check', 'rules', rulesFile])
  equal(status, 0, `${stdout}${stderr}`)
})

async function withFile<T>(content: unknown, use: (file: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-alerts-'))
  try {
    const file = join(folder, 'rules.yaml')
    await writeFile(file, stringify(content))
    return await use(file)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

test('the queries of the dashboard are PromQL', { skip }, async () => {
  const queries = dashboardSections.flatMap(({ panels }) => panels.flatMap(panel => Object.values(panel.queries)))
  const rules = queries.map((expr, index) => ({ record: `panel:query:${index}`, expr }))
  await withFile({ groups: [{ name: 'dashboard', rules }] }, async file => {
    const { status, stdout, stderr } = await runTool('promtool', ['check', 'rules', file])
    equal(status, 0, `${stdout}${stderr}`)
  })
})

/** Counts the minutes in which an alert fires, but did not a minute earlier. */
const notificationsIn = (minutes: number): string =>
  'sum by (alertname) (count_over_time(' +
  `(ALERTS{alertstate="firing"} unless ALERTS{alertstate="firing"} offset 1m)[${minutes}m:1m]))`

function raise(cases: readonly Outage[]): ReturnType<typeof runTool> {
  const tests = cases.map(({ name, series, raises, minutes = 40 }) => ({
    interval: '1m',
    input_series: Object.entries({ ...healthyCluster, ...series }).map(([name, values]) => ({ series: name, values })),
    promql_expr_test: [
      {
        // promtool prints the expression of a failure, but not the name of its test.
        expr: `${notificationsIn(minutes)} # ${name}`,
        eval_time: `${minutes}m`,
        exp_samples: [...Map.groupBy(raises, alert => alert)].map(([alert, { length }]) => ({
          labels: `{alertname="${alert}"}`,
          value: length,
        })),
      },
    ],
  }))
  const content = { rule_files: [resolve(rulesFile)], evaluation_interval: '1m', tests }
  return withFile(content, file => runTool('promtool', ['test', 'rules', file]))
}

test('one outage pages once, and every health reason raises an alert', { skip }, async () => {
  const { status, stdout, stderr } = await raise(outages)
  equal(status, 0, `${stdout}${stderr}`)
})

test('promtool fails a case whose alert does not fire', { skip }, async () => {
  equal((await raise([{ name: 'nothing is wrong', series: {}, raises: ['LockstepSourceLost'] }])).status, 1)
})

test('what a node says under /metrics can be read by Prometheus', { skip }, async () => {
  const west = await LockstepNode.start()
  try {
    const east = await LockstepNode.start()
    try {
      await west.rest.call('POST', '/topics', { topic_name: 'orders', partitions_count: 2, replication_factor: 1 })
      const link = await MirrorLink.create(east, 'west', { clusterId: west.clusterId, bootstrap: west.bootstrap })
      await link.mirror('orders')
      await eventually(async () => equal((await link.describe('orders')).mirror_status, 'ACTIVE'))
      const { body } = await east.rest.request('GET', '/metrics')
      match(String(body), /lockstep_mirror_state\{link="west",topic="orders",state="ACTIVE"\} 1\n/)
      // 3 is what it says of matters of taste, such as the names that the Prometheus client gives to figures of Node.js.
      const { status, stdout, stderr } = await runTool('promtool', ['check', 'metrics'], { input: String(body) })
      ok(status === 0 || status === 3, `${stdout}${stderr}`)
      const about = `${stdout}${stderr}`.split('\n').filter(line => line.startsWith('lockstep_'))
      // Its name was given away before this was asked.
      deepEqual(about, ['lockstep_fetch_throttle_seconds counter metrics should have "_total" suffix'])
    } finally {
      await east.close()
    }
  } finally {
    await west.close()
  }
})
