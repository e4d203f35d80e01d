/**
 * A Kubernetes control plane on loopback: etcd, the API server and the controllers of workloads. No container runs.
 * In place of a kubelet, a loop reports each admitted pod as ready, or as succeeded if it belongs to a Job.
 */
import { ok } from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { cached, repositoryRoot } from '../cache.ts'
import { type RunningProcess, startProcess } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { requireEverything } from '../requirements.ts'

interface PendingPod {
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: { readonly restartPolicy: string }
}

const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'helm']
const PACKAGES = ['kubernetes-server=1.34', 'kubernetes-client=1.34', 'kubernetes-helm=4.2.0', 'etcd']
const PATH = [join(repositoryRoot, '.cache/kubernetes/bin'), process.env['PATH']].join(delimiter)
const CONTROLLERS = ['statefulset', 'job', 'serviceaccount', 'garbagecollector']

const isInstalled = (name: string): boolean =>
  spawnSync('/bin/sh', ['-c', `command -v ${name}`], { env: { PATH } }).status === 0

function missingPrograms(): string | false {
  const missing = PROGRAMS.filter(name => !isInstalled(name))
  return (
    missing.length > 0 &&
    !isInstalled('micromamba') &&
    `cannot find ${missing.join(', ')}, nor micromamba to install them`
  )
}

/** For the `skip` option of a test. */
export const skipWithoutKubernetes = (): string | false => !requireEverything && missingPrograms()

async function installPrograms(): Promise<void> {
  if (PROGRAMS.every(isInstalled)) return
  const missing = missingPrograms()
  if (missing) throw new Error(missing)
  const install = async (folder: string): Promise<void> => {
    await promisify(execFile)('micromamba', ['create', '-q', '-y', '-p', folder, '-c', 'conda-forge', ...PACKAGES])
  }
  await cached('kubernetes', install, { relocatable: false })
}

export class ControlPlane {
  readonly folder = mkdtempSync(join(tmpdir(), 'lockstep-kubernetes-'))
  readonly #token = randomUUID()
  /** The API server creates it. */
  readonly #certificate = join(this.folder, 'apiserver.crt')
  readonly #processes: RunningProcess[] = []
  #url = ''
  #kubelet: Promise<void> | undefined
  #isClosed = false

  /** Call `close` even if this fails. */
  async start(): Promise<void> {
    await installPrograms()
    const [port, ...etcdPorts] = await freePorts(3)
    const [clients, peers] = etcdPorts.map(each => `http://127.0.0.1:${each}`)
    this.#url = `https://127.0.0.1:${port}`
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    writeFileSync(join(this.folder, 'accounts.pem'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
    writeFileSync(join(this.folder, 'tokens.csv'), `${this.#token},admin,admin,system:masters\n`)
    await this.#run('etcd', {
      'listen-client-urls': clients,
      'advertise-client-urls': clients,
      'listen-peer-urls': peers,
      'initial-advertise-peer-urls': peers,
      'initial-cluster': `default=${peers}`,
    })
    await this.#run('kube-apiserver', {
      'etcd-servers': clients,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': port,
      // The endpoints of the Service "kubernetes" cannot be loopback addresses.
      'endpoint-reconciler-type': 'none',
      'cert-dir': this.folder,
      'token-auth-file': 'tokens.csv',
      'authorization-mode': 'RBAC',
      'service-account-issuer': this.#url,
      'service-account-key-file': 'accounts.pem',
      'service-account-signing-key-file': 'accounts.pem',
      'service-cluster-ip-range': '198.18.0.0/24',
    })
    await eventually(() => this.#request('GET', '/readyz'), { intervalMs: 200 }).catch(cause => {
      throw new Error(this.#processes.map(each => each.output().slice(-2000)).join('\n'), { cause })
    })
    await this.#run('kube-controller-manager', {
      kubeconfig: this.environment(this.folder, 'default').KUBECONFIG,
      controllers: CONTROLLERS.join(),
      'leader-elect': false,
      'secure-port': 0,
    })
    this.#kubelet = this.#reportPods()
  }

  /** Inherits only the PATH, so that Helm and kubectl cannot reach a cluster that the user has configured. */
  environment(home: string, namespace: string): { PATH: string; HOME: string; KUBECONFIG: string } {
    const KUBECONFIG = join(home, 'kubeconfig')
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster: { server: this.#url, 'certificate-authority': this.#certificate } }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace } }],
      'current-context': 'test',
    }
    writeFileSync(KUBECONFIG, JSON.stringify(config), { mode: 0o600 })
    return { PATH, HOME: home, KUBECONFIG }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    try {
      await this.#kubelet
    } finally {
      await Promise.all(this.#processes.map(each => each.kill()))
      rmSync(this.folder, { recursive: true, force: true })
    }
  }

  async #run(program: string, options: Readonly<Record<string, unknown>>): Promise<void> {
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`)
    this.#processes.push(await startProcess(program, args, { cwd: this.folder, env: { PATH } }))
  }

  async #reportPods(): Promise<void> {
    while (!this.#isClosed) {
      const { items } = JSON.parse(await this.#request('GET', '/api/v1/pods?fieldSelector=status.phase=Pending'))
      for (const { metadata, spec } of items as PendingPod[]) {
        const status =
          spec.restartPolicy === 'Never'
            ? { phase: 'Succeeded' }
            : { phase: 'Running', conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: new Date() }] }
        await this.#request('PATCH', `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/status`, {
          status,
        })
      }
      await delay(100)
    }
  }

  async #request(method: 'GET' | 'PATCH', path: string, body?: object): Promise<string> {
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': 'application/merge-patch+json' }
    const sent = request(`${this.#url}${path}`, { method, headers, ca: readFileSync(this.#certificate) })
    const [response] = await once(sent.end(JSON.stringify(body)), 'response')
    const content = await text(response)
    // A controller may have deleted the pod meanwhile.
    ok(response.statusCode === 200 || (method === 'PATCH' && response.statusCode === 404), `${path}: ${content}`)
    return content
  }
}
