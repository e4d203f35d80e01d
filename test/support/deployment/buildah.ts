/**
 * Builds and runs images with Debian's buildah, for the container suite. It needs no registry and no container
 * runtime: the base image comes from debootstrap, and a container is a chroot that shares this machine's network.
 */
import { equal, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { copyFileSync, cpSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { cached } from '../cache.ts'
import { type RunningProcess, runTool, startProcess } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import { requireEverything } from '../requirements.ts'
import { DEFAULT_PATH } from './scratch-machine.ts'

/** What an image tells a container engine. */
export interface ImageConfig {
  readonly Entrypoint: readonly string[]
  readonly Cmd: readonly string[]
  readonly Volumes: Readonly<Record<string, object>>
  readonly StopSignal: NodeJS.Signals
}

export interface Container {
  /** The process of the image's entry point. */
  readonly pid: number
  readonly output: () => string
  /** Sends the image's stop signal to that process alone, as an engine does. Returns its exit code. */
  stop(): Promise<number>
}

/** Each is also the name of its Debian package. */
const PROGRAMS = ['buildah', 'debootstrap']
const STEP_MS_MAX = 600_000
/** The time that the manual allows for a shutdown. */
const STOP_MS_MAX = 40_000
/** How this machine reaches its Debian mirror. */
const APT_SETTINGS = ['Acquire::http', 'Acquire::Check-Valid-Until', 'Acquire::Check-Date']
/** Buildah hides the pid of its command. The inner shell prints its own, and then becomes the command. */
const REPORT_PROCESS = `sh -c 'echo "container pid $$"; exec "$@"' sh "$@"; echo "container exit code $?"`

const missingPrograms = (): string[] => PROGRAMS.filter(name => spawnSync(name, ['--version']).status !== 0)

/** For the `skip` option of a test. Only a run that forbids skips installs packages on this machine. */
export function skipWithoutBuildah(): string | false {
  if (requireEverything) return false
  if (process.getuid?.() !== 0 || !existsSync('/etc/debian_version')) return 'building the image needs root on Debian'
  const missing = missingPrograms()
  return missing.length > 0 && `cannot find ${missing.join(' and ')}, which npm run test:long installs`
}

async function outputOf(command: string, args: readonly string[], env = process.env): Promise<string> {
  const { status, stdout, stderr } = await runTool(command, args, { env, timeoutMs: STEP_MS_MAX })
  equal(status, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout.trim()
}

async function installPrograms(): Promise<void> {
  const missing = missingPrograms()
  if (missing.length === 0) return
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  await outputOf('apt-get', ['update', '-q'], env)
  await outputOf('apt-get', ['install', '-y', '-q', '--no-install-recommends', ...missing], env)
}

/** The path of a tar file with a minimal Debian and, as in the official image, the library that Node needs. */
async function debianArchive(release: string): Promise<string> {
  const folder = await cached(`debian-${release}-for-node`, async folder => {
    const root = join(folder, 'root')
    await outputOf('debootstrap', ['--variant=minbase', '--include=libatomic1', release, root])
    const excluded = ['--exclude=./dev/*', '--exclude=*.deb', '--exclude=./var/lib/apt/lists/*']
    await outputOf('tar', ['--create', '--file', join(folder, 'root.tar'), '--directory', root, ...excluded, '.'])
    rmSync(root, { recursive: true })
  })
  return join(folder, 'root.tar')
}

/** Puts this machine's Node and npm where the official image has them. */
async function addNode(root: string): Promise<void> {
  const npm = await outputOf('sh', ['-c', 'dirname "$(dirname "$(realpath "$(command -v npm)")")"'])
  copyFileSync(process.execPath, join(root, 'usr/local/bin/node'))
  cpSync(npm, join(root, 'usr/local/lib/node_modules/npm'), { recursive: true, verbatimSymlinks: true })
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'))
}

/** Lets apt and npm in the image reach the package registries in the way that this machine does. */
async function addRegistrySettings(root: string): Promise<void> {
  writeFileSync(
    join(root, 'etc/apt/apt.conf.d/99machine'),
    `${await outputOf('apt-config', ['dump', ...APT_SETTINGS])}\n`,
  )
  const npmrc = [`registry=${await outputOf('npm', ['config', 'get', 'registry'])}`, 'fetch-timeout=30000']
  const candidates = [await outputOf('npm', ['config', 'get', 'cafile']), process.env['NODE_EXTRA_CA_CERTS'] ?? '']
  const certificates = candidates.find(existsSync)
  if (certificates !== undefined) {
    copyFileSync(certificates, join(root, 'usr/local/etc/registry.pem'))
    npmrc.push('cafile=/usr/local/etc/registry.pem')
  }
  // With --prefix, npm does not read the global file in /usr/local/etc.
  writeFileSync(join(root, 'root/.npmrc'), npmrc.join('\n'))
}

export class Buildah {
  /** Holds the images, containers and volumes, apart from those of the machine. */
  readonly folder = mkdtempSync(join(tmpdir(), 'lockstep-buildah-'))
  readonly #storage = ['--storage-driver=vfs', `--root=${this.folder}/storage`, `--runroot=${this.folder}/run`]
  readonly #env = { ...process.env, BUILDAH_ISOLATION: 'chroot', TMPDIR: this.folder }
  readonly #started: { readonly buildah: RunningProcess; readonly pid: number }[] = []
  readonly #killContainers = (): void => {
    for (const { buildah, pid } of this.#started)
      if (buildah.alive() && existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL')
  }

  private constructor() {
    process.once('exit', this.#killContainers)
  }

  static async open(): Promise<Buildah> {
    equal(process.getuid?.(), 0, 'building the image needs root')
    await installPrograms()
    return new Buildah()
  }

  /** Stores an imitation of an official image, such as `node:26-bookworm-slim`, under that name. */
  async imitateNodeImage(name: string): Promise<void> {
    const [, major, release] = /^node:(\d+)-(\w+)-slim$/.exec(name) ?? []
    ok(release, `cannot imitate the image ${name}`)
    equal(process.versions.node.split('.')[0], major, `${name} has another version of Node than this process`)
    const container = await this.#buildah('from', 'scratch')
    await this.#buildah('add', container, await debianArchive(release), '/')
    const root = await this.#buildah('mount', container)
    await addNode(root)
    await addRegistrySettings(root)
    await this.#buildah('config', '--env', `PATH=${DEFAULT_PATH}`, container)
    await this.#buildah('run', container, '--', 'useradd', '--uid=1000', '--user-group', '--create-home', 'node')
    await this.#buildah('commit', '--rm', container, name)
  }

  async build(image: string, containerfile: string, context: string): Promise<void> {
    await this.#buildah('build', '--pull-never', '--file', containerfile, '--tag', image, context)
  }

  async configOf(image: string): Promise<ImageConfig> {
    return JSON.parse(await this.#buildah('inspect', '--type=image', image)).OCIv1.config
  }

  /** As an engine does with a new named volume, it copies the image's directory with its owner and mode. */
  async createVolume(image: string, path: string): Promise<string> {
    const volume = join(mkdtempSync(join(this.folder, 'volume-')), 'data')
    const container = await this.#createContainer(image)
    await outputOf('cp', ['--archive', join(await this.#buildah('mount', container), path), volume])
    await this.#buildah('rm', container)
    return volume
  }

  /** Runs a command in a new container, as the image's user, and returns its output. */
  async run(image: string, command: readonly string[], mounts: readonly string[] = []): Promise<string> {
    const container = await this.#createContainer(image)
    const output = await this.#buildah('run', ...mounts.map(mount => `--volume=${mount}`), container, '--', ...command)
    await this.#buildah('rm', container)
    return output
  }

  /** Starts the image's own command in a new container. A mount has the form `SOURCE:TARGET[:ro]`. */
  async start(image: string, mounts: readonly string[]): Promise<Container> {
    const { Entrypoint, Cmd, StopSignal, Volumes } = await this.configOf(image)
    const container = await this.#createContainer(image)
    // Unlike an engine, buildah 1.28 can prefer its own empty volume to the one that is mounted at the same path.
    for (const path of Object.keys(Volumes))
      if (mounts.some(mount => mount.split(':')[1] === path))
        await this.#buildah('config', `--volume=${path}-`, container)
    const run = ['run', ...mounts.map(mount => `--volume=${mount}`), container]
    const command = ['sh', '-c', REPORT_PROCESS, 'sh', ...Entrypoint, ...Cmd]
    const buildah = await startProcess('buildah', [...this.#storage, ...run, '--', ...command], { env: this.#env })
    const reported = (name: string): number => {
      const [, value] = new RegExp(`^container ${name} (\\d+)$`, 'm').exec(buildah.output()) ?? []
      ok(value, `the container has reported no ${name}:\n${buildah.output()}`)
      return Number(value)
    }
    const pid = await eventually(() => reported('pid'))
    this.#started.push({ buildah, pid })
    const stop = async (): Promise<number> => {
      process.kill(pid, StopSignal)
      await eventually(() => ok(!buildah.alive(), buildah.output()), { timeoutMs: STOP_MS_MAX })
      return reported('exit code')
    }
    return { pid, output: buildah.output, stop }
  }

  async close(): Promise<void> {
    process.off('exit', this.#killContainers)
    this.#killContainers()
    for (const { buildah } of this.#started) await buildah.stop()
    rmSync(this.folder, { recursive: true, force: true })
  }

  #createContainer(image: string): Promise<string> {
    return this.#buildah('from', '--pull-never', image)
  }

  #buildah(...args: readonly string[]): Promise<string> {
    // Buildah's steps outlive it if it is killed, unless they end with its PID namespace.
    const namespace = ['--pid', '--fork', '--kill-child', '--mount-proc']
    return outputOf('unshare', [...namespace, 'buildah', ...this.#storage, ...args], this.#env)
  }
}
