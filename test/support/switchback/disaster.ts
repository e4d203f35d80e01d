/** The loss of the primary with records that its standby lacks, and the failback. */
import { deepStrictEqual, match, notStrictEqual, strictEqual } from 'node:assert/strict'
import { globSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { repositoryRoot } from '../cache.ts'
import { runTool } from '../child-process.ts'
import { javaProperties } from '../clients/client-security.ts'
import { eventually } from '../eventually.ts'
import { writeProperties } from '../properties-file.ts'
import { authOf } from '../security/plain-cluster.ts'
import type { Region } from './region.ts'
import { FORCED, type Switchback, WAIT } from './switchback.ts'

const strandedPrefix = ({ name }: Region): string => `stranded-in-${name}-`
const strandedOrders = (region: Region): string[] => [0, 1, 2].map(index => strandedPrefix(region) + index)

export interface DisasterOptions {
  /** False leaves the old primary running, which saves its restart. */
  readonly kills?: boolean
  /** Restores all topics of the old primary with these options. Default: by one command. */
  readonly restore?: (flags: string) => Promise<unknown>
}

/** `orders` and `payments` diverge, and `balances` does not. The application must not be running. */
export async function disasterAndFailback(switchback: Switchback, options: DisasterOptions = {}): Promise<void> {
  const { shop, primary: lost, standby: survivor } = switchback
  const topics = shop.topics.join(' ')
  const { kills = true, restore = flags => lost.run(`mirror truncate-and-restore ${topics} ${flags} ${FORCED}`) } =
    options
  const diverged = [shop.orders, shop.payments]
  await switchback.assertInSync()
  await strand(switchback)
  if (kills) await lost.kill()
  await survivor.run(`mirror failover ${topics} --use-latest-offsets ${FORCED}`)
  switchback.swap()
  await Promise.all([kills && lost.restart(), shop.start(survivor).then(() => shop.stop())])

  const idsOf = () => Promise.all(shop.topics.map(async topic => (await lost.admin.describe(topic)).id))
  await eventually(async () => {
    const rows = await Promise.all(shop.topics.map(topic => lost.link.restore(topic, { validateOnly: true })))
    const errors = rows.map(row => (row?.error_code ? row.error_name : null))
    deepStrictEqual(errors, ['MIRROR_NEEDS_RECOPY', 'MIRROR_NEEDS_RECOPY', null], JSON.stringify(rows))
  }, WAIT)
  const before = await idsOf()
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
  try {
    await restore(`--recopy --export-dir ${folder}`)
    await switchback.assertSwitched()
    const after = await idsOf()
    for (const index of diverged.keys()) notStrictEqual(after[index], before[index])
    strictEqual(after[2], before[2], 'the topic without stranded records was replaced')
    for (let run = 0; run < 2; run++) await produceExports(folder, survivor)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }

  await switchback.assertComplete()
  const strandedIn = async (topic: string) =>
    (await shop.read(survivor, topic)).flatMap(({ value }) => (value.startsWith(strandedPrefix(lost)) ? value : []))
  deepStrictEqual(await strandedIn(shop.orders), strandedOrders(lost))
  deepStrictEqual(await strandedIn(shop.payments), [`${strandedPrefix(lost)}commit`])
}

async function strand({ shop, primary, standby }: Switchback): Promise<void> {
  await standby.run(`mirror pause ${shop.orders} ${shop.payments}`)
  await eventually(async () => {
    for (const topic of [shop.orders, shop.payments])
      for (const { partition_state: state } of (await standby.link.describe(topic)).mirror_lags) match(state, /PAUSED/)
  }, WAIT)
  const { application } = primary
  await application.produce(shop.orders, { partition: 1, records: strandedOrders(primary).map(value => ({ value })) })
  for (const end of ['abort', 'commit'] as const) {
    const records = [{ key: 'refund', value: strandedPrefix(primary) + end }]
    await application.produce(shop.payments, {
      partition: 0,
      records,
      transaction: { id: `${shop.name}-refunds`, end },
    })
  }
}

async function produceExports(folder: string, { admin }: Region): Promise<void> {
  const properties = join(folder, 'client.properties')
  await writeProperties(properties, javaProperties(authOf('admin')))
  const files = globSync(join(folder, '*/*/*.log'))
  const cluster = ['--bootstrap-server', admin.bootstrap, '--command-config', properties]
  const command = [join(repositoryRoot, 'src/bin/lockstep.ts'), 'tail', 'produce', ...files, ...cluster]
  const env = { NODE_COMPILE_CACHE: join(repositoryRoot, '.cache/compiled'), ...process.env }
  const { status, stdout, stderr } = await runTool(process.execPath, command, { env })
  strictEqual(status, 0, stdout + stderr)
}
