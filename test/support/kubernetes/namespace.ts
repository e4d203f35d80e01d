/** A namespace of the control plane, and a shell in which Helm and kubectl use it. */
import { ok } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '../cache.ts'
import { runTool } from '../child-process.ts'
import { RELEASES, type Release } from '../upgrade/previous-release.ts'
import type { ControlPlane } from './control-plane.ts'
import type { Manifest } from './manifests.ts'

export type StoredObject = Manifest & { readonly metadata: { readonly uid: string } }

export class Namespace {
  readonly #name = `test-${randomBytes(4).toString('hex')}`
  readonly #folder: string
  readonly #env: NodeJS.ProcessEnv

  /** The shell's folder has `deploy`, as a clone does. */
  static async create(plane: ControlPlane, level: 'baseline' | 'restricted' = 'restricted'): Promise<Namespace> {
    const namespace = new Namespace(plane)
    await namespace.sh(`kubectl create namespace ${namespace.#name}`)
    await namespace.enforce(level)
    return namespace
  }

  private constructor(plane: ControlPlane) {
    this.#folder = join(plane.folder, this.#name)
    mkdirSync(this.#folder)
    symlinkSync(join(repositoryRoot, 'deploy'), join(this.#folder, 'deploy'))
    this.#env = plane.environment(this.#folder, this.#name)
  }

  /** Sets the Pod Security level. */
  async enforce(level: 'baseline' | 'restricted'): Promise<void> {
    const labels = ['enforce', 'warn'].map(mode => `pod-security.kubernetes.io/${mode}=${level}`)
    await this.sh(`kubectl label --overwrite namespace ${this.#name} ${labels.join(' ')}`)
  }

  /** Returns the standard output. Rejects if a command fails, or if a workload would violate Pod Security. */
  async sh(script: string): Promise<string> {
    const options = { cwd: this.#folder, env: this.#env }
    const { status, stdout, stderr } = await runTool('bash', ['-eo', 'pipefail', '-c', script], options)
    ok(status === 0 && !stderr.includes('would violate PodSecurity'), `${script}\n${stdout}${stderr}`)
    return stdout
  }

  /** Writes `values.yaml` in the shell's folder. */
  writeValues(values: object): void {
    writeFileSync(join(this.#folder, 'values.yaml'), JSON.stringify(values))
  }

  /** Returns the path of the release's `deploy` folder. */
  async unpack(release: Release): Promise<string> {
    await this.sh(
      `mkdir ${release}; git -C '${repositoryRoot}' archive ${RELEASES[release]} deploy | tar -xC ${release}`,
    )
    return `${release}/deploy`
  }

  async list(kinds: string): Promise<StoredObject[]> {
    return JSON.parse(await this.sh(`kubectl get ${kinds} --output json`)).items
  }
}
