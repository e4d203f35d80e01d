/** A PostgreSQL server on loopback with logical replication. The user `postgres` needs no password. */
import { strictEqual } from 'node:assert/strict'
import { chown, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runTool, startProcess } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { postgresCommand } from '../requirements.ts'

export interface Postgres {
  readonly port: number
  /** Runs the statements in one transaction, and returns the rows. */
  readonly sql: (statements: string) => Promise<string>
  readonly close: () => Promise<void>
}

const NOBODY = 65_534
const isRoot = process.getuid?.() === 0

/** PostgreSQL refuses to run as root. */
const unprivileged = (name: string, args: readonly string[]): [string, readonly string[]] =>
  isRoot
    ? ['setpriv', [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups', postgresCommand(name), ...args]]
    : [postgresCommand(name), args]

export async function startPostgres(): Promise<Postgres> {
  const cwd = await mkdtemp(join(tmpdir(), 'lockstep-postgres-'))
  if (isRoot) await chown(cwd, NOBODY, NOBODY)
  const format = ['-D', cwd, '--username=postgres', '--auth=trust', '--no-sync', '--no-locale', '--encoding=UTF8']
  const formatted = await runTool(...unprivileged('initdb', format), { cwd })
  strictEqual(formatted.status, 0, formatted.stderr)
  const [port = 0] = await freePorts(1)
  const settings = ['listen_addresses=127.0.0.1', `port=${port}`, 'unix_socket_directories=', 'wal_level=logical']
  const args = ['-D', cwd, ...settings.flatMap(setting => ['-c', setting])]
  const server = await startProcess(...unprivileged('postgres', args), { cwd })
  const sql = async (statements: string): Promise<string> => {
    const url = `postgresql://postgres@127.0.0.1:${port}/postgres`
    const { status, stdout, stderr } = await runTool(postgresCommand('psql'), [url, '-XqAt', '-c', statements])
    strictEqual(status, 0, `${stderr}${server.output()}`)
    return stdout.trim()
  }
  await eventually(() => sql('select 1'), { intervalMs: 200 })
  return { port, sql, close: () => server.stop().then(() => rm(cwd, { recursive: true, force: true })) }
}
