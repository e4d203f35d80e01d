/**
 * Times `lockstep plan` on a distant source with many topics.
 *
 * `npm run bench -- plan [--topics 5000] [--groups 1000] [--rtt MS] [--runs N]`
 */
import { strictEqual } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs, promisify } from 'node:util'
import { eventually } from '../test/support/eventually.ts'
import { quickJvm } from '../test/support/kafka/class-archive.ts'
import { KafkaCluster } from '../test/support/kafka/cluster.ts'
import { Opened } from '../test/support/opened.ts'
import { startDistantSource } from '../test/support/scenarios/distant-source.ts'
import { ManyPartitions } from '../test/support/scenarios/many-partitions.ts'

const { values } = parseArgs({
  options: {
    topics: { type: 'string', default: '5000' },
    groups: { type: 'string', default: '1000' },
    rtt: { type: 'string', default: '50' },
    runs: { type: 'string', default: '3' },
  },
})
const POLL = { timeoutMs: 300_000, intervalMs: 1000 }

const opened = new Opened()
const directory = await mkdtemp(join(tmpdir(), 'lockstep-plan-'))
try {
  const line = { roundTripMs: Number(values.rtt), bytesPerSecond: 12.5e6 }
  const jvmArguments = ['-Xmx2g', ...quickJvm, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
  const [source, destination] = await Promise.all([
    startDistantSource(opened, line, { jvmArguments, properties: { 'broker.session.timeout.ms': '60000' } }),
    opened.add(KafkaCluster.start({ version: '4.3.1' })),
  ])
  const topics = { prefix: 'many', topics: Number(values.topics), partitions: 1 }
  const client = await opened.add(ManyPartitions.connect(source.cluster.bootstrap, topics))
  await client.create()
  await eventually(() => client.ends(), POLL)
  await client.produce(5)
  await eventually(() => client.commit(Number(values.groups), 3), POLL)
  const args = ['src/bin/lockstep.ts', 'plan', '--mode', 'client', '--directory', directory, '--force', '-o', 'json']
  args.push('--source-bootstrap-server', source.bootstrap, '--destination-bootstrap-server', destination.bootstrap)
  for (let run = 0; run < Number(values.runs); run++) {
    const beganMs = performance.now()
    const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 28 })
    const seconds = (performance.now() - beganMs) / 1000
    const plan: { topics: { bytes: number | null; transactional: boolean | null }[] } = JSON.parse(stdout)
    strictEqual(plan.topics.filter(topic => topic.bytes && topic.transactional !== true).length, topics.topics)
    console.log(`${topics.topics} topics at ${values.rtt} ms: ${seconds.toFixed(1)} s, of which 5 s observe the rates`)
  }
} finally {
  await opened.close()
  await rm(directory, { recursive: true, force: true })
}
