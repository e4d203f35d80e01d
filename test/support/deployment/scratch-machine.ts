/**
 * A disposable copy of this Debian machine that plays the base image node:26-slim. It exists only in its own mount and
 * network namespaces, and all its writes go to memory.
 */
import { equal } from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runTool } from '../child-process.ts'

/** How a process is confined. It sees a read-only root, only a loopback interface, and has no capabilities. */
export interface Confinement {
  readonly uid: string
  readonly gid: string
  readonly env: Readonly<Record<string, string>>
  readonly writable: readonly string[]
  /** Shell commands that root runs first, in the process's own mount namespace. */
  readonly setup?: readonly string[]
}

export const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** Arguments: the root and the Node binary. The process then keeps the namespaces until its input ends. */
const ASSEMBLE = `
ip link set lo up
mount -t tmpfs -o mode=755 root "$1"
cd "$1"
mkdir -p dev proc opt root home run cache && mkdir -m 1777 tmp
for name in usr etc var; do
  mkdir -p $name .layers/$name/upper .layers/$name/work
  mount -t overlay -o lowerdir=/$name,upperdir=.layers/$name/upper,workdir=.layers/$name/work layer $name
done
cp -P /bin /sbin /lib /lib64 .
for name in null zero random urandom; do touch dev/$name && mount --bind /dev/$name dev/$name; done
mount -t proc proc proc
cp --remove-destination /etc/hosts /etc/resolv.conf etc/
npm=$(dirname "$(dirname "$(realpath "$(command -v npm)")")")
mount -t tmpfs -o mode=755 local usr/local
mkdir -p usr/local/bin usr/local/lib/node_modules/npm
touch usr/local/bin/node && mount --bind -o ro "$2" usr/local/bin/node
mount --bind -o ro "$npm" usr/local/lib/node_modules/npm
ln -s ../lib/node_modules/npm/bin/npm-cli.js usr/local/bin/npm
cache=$(npm config get cache) && mkdir -p "$cache" && mount --bind "$cache" cache
find etc/apt/sources.list.d -type f ! -name 'debian*' -delete
chroot . groupadd --non-unique --gid 1000 --force node
chroot . sh -c 'id node || useradd --non-unique --uid 1000 --gid 1000 node' > /dev/null 2>&1
echo "$(npm config get registry)"
exec cat`

/** What the build takes from this machine, in order to reach the package registries. */
const NETWORK_VARIABLE = /^((https?|no)_proxy|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR))$/i

export class ScratchMachine {
  readonly #holder: ChildProcess
  readonly #root: string
  readonly #registry: string

  private constructor(holder: ChildProcess, root: string, registry: string) {
    this.#holder = holder
    this.#root = root
    this.#registry = registry
  }

  /** Why this machine cannot host one, if so. */
  static skipReason(): string | undefined {
    const overlay =
      'mount -t tmpfs t /mnt && cd /mnt && mkdir u w r && mount -t overlay -o lowerdir=/etc,upperdir=u,workdir=w o r'
    const script = `test -f /etc/debian_version && test -L /bin && command -v ip setpriv nsenter && ${overlay}`
    const { status } = spawnSync('unshare', ['--mount', '--net', 'sh', '-c', script])
    return status === 0 ? undefined : 'this test needs Debian, iproute2, and root with namespaces and overlay mounts'
  }

  static async create(): Promise<ScratchMachine> {
    const root = mkdtempSync(join(tmpdir(), 'lockstep-machine-'))
    const args = ['--mount', '--net', 'sh', '-ec', ASSEMBLE, 'sh', root, process.execPath]
    const holder = spawn('unshare', args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const [registry] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')])
    if (!Buffer.isBuffer(registry)) throw new Error('cannot assemble the root file system')
    return new ScratchMachine(holder, root, registry.toString().trim())
  }

  /** The path under which this process reaches a file of the machine. */
  pathOf(path: string): string {
    return `/proc/${this.#holder.pid}/root${this.#root}${path}`
  }

  /** Runs a shell command as root, on a writable root and with this machine's network. Rejects if it fails. */
  async administer(command: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => NETWORK_VARIABLE.test(name))),
      PATH: DEFAULT_PATH,
      HOME: '/root',
      npm_config_registry: this.#registry,
      npm_config_cache: '/cache',
      npm_config_prefer_offline: 'true',
      npm_config_fetch_timeout: '30000',
      ...variables,
    }
    const args = [`--target=${this.#holder.pid}`, '--mount', 'chroot', this.#root, 'sh', '-c', command]
    const { status, stdout, stderr } = await runTool('nsenter', args, { env, timeoutMs: 300_000 })
    equal(status, 0, `${command}\n${stdout}${stderr}`)
    return stdout
  }

  /** The command line that runs `command` confined. Every step replaces its process, so signals reach `command`. */
  confined({ uid, gid, env, writable, setup = [] }: Confinement, command: readonly string[]): string[] {
    const script = [
      ...writable.map(path => `mount --bind ${path} ${path}`),
      ...['/', '/usr', '/usr/local', '/etc', '/var', '/cache'].map(path => `mount -o remount,bind,ro ${path}`),
      ...setup,
      `exec setpriv --reuid=${uid} --regid=${gid} --clear-groups --no-new-privs --bounding-set=-all env -i "$@"`,
    ].join('\n')
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
    const enter = ['nsenter', `--target=${this.#holder.pid}`, '--mount', '--net', 'unshare', '--mount']
    return [...enter, 'chroot', this.#root, 'sh', '-ec', script, 'sh', ...variables, ...command]
  }

  async close(): Promise<void> {
    this.#holder.stdin?.end()
    await once(this.#holder, 'exit')
    rmdirSync(this.#root)
  }
}
