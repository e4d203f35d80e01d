/** Starts a binary of the package. Any Node must be able to load this file, to report that it is too old. */
import { readFileSync } from 'node:fs'
import * as module from 'node:module'
import * as net from 'node:net'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { ADDRESS_ATTEMPT_MS } from '../core/address-attempt.ts'

const userCache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'lockstep')

/** `main` must import its code dynamically, because an older Node cannot load it. */
export async function launch(main: (args: readonly string[]) => Promise<void>): Promise<void> {
  requireSupportedNode()
  // The compile cache shortens the next start by a third. It is skipped if the folder is not writable.
  module.enableCompileCache(userCache)
  // fetch and the AWS SDK open their own sockets, so only the process's default reaches every connection.
  net.setDefaultAutoSelectFamilyAttemptTimeout(
    Math.max(ADDRESS_ATTEMPT_MS, net.getDefaultAutoSelectFamilyAttemptTimeout()),
  )
  await main(process.argv.slice(2))
}

/** npm only warns about `engines`. A clone makes the same check in scripts/bootstrap.mjs. */
function requireSupportedNode(): void {
  const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8')
  const minimum = (JSON.parse(manifest) as { engines: { node: string } }).engines.node.replace('>=', '')
  if (isAtLeast(process.versions.node, minimum)) return
  process.stderr.write(
    `Error: Lockstep needs Node ${minimum} or newer, but this is Node ${process.versions.node}. Upgrade Node.\n`,
  )
  process.exit(1)
}

function isAtLeast(version: string, minimum: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  const [majorMin = 0, minorMin = 0] = minimum.split('.').map(Number)
  return major > majorMin || (major === majorMin && minor >= minorMin)
}
