/** The fields of Kubernetes objects that the chart's tests read. */
import { ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseManifests } from '../../../scripts/chart/helm.ts'
import { parseProperties } from '../../../src/core/properties.ts'
import { repositoryRoot } from '../cache.ts'

export type Strings = Readonly<Record<string, string>>

export interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly annotations?: Strings }
  readonly data?: Strings
  readonly spec?: unknown
}

export interface Workload {
  readonly replicas?: number
  readonly serviceName?: string
  readonly template: {
    readonly metadata?: { readonly labels: Strings; readonly annotations: Strings }
    readonly spec: {
      readonly terminationGracePeriodSeconds?: number
      readonly automountServiceAccountToken?: boolean
      readonly affinity?: object
      readonly containers: readonly [Container]
      readonly volumes: readonly Volume[]
    }
  }
  readonly volumeClaimTemplates?: readonly { readonly metadata: { readonly name: string } }[]
}

export interface Service {
  readonly selector: Strings
  readonly ports: readonly { readonly port: number; readonly targetPort: string; readonly nodePort?: number }[]
}

export interface Volume {
  readonly name: string
  readonly configMap?: { readonly name: string }
  readonly secret?: { readonly secretName: string; readonly items?: readonly { key: string; path: string }[] }
}

export interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string }
    readonly secretKeyRef?: { readonly name: string; readonly key: string }
  }
}

export interface HttpGet {
  readonly path: string
  readonly port: string
  readonly scheme: string
}

export interface Container {
  readonly image: string
  readonly args: readonly string[]
  readonly env: readonly Variable[]
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[]
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[]
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }[]
  readonly startupProbe: { readonly httpGet: HttpGet }
  readonly readinessProbe: { readonly httpGet: HttpGet }
  readonly livenessProbe: { readonly httpGet: HttpGet }
}

export function find(manifests: readonly Manifest[], kind: string, name?: string): Manifest {
  const found = manifests.find(one => one.kind === kind && (name ?? one.metadata.name) === one.metadata.name)
  ok(found, `there is no ${kind} ${name ?? ''}`)
  return found
}

export const workloadOf = (manifests: readonly Manifest[], kind = 'StatefulSet'): Workload =>
  find(manifests, kind).spec as Workload

export function nodePropertyOf(manifests: readonly Manifest[], name: string): string | undefined {
  const properties = parseProperties(find(manifests, 'ConfigMap', 'lockstep').data?.['server.properties'] ?? '')
  return properties.find(property => property.name === name)?.value
}

/** A file of deploy/kubernetes. */
export const releasedManifests = (name: string): Manifest[] =>
  parseManifests(readFileSync(join(repositoryRoot, `deploy/kubernetes/${name}.yaml`), 'utf8'))
