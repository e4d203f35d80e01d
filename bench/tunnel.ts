/**
 * A source-initiated link against an ordinary one, both with SASL_SSL: `npm run bench -- tunnel [--runs N] [CASE...]`.
 * The cases are named in `CASES`. The source-side node shares the machine with everything else.
 */
import { parseArgs } from 'node:util'
import { freePorts } from '../test/support/free-port.ts'
import { startSlowLine } from '../test/support/hostile/slow-line.ts'
import { KafkaCluster } from '../test/support/kafka/cluster.ts'
import { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import { createLink, reaches, tunnelSecurity } from '../test/support/scenarios/tunnel-links.ts'
import { type Backlog, fillTopic } from './mirror/backlog.ts'
import { ClusterClient } from './mirror/cluster-client.ts'
import { type CopyRate, copyRate } from './mirror/copy-rate.ts'

const ROUND_TRIP_MS = 50
const CASES: Readonly<Record<string, { megabits: number; partitions: number; megabytes: number }>> = {
  '100mbit': { megabits: 100, partitions: 8, megabytes: 60 },
  '400mbit-1-partition': { megabits: 400, partitions: 1, megabytes: 400 },
  '400mbit': { megabits: 400, partitions: 16, megabytes: 300 },
  '1gbit': { megabits: 1000, partitions: 16, megabytes: 900 },
}

function rateText({ megabytesPerSecond, cpuSecondsByProcess, bytes }: CopyRate): string {
  const [node, relay, kafka, line] = cpuSecondsByProcess.map(seconds => ((seconds * 1e9) / bytes).toFixed(1))
  const cpu = `destination ${node}, source-side node ${relay}, Kafka ${kafka}, emulated line ${line}`
  return `${megabytesPerSecond.toFixed(1)} MB/s; CPU s/GB: ${cpu}`
}

const { values, positionals } = parseArgs({
  options: { runs: { type: 'string', default: '1' } },
  allowPositionals: true,
})
const cases = (positionals.length > 0 ? positionals : Object.keys(CASES)).map(name => {
  const found = CASES[name]
  if (!found) throw new Error(`Unknown case "${name}". Use one of: ${Object.keys(CASES).join(', ')}`)
  return found
})
const opened = new Opened()
try {
  const line = { roundTripMs: 0, bytesPerSecond: 1 }
  const [lanPort = 0, wanPort = 0, lineToKafka = 0, lineToRest = 0] = await freePorts(4)
  const security = await opened.add(tunnelSecurity())
  const secure = security.listener('reader')
  const [kafka, relay, node] = await opened.all<[KafkaCluster, LockstepNode, LockstepNode]>([
    KafkaCluster.start({
      version: '4.3.1',
      listeners: { SECURE: lanPort, WAN: wanPort },
      advertised: { WAN: `127.0.0.1:${lineToKafka}` },
      // The JVM's AES intrinsics need the optimizing compiler, which test clusters turn off.
      jvmArguments: ['-Xmx1g', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'],
      properties: {
        ...secure,
        ...Object.fromEntries(Object.entries(secure).map(([key, value]) => [key.replace('.secure.', '.wan.'), value])),
        'listener.security.protocol.map': `${secure['listener.security.protocol.map']},WAN:SASL_SSL`,
      },
    }),
    LockstepNode.start(),
    LockstepNode.start(security.node),
  ])
  await opened.add(startSlowLine(lineToKafka, wanPort, line))
  await opened.add(startSlowLine(lineToRest, Number(new URL(node.rest.origin).port), line, 'client'))
  const source = await opened.add(ClusterClient.connect(kafka.bootstrap))
  const mirrors = await opened.add(ClusterClient.connect(node.bootstrap))
  const pids = [node.pid ?? 0, relay.pid ?? 0, kafka.node(1).pid ?? 0, process.pid]
  let links = 0

  const measure = async (backlog: Backlog, kind: 'ordinary' | 'tunnel'): Promise<CopyRate> => {
    const name = `link${links++}`
    const ordinary = { 'bootstrap.servers': `127.0.0.1:${lineToKafka}`, ...security.client('reader') }
    const configs = kind === 'tunnel' ? { 'connection.mode': 'INBOUND' } : ordinary
    const side = await createLink(node, name, { ...configs, 'cluster.link.prefix': name })
    if (kind === 'tunnel')
      await createLink(relay, name, security.sourceSide(`127.0.0.1:${lineToRest}`, `127.0.0.1:${lanPort}`))
    await reaches(side, 'ACTIVE')
    await side.link.mirror(backlog.topic)
    const ends = () => mirrors.endOffsets(name + backlog.topic, backlog.partitions)
    const rate = await copyRate({ backlog, ends, pids, failure: () => node.output + relay.output, pollMs: 50 })
    await node.rest.call('DELETE', `/topics/${name}${backlog.topic}`)
    return rate
  }

  for (const [index, { megabits, partitions, megabytes }] of cases.entries()) {
    const backlog = await fillTopic(source, `case${index}`, { partitions, recordsPerBatch: 16, bytes: megabytes * 1e6 })
    Object.assign(line, { roundTripMs: ROUND_TRIP_MS, bytesPerSecond: (megabits * 1e6) / 8 })
    for (let run = 0; run < Number(values.runs); run++) {
      // The tunnel goes first, so that warming up never counts in its favour.
      const tunnel = await measure(backlog, 'tunnel')
      const ordinary = await measure(backlog, 'ordinary')
      const percent = Math.round((100 * tunnel.megabytesPerSecond) / ordinary.megabytesPerSecond)
      console.log(`${megabits} Mbit/s, ${ROUND_TRIP_MS} ms, ${partitions} partitions: ${percent}% of an ordinary link`)
      console.log(`  ordinary: ${rateText(ordinary)}\n  source-initiated: ${rateText(tunnel)}`)
    }
  }
} finally {
  await opened.close()
}
