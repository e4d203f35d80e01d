/**
 * Throughput and CPU cost of a fresh node with default settings on a given line: `npm run bench -- wan [CASE...]`.
 * The cases are named in `wan/cases.ts`. `npm run bench -- cost` runs the case `loopback` beside MirrorMaker 2.
 */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { setTimeout as latency } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { lockstepAt } from '../src/cli/fakes/run-command.ts'
import { makeAuthority } from '../src/kafka/network/tls/fakes/test-certificates.ts'
import type { Compression } from '../src/kafka/protocol/batches/batch-header.ts'
import { freePorts } from '../test/support/free-port.ts'
import { startSlowLine } from '../test/support/hostile/slow-line.ts'
import { KafkaCluster } from '../test/support/kafka/cluster.ts'
import { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import { type Backlog, backlogBytes, backlogRecords } from './mirror/backlog.ts'
import { ClusterClient } from './mirror/cluster-client.ts'
import { type CopyRate, type CpuCost, copyRate } from './mirror/copy-rate.ts'
import { mirrorTopic, type Source } from './mirror/lockstep-side.ts'
import { MIRROR_MAKER_VERSION, MirrorMaker } from './mirror/mirror-maker.ts'
import { caseNamed, DEFAULT_CASES } from './wan/cases.ts'
import type { SourceRequest, SourceResponse } from './wan/source-process.ts'
import { dropConnections, IN_NEW_NAMESPACE, SOURCE_HOST, startTcpLine } from './wan/tcp-line.ts'

/**
 * The host of a virtual machine reclaims free memory within seconds, and touching it again is expensive. With `--cold`,
 * each copy waits this long, so that it does not profit from the pages that the previous copy has freed.
 */
const RECLAIM_MS = 10_000
/** The tests' brokers run without the optimizing compiler, which would slow MirrorMaker down. */
const TARGET_JVM = ['-Xmx1g', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']

const { values, positionals } = parseArgs({
  options: {
    runs: { type: 'string', default: '3' },
    /** `relay` delays bytes, `tcp` delays packets between network namespaces, and `none` is plain loopback. */
    line: { type: 'string', default: 'relay' },
    /** Replaces the size of each case's backlog. */
    megabytes: { type: 'string' },
    /** Replaces each case's batch size, in KB. */
    batch: { type: 'string' },
    /** Runs the node from another checkout, such as an earlier release. */
    root: { type: 'string' },
    cold: { type: 'boolean' },
    /** Turns the node's direct I/O off. */
    'page-cache': { type: 'boolean' },
    tls: { type: 'boolean' },
    /** The source's `socket.send.buffer.bytes`. */
    'send-buffer': { type: 'string', default: '102400' },
    /** On a `tcp` line, silently drops all connections halfway through the backlog. */
    drop: { type: 'boolean' },
    /** Also times `lockstep verify` of each copy. */
    verify: { type: 'boolean' },
    /** Runs a tuned MirrorMaker 2 after each run of Lockstep. */
    'mirror-maker': { type: 'boolean' },
  },
  allowPositionals: true,
})
const isTcp = values.line === 'tcp'
if (isTcp && !process.env['LOCKSTEP_OWN_NAMESPACE']) {
  const [command, ...args] = [...IN_NEW_NAMESPACE, ...process.argv]
  const env = { ...process.env, LOCKSTEP_OWN_NAMESPACE: '1' }
  process.exit(spawnSync(command, args, { stdio: 'inherit', env }).status ?? 1)
}

const defaultCases = values.line === 'none' ? ['loopback'] : DEFAULT_CASES
const cases = (positionals.length > 0 ? positionals : defaultCases).map(text => {
  const { line, megabytes, partitions = 1, batchKilobytes = 16, compression = 'none' } = caseNamed(text)
  if (!line && values.line !== 'none') throw new Error(`The case "${text}" has no line. Add --line none`)
  const { megabits = 0, roundTripMs = 0, lossPercent = 0 } = line ?? {}
  const bytes = Number(values.megabytes ?? megabytes) * 1e6
  return {
    text,
    line: { roundTripMs, bytesPerSecond: (megabits * 1e6) / 8, lossPercent },
    size: { partitions, recordsPerBatch: Number(values.batch ?? batchKilobytes), bytes, compression },
  }
})
const [relayPort = 0, port = 0] = await freePorts(2)

await withOpened(async opened => {
  const source = await startSource(opened)
  for (const [index, { text, line, size }] of cases.entries())
    await withOpened(async opened => {
      const backlog = source.backlogs[index] as Backlog
      if (isTcp) await opened.add(startTcpLine(source.pid, line))
      if (values.line === 'relay') await opened.add(startSlowLine(relayPort, port, line))
      const measure = async (name: string, copy: () => Promise<CopyRate>): Promise<CopyRate> => {
        if (values.cold) await latency(RECLAIM_MS)
        const rate = await copy()
        const { megabytesPerSecond, stallMsMax, costs, wholeCopyCosts } = rate
        const share =
          values.line === 'none' ? '' : ` (${Math.round((1e8 * megabytesPerSecond) / line.bytesPerSecond)}%)`
        const stall = `longest stall ${(stallMsMax / 1000).toFixed(1)} s`
        console.log(`${text} ${name}: ${megabytesPerSecond.toFixed(2)} MB/s${share}, ${stall}`)
        console.log(`  last two thirds: ${costText(costs)}\n  whole copy:      ${costText(wholeCopyCosts)}`)
        return rate
      }
      for (let run = 0; run < Number(values.runs); run++) {
        const own = await measure('Lockstep', () => copyWithLockstep(source, backlog))
        if (!values['mirror-maker']) continue
        const other = await measure('MirrorMaker 2', () => copyWithMirrorMaker(source, backlog, size.compression))
        const ratio = (of: 'costs' | 'wholeCopyCosts'): string => (total(other[of][0]) / total(own[of][0])).toFixed(1)
        console.log(
          `${text} ratio of bytes per CPU second: ${ratio('costs')} (last two thirds), ` +
            `${ratio('wholeCopyCosts')} (whole copy)`,
        )
      }
    })
})

function total(cost: CpuCost | undefined): number {
  return cost ? cost.user + cost.kernel : Number.NaN
}

function costText([own, broker]: readonly CpuCost[]): string {
  const parts = `user ${own?.user.toFixed(2)}, kernel ${own?.kernel.toFixed(2)}`
  return (
    `${total(own).toFixed(2)} CPU s/GB ` +
    `(${parts})${broker ? ` and ${total(broker).toFixed(2)} at the target broker` : ''}`
  )
}

async function withOpened<Result>(work: (opened: Opened) => Promise<Result>): Promise<Result> {
  const opened = new Opened()
  return await work(opened).finally(() => opened.close())
}

async function startSource(opened: Opened): Promise<Source & SourceResponse & { pid: number }> {
  const hostName = isTcp ? SOURCE_HOST : '127.0.0.1'
  const bootstrap = `${hostName}:${values.line === 'relay' ? relayPort : port}`
  const { authority, host } = makeAuthority([hostName])
  const oneLine = (pem: string) => pem.replaceAll('\n', ' ')
  const properties = {
    'socket.send.buffer.bytes': values['send-buffer'],
    ...(values.tls && {
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,WAN:SSL',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': oneLine(host.key),
      'ssl.keystore.certificate.chain': oneLine(host.certificate),
    }),
  }
  const tlsConfigs = {
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': oneLine(authority.certificate),
  }
  const script = `${import.meta.dirname}/wan/source-process.ts`
  const [command = '', ...args] = [...(isTcp ? IN_NEW_NAMESPACE : []), process.execPath, script]
  const child = spawn(command, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  child.send({ port, bootstrap, properties, sizes: cases.map(({ size }) => size) } satisfies SourceRequest)
  const [response] = (await once(child, 'message')) as [SourceResponse]
  await opened.add(Promise.resolve({ close: async () => child.disconnect() }))
  return { ...response, bootstrap, configs: values.tls ? tlsConfigs : {}, pid: child.pid ?? 0 }
}

function copyWithLockstep(source: Source, backlog: Backlog): Promise<CopyRate> {
  return withOpened(async opened => {
    const properties = values['page-cache'] ? { 'lockstep.log.direct.io.enable': 'false' } : {}
    const node = await opened.add(
      LockstepNode.start({ properties, ...(values.root && { root: resolve(values.root) }) }),
    )
    const client = await opened.add(ClusterClient.connect(node.bootstrap))
    const topic = await mirrorTopic(node, source, { topic: backlog.topic, run: 0 })
    const rate = await watch(client, { ...backlog, topic }, node)
    if (values.verify) await timeVerification(node, { ...backlog, topic })
    return rate
  })
}

async function timeVerification(node: LockstepNode, backlog: Backlog): Promise<void> {
  const startMs = performance.now()
  const { code, out, err } = await lockstepAt(node.rest.origin, ['verify', backlog.topic, '--link', 'run-0'])
  if (code !== 0) throw new Error(out + err)
  console.log(`verify: ${(backlogBytes(backlog) / 1000 / (performance.now() - startMs)).toFixed(2)} MB/s`)
}

function copyWithMirrorMaker(source: Source, backlog: Backlog, compression: Compression): Promise<CopyRate> {
  return withOpened(async opened => {
    const target = await opened.add(KafkaCluster.start({ version: MIRROR_MAKER_VERSION, jvmArguments: TARGET_JVM }))
    const { bootstrap } = target
    const properties = {
      ...Object.fromEntries(Object.entries(source.configs ?? {}).map(([key, value]) => [`source.${key}`, value])),
      'target.producer.compression.type': compression,
    }
    const copier = await opened.add(
      MirrorMaker.start({ source: source.bootstrap, target: bootstrap, topics: [backlog.topic], properties }),
    )
    return await watch(await opened.add(ClusterClient.connect(bootstrap)), backlog, copier, target.node(1).pid)
  })
}

function watch(
  client: ClusterClient,
  backlog: Backlog,
  copier: { readonly pid: number | undefined; readonly output: string },
  targetPid?: number,
): Promise<CopyRate> {
  let willDrop = isTcp && values.drop
  const ends = async () => {
    const offsets = await client.endOffsets(backlog.topic, backlog.partitions)
    if (willDrop && 2 * offsets.reduce((sum, end) => sum + end) > backlogRecords(backlog)) {
      willDrop = false
      dropConnections()
    }
    return offsets
  }
  const pids = [copier.pid, targetPid].filter(pid => pid !== undefined)
  return copyRate({ backlog, ends, pids, failure: () => copier.output, pollMs: 50 })
}
