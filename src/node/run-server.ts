/** `lockstep server`: reads the configuration, starts a node and runs it until a signal; called by bin/lockstep. */

import { statSync } from 'node:fs'
import { systemClock } from '../core/async/clock.ts'
import { messageOf, OperationalError } from '../core/errors.ts'
import { LoggerLevels } from '../core/logger-levels.ts'
import { printableLine, printableText } from '../core/printable.ts'
import { type PropertyOrigins, withOrigins } from '../core/property-origins.ts'
import { StopSignals } from '../core/stop-signals.ts'
import { CONFIGURATION, type Finding, messagesOf } from '../core/vocabulary/findings.ts'
import { awaitReady } from './await-ready.ts'
import { checkDestination } from './client/check/check-destination.ts'
import { endOnFatalErrors } from './fatal-errors.ts'
import { checkCluster } from './joined/check-cluster.ts'
import { keptAlive } from './kept-alive.ts'
import { type LoadedSettings, loadSettings } from './load-settings.ts'
import { startNode } from './node.ts'
import { nodeLogger } from './node-logger.ts'
import { readPropertiesFile } from './settings.ts'
import { SettingsError } from './settings-error.ts'
import { startupFileProblems } from './startup-files.ts'
import { isDiskFull } from './storage-health.ts'
import { tuneV8 } from './tune-v8.ts'
import { commitOfBuild, version } from './version.ts'

export interface ServerOptions {
  readonly config: string | undefined
  /** `name=value` overrides of the file. */
  readonly set: readonly string[]
  /** Only look at the configuration, and end. */
  readonly check?: boolean
}

/** A graceful stop may take this long; then the process ends without it (recovery makes that safe). */
const STOP_MAX_MS = 10_000
/** A broker of a cluster hands its leaderships over first. */
const LEAVE_MAX_MS = 30_000

const print = (stream: NodeJS.WriteStream, text: string): void => void stream.write(printableText(text))

/** Resolves to the exit code when the node has stopped. */
export function runServer(options: ServerOptions): Promise<number> {
  return keptAlive(() => serve(options))
}

async function serve(options: ServerOptions): Promise<number> {
  let loaded: LoadedSettings
  let given: Map<string, string>
  const origins = new Map<string, string>()
  try {
    given = propertiesOf(options, origins)
    loaded = await loadSettings(given, {
      configFile: options.config,
      environment: process.env,
    })
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error
    return refuse(error.problems, origins)
  }
  const { settings, redact } = loaded
  const problems = await startupFileProblems(settings, options.check ? 'check' : 'start')
  if (problems.length > 0) return refuse(problems.map(redact), origins)
  if (options.check) return check(loaded)
  tuneV8()
  // A pipe, such as /dev/stdin, can be read only once.
  const isFile = options.config !== undefined && statSync(options.config, { throwIfNoEntry: false })?.isFile()
  settings.credentials.reread = async () => {
    const next = await loadSettings(isFile ? propertiesOf(options, new Map()) : given, {
      configFile: options.config,
      environment: process.env,
    })
    // Links must not read the files of the new credentials either.
    const nodeKeyStores = [
      ...new Set([...settings.linkAccess.nodeKeyStores, ...next.settings.linkAccess.nodeKeyStores]),
    ]
    Object.assign(settings.linkAccess, { nodeKeyStores })
    return next.settings
  }
  const loggers = new LoggerLevels(settings.logLevel)
  const logger = nodeLogger({ levels: loggers, out: process.stdout })
  endOnFatalErrors(logger)
  for (const warning of settings.warnings) logger.warn(warning)
  const stopped = signalled()
  const isClustered = settings.joined !== undefined || settings.client !== undefined
  try {
    const commit = commitOfBuild()
    const starting = startNode(settings, { logger, loggers, version, commit })
    // A node may wait for the controllers of its cluster, or for its last session to end: for whoever stops it that is
    // a crash.
    const node = await (isClustered ? Promise.race([starting, stopped]) : starting)
    if (typeof node === 'string') {
      logger.info('stopped before the node was ready', { signal: node })
      return 0
    }
    const stopping = new AbortController()
    void stopped.then(() => stopping.abort())
    if (await awaitReady(node, { clock: systemClock, logger, signal: stopping.signal }))
      logger.info('the node is ready', {
        version,
        ...(commit === undefined ? {} : { commit: commit.slice(0, 12) }),
        ...(settings.client ? { mode: 'client' } : { kafka: node.kafkaAddresses.join(',') }),
        rest: node.restUrl,
        clusterId: node.clusterId,
      })
    const signal = await stopped
    logger.info('stopping', { signal })
    await withinLimit(node.close(), isClustered ? LEAVE_MAX_MS : STOP_MAX_MS)
    logger.info('stopped')
    return 0
  } catch (error) {
    if (error instanceof SettingsError) return refuse(error.problems.map(redact), origins)
    const hint = error instanceof OperationalError && error.hint ? ` (${error.hint})` : ''
    logger.error('the node is stopping because of a fatal error', { error: redact(messageOf(error)) })
    print(process.stderr, `Error: ${redact(messageOf(error))}${hint}\n`)
    return 1
  }
}

/** Exit code 2 keeps a supervisor from restarting the node. */
function refuse(problems: readonly string[], origins: PropertyOrigins): number {
  const { message } = new SettingsError(problems.map(printableLine))
  print(process.stderr, `Error: the configuration cannot be used: ${withOrigins(message, origins)}\n`)
  return 2
}

async function check(loaded: LoadedSettings): Promise<number> {
  const { settings } = loaded
  if (settings.client)
    return printReport(
      loaded,
      await checkDestination(settings, settings.client),
      'The destination can be used in client mode.',
    )
  if (await isDiskFull(settings.dataDirectory)) {
    print(process.stderr, `Error: the data directory ${settings.dataDirectory} cannot be written: its disk is full\n`)
    return 1
  }
  if (!settings.joined) return printReport(loaded, [], 'The configuration is valid.')
  return printReport(loaded, await checkCluster(settings, settings.joined), 'The cluster can be joined.')
}

/** Returns exit code 1 if the cluster cannot be used as it is, and 2 where a start exits with 2. */
function printReport({ settings, redact }: LoadedSettings, findings: readonly Finding[], verdict: string): number {
  for (const fact of messagesOf(findings, 'INFO')) print(process.stdout, `${fact}\n`)
  for (const warning of [...settings.warnings, ...messagesOf(findings, 'WARNING')])
    print(process.stderr, `Warning: ${warning}\n`)
  const problems = messagesOf(findings, 'FAILED')
  for (const problem of problems) print(process.stderr, `Error: ${settings.client ? redact(problem) : problem}\n`)
  if (problems.length > 0) return findings.some(({ subject }) => subject === CONFIGURATION) ? 2 : 1
  print(process.stdout, `${verdict}\n`)
  return 0
}

function propertiesOf(options: ServerOptions, origins: Map<string, string>): Map<string, string> {
  const properties =
    options.config === undefined ? new Map<string, string>() : readPropertiesFile(options.config, origins)
  for (const text of options.set) {
    const at = text.indexOf('=')
    if (at <= 0) throw new SettingsError([`--set "${text}" is not of the form name=value`])
    origins.delete(text.slice(0, at).trim())
    properties.set(text.slice(0, at).trim(), text.slice(at + 1).trim())
  }
  return properties
}

/** Resolves with the first SIGINT or SIGTERM; the second one ends the process at once. */
function signalled(): Promise<NodeJS.Signals> {
  return new Promise(resolve => {
    const signals = new StopSignals()
    const onSignal = (signal: NodeJS.Signals) => {
      if (signals.isSecond(signal, performance.now())) process.exit(1)
      resolve(signal)
    }
    process.on('SIGINT', onSignal)
    process.on('SIGTERM', onSignal)
  })
}

async function withinLimit(closing: Promise<void>, limitMs: number): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const limit = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`the node did not stop within ${limitMs / 1000} s`)), limitMs)
  })
  await Promise.race([closing, limit]).finally(() => clearTimeout(timer))
}
