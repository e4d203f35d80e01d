/**
 * Runs the containers of rendered manifests without Kubernetes. Each has its own network and mount namespace, a
 * read-only root, and only the variables and volumes that its manifest names. A shared hosts file replaces DNS.
 * The installed package replaces the image. User ids, resource limits and scheduling are not applied.
 */
import { ok, strictEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import http from 'node:http'
import https from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type RunningProcess, runTool, startProcess, type ToolResult } from '../child-process.ts'
import { eventually } from '../eventually.ts'
import { installedPackage } from '../installed-package.ts'
import { type Host, TestNetwork } from '../namespaces.ts'
import {
  find,
  type HttpGet,
  type Manifest,
  type Service,
  type Strings,
  type Variable,
  type Volume,
  type Workload,
  workloadOf,
} from './manifests.ts'

export interface Installation {
  readonly namespace: string
  readonly manifests: readonly Manifest[]
  readonly secrets: Readonly<Record<string, Strings>>
}

export interface Pod {
  /** The folder that backs its volume claim. */
  readonly claim: string
  readonly process: RunningProcess
  /** Sends a request as the kubelet does, to the pod's address and without verifying the certificate. */
  get(request: HttpGet): Promise<{ status: number | undefined; body: string }>
}

interface Identity {
  readonly name: string
  readonly labels: Strings
  readonly host: Host
  readonly claim?: string
}

const HOSTNAME = 'external-dns.alpha.kubernetes.io/hostname'

export class Pods {
  readonly #network: TestNetwork
  readonly #folder: string
  readonly #path: string
  readonly #processes: RunningProcess[] = []

  static async open(): Promise<Pods> {
    const { env } = await installedPackage()
    return new Pods(await TestNetwork.open(), await mkdtemp(join(tmpdir(), 'lockstep-pods-')), env['PATH'] ?? '')
  }

  private constructor(network: TestNetwork, folder: string, path: string) {
    this.#network = network
    this.#folder = folder
    this.#path = path
    for (const zone of ['cluster', 'public']) writeFileSync(join(folder, zone), '127.0.0.1 localhost\n')
  }

  /** A host that resolves the pods' names, or only the names of their load balancers. */
  addHost(zone: 'cluster' | 'public'): Host {
    const host = this.#network.addHost()
    const script = `mount --bind '${join(this.#folder, zone)}' /etc/hosts`
    return { address: host.address, wrap: (command, args) => withMounts(host, script, [command, ...args]) }
  }

  /** Starts the StatefulSet's pods, and waits until their probes succeed. */
  async start(installation: Installation): Promise<Pod[]> {
    const { name: set } = find(installation.manifests, 'StatefulSet').metadata
    const workload = workloadOf(installation.manifests)
    const identities = Array.from({ length: workload.replicas ?? 1 }, (_, index) => {
      const name = `${set}-${index}`
      const labels = {
        ...workload.template.metadata?.labels,
        'statefulset.kubernetes.io/pod-name': name,
        'apps.kubernetes.io/pod-index': String(index),
      }
      return { name, labels, host: this.#network.addHost(), claim: mkdtempSync(join(this.#folder, 'claim-')) }
    })
    for (const identity of identities) this.#publish(installation, workload, identity)
    return await Promise.all(identities.map(identity => this.#startPod(installation, workload, identity)))
  }

  /** Runs the Job's pod once. `args` replaces the container's arguments. */
  runJob(installation: Installation, args?: readonly string[]): Promise<ToolResult> {
    const identity = { name: 'job', labels: {}, host: this.#network.addHost() }
    const { command, env } = this.#prepare(installation, workloadOf(installation.manifests, 'Job'), identity, args)
    return runTool(...command, { env })
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map(one => one.kill()))
    await this.#network.close()
    await rm(this.#folder, { recursive: true, force: true })
  }

  /** A load balancer's name resolves to the pod that its Service selects. */
  #publish({ manifests, namespace }: Installation, workload: Workload, { name, labels, host }: Identity): void {
    for (const { metadata, spec } of manifests.filter(({ kind }) => kind === 'Service')) {
      const { selector, ports } = spec as Service
      if (Object.entries(selector).some(([key, value]) => labels[key] !== value)) continue
      for (const { port, targetPort } of ports) strictEqual(port, portOf(workload, targetPort))
      const add = (zone: string, to: string) => appendFileSync(join(this.#folder, zone), `${host.address} ${to}\n`)
      if (metadata.name === workload.serviceName)
        add('cluster', `${name}.${metadata.name}.${namespace}.svc.cluster.local`)
      const external = metadata.annotations?.[HOSTNAME]
      if (external !== undefined) for (const zone of ['cluster', 'public']) add(zone, external)
    }
  }

  async #startPod(installation: Installation, workload: Workload, identity: Required<Identity>): Promise<Pod> {
    const { command, env } = this.#prepare(installation, workload, identity)
    const process = await startProcess(...command, { env })
    this.#processes.push(process)
    const get: Pod['get'] = async ({ scheme, port, path }) => {
      const place = { host: identity.host.address, port: portOf(workload, port), path, rejectUnauthorized: false }
      const [response] = await once((scheme.toUpperCase() === 'HTTPS' ? https : http).get(place), 'response')
      return { status: response.statusCode, body: await text(response) }
    }
    const [{ startupProbe, readinessProbe, livenessProbe }] = workload.template.spec.containers
    for (const { httpGet } of [startupProbe, readinessProbe, livenessProbe]) {
      await eventually(async () => {
        if (!process.alive()) return
        const { status, body } = await get(httpGet).catch(error => ({ status: 0, body: String(error) }))
        strictEqual(status, 200, `${identity.name} ${httpGet.path}: ${body}\n${process.output()}`)
      })
      ok(process.alive(), `${identity.name} exited:\n${process.output()}`)
    }
    return { claim: identity.claim, process, get }
  }

  #prepare(installation: Installation, workload: Workload, identity: Identity, args?: readonly string[]) {
    const { containers, volumes } = workload.template.spec
    const [container] = containers
    const root = mkdtempSync(join(this.#folder, 'pod-'))
    const bind = (from: string, to: string, readOnly = true) =>
      `mount --bind ${readOnly ? '-o ro' : ''} '${from}' '${to}'`
    // The pod's own /etc and /var/lib hold the mount points, so that nothing is created in those of the machine.
    const mounts = container.volumeMounts.map(({ name, mountPath, readOnly = false }) => {
      mkdirSync(join(root, mountPath), { recursive: true })
      const volume = volumes.find(one => one.name === name)
      if (volume) return bind(project(filesOf(installation, volume), join(root, name)), mountPath, readOnly)
      ok(identity.claim && workload.volumeClaimTemplates?.[0]?.metadata.name === name, `there is no volume ${name}`)
      return bind(identity.claim, mountPath, readOnly)
    })
    mkdirSync(join(root, 'var/lib'), { recursive: true })
    symlinkSync(join(this.#folder, 'cluster'), join(root, 'etc/hosts'))
    writeFileSync(join(root, 'etc/nsswitch.conf'), 'hosts: files\n')
    const folders = ['/etc', '/var/lib'].map(path => bind(join(root, path), path))
    const script = [...folders, ...mounts, 'mount -o remount,bind,ro /'].join(' && ')

    const env: Record<string, string> = { PATH: this.#path, HOME: '/' }
    for (const { secretRef } of container.envFrom ?? []) Object.assign(env, secretOf(installation, secretRef.name))
    const expand = (value: string) => value.replace(/\$\((\w+)\)/g, (whole, name: string) => env[name] ?? whole)
    for (const { name, value = '', valueFrom } of container.env)
      env[name] = valueFrom ? resolve(valueFrom, installation, identity) : expand(value)
    return { command: withMounts(identity.host, script, ['lockstep', ...(args ?? container.args).map(expand)]), env }
  }
}

const withMounts = (host: Host, script: string, command: readonly string[]): ReturnType<Host['wrap']> =>
  host.wrap('unshare', ['--mount', '--propagation=private', 'sh', '-c', `${script} && exec "$@"`, 'sh', ...command])

function required<Value>(value: Value | undefined, what: string): Value {
  ok(value !== undefined, `there is no ${what}`)
  return value
}

const portOf = (workload: Workload, name: string): number =>
  required(
    workload.template.spec.containers[0].ports?.find(port => port.name === name),
    `port ${name}`,
  ).containerPort

/** A Secret of the operator, or one that the manifests contain. */
export const secretOf = ({ secrets, manifests }: Installation, name: string): Strings =>
  secrets[name] ??
  Object.fromEntries(Object.entries(find(manifests, 'Secret', name).data ?? {}).map(([key, text]) => [key, atob(text)]))

function resolve(
  { fieldRef, secretKeyRef }: NonNullable<Variable['valueFrom']>,
  installation: Installation,
  { name, labels }: Identity,
): string {
  if (secretKeyRef) return required(secretOf(installation, secretKeyRef.name)[secretKeyRef.key], secretKeyRef.key)
  const fields = new Map([
    ['metadata.name', name],
    ['metadata.namespace', installation.namespace],
    ...Object.entries(labels).map(([key, value]) => [`metadata.labels['${key}']`, value] as const),
  ])
  return required(fields.get(fieldRef?.fieldPath ?? ''), `field ${fieldRef?.fieldPath}`)
}

function filesOf(installation: Installation, { configMap, secret }: Volume): Strings {
  if (configMap) return find(installation.manifests, 'ConfigMap', configMap.name).data ?? {}
  const { secretName, items } = required(secret, 'such type of volume')
  const all = secretOf(installation, secretName)
  return items ? Object.fromEntries(items.map(({ key, path }) => [path, required(all[key], key)])) : all
}

/** As the kubelet does, makes each file a symbolic link into a hidden folder. */
function project(files: Strings, folder: string): string {
  mkdirSync(join(folder, '..1'), { recursive: true })
  symlinkSync('..1', join(folder, '..data'))
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(join(folder, '..1', name), content)
    symlinkSync(`..data/${name}`, join(folder, name))
  }
  return folder
}
