/** Checks for a package that only some links need and that is therefore not installed with Lockstep. */
import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { AuthenticationAborted } from '../../network/sasl/client-exchange.ts'

/** Throws an error that says what to install. `feature` is the subject of its sentence. */
export function requirePackage(name: string, feature: string): void {
  try {
    import.meta.resolve(name)
  } catch {
    throw new AuthenticationAborted(
      `${feature} needs the optional package ${name}. ` +
        `Run "${installCommand(name, resolve(import.meta.dirname, '../../../..'))}" ` +
        'as the owner of the installation, then restart the node. ' +
        "In a container, add that command to the image's build",
    )
  }
}

/** The command that adds a supported version of `name` to the Lockstep package in `root`, from any directory. */
export function installCommand(name: string, root: string): string {
  if (basename(dirname(root)) !== 'node_modules') return `npm ci --include=dev --prefix ${quoted(root)}`
  const { peerDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const spec = `${name}@${/\d+/.exec(peerDependencies[name])}`
  const project = resolve(root, '../..')
  // A global installation is in PREFIX/lib/node_modules, without a package.json above it.
  return existsSync(join(project, 'package.json'))
    ? `npm install --prefix ${quoted(project)} ${spec}`
    : `npm install --global --prefix ${quoted(dirname(project))} ${spec}`
}

const quoted = (path: string): string => (/^[\w./@-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`)
