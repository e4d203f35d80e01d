/** Helm installs and upgrades the chart on a real API server that enforces the Pod Security level "restricted". */
import { deepStrictEqual, doesNotMatch, match, notStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import { parse } from 'yaml'
import { CHART, parseManifests } from '../../../scripts/chart/helm.ts'
import { blocksOf } from '../../support/documents/command-blocks.ts'
import { eventually } from '../../support/eventually.ts'
import { clientValues, joinedValues, securedValues } from '../../support/kubernetes/chart-values.ts'
import { ControlPlane, skipWithoutKubernetes } from '../../support/kubernetes/control-plane.ts'
import { find, type Manifest, nodePropertyOf, type Workload } from '../../support/kubernetes/manifests.ts'
import { Namespace, type StoredObject } from '../../support/kubernetes/namespace.ts'
import { isBefore, RELEASE_NAMES, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'

const GIB = 2 ** 30
const LIMIT = 'lockstep.log.local.max.bytes'
const CHART_RELEASES = RELEASE_NAMES.filter(release => !isBefore(release, '0.3.0'))

const secured = securedValues('node-{index}.example.com')
/** The API server lacks the resource types of the Prometheus Operator. */
const shared = { monitoring: { dashboard: { enabled: true } }, links: [{ name: 'west' }] }
const MODES = {
  standalone: { values: { ...secured, ...shared }, nodes: 1, claims: 1 },
  joined: { values: { ...secured, ...joinedValues(), ...shared }, nodes: 2, claims: 2 },
  client: { values: { ...clientValues(), ...shared }, nodes: 2, claims: 0 },
}

const install = (chart = CHART): string => `helm install lockstep ${chart} --values values.yaml --wait`
const upgrade = (options = '--values values.yaml'): string => `helm upgrade lockstep ${CHART} ${options} --wait`
const RECONFIGURE = upgrade(String.raw`--values values.yaml --set image.tag=next --set 'config.num\.partitions=3'`)

const manifestValues = (name: string): object => parse(readFileSync(`deploy/helm/manifests/${name}.yaml`, 'utf8'))
const podSpecOf = ({ spec }: Manifest) => spec as Workload['template']['spec']
const uidsOf = (objects: readonly StoredObject[]): string[] => objects.map(({ metadata }) => metadata.uid)
const nodesOf = (namespace: Namespace): Promise<StoredObject[]> => namespace.list('pods --selector app=lockstep')
/** These must survive every upgrade. */
const identitiesOf = async (namespace: Namespace): Promise<string[]> =>
  uidsOf(await namespace.list('statefulsets,services,persistentvolumeclaims'))
const limitOf = async (namespace: Namespace): Promise<number> =>
  Number(nodePropertyOf(await namespace.list('configmaps'), LIMIT))

function documentedMove(): string {
  const block = blocksOf('docs/reference/kubernetes.md').find(({ text }) => text.includes('--take-ownership'))
  ok(block, 'docs/reference/kubernetes.md has no command for the move from the manifests')
  return block.text
}

describe('the Helm chart on an API server', {
  skip: skipWithoutKubernetes() || skipWithoutHistory(),
  concurrency: 3,
}, () => {
  let plane: ControlPlane
  before(() => {
    plane = new ControlPlane()
    return plane.start()
  })
  after(() => plane.close())

  async function namespaceWith(values: object, level?: 'baseline'): Promise<Namespace> {
    const namespace = await Namespace.create(plane, level)
    namespace.writeValues(values)
    return namespace
  }

  /** Compares the workload and its properties with what the API server would store in an empty namespace. */
  async function equalsNewInstall(namespace: Namespace): Promise<void> {
    const render = `helm template lockstep ${CHART} --values values.yaml --namespace default`
    const fresh = parseManifests<Manifest>(
      await namespace.sh(`${render} | kubectl create --namespace default --dry-run=server --output yaml --filename -`),
    )
    const essentials = (all: readonly Manifest[]) => [
      find(all, 'StatefulSet').spec,
      find(all, 'ConfigMap', 'lockstep').data,
    ]
    deepStrictEqual(essentials(await namespace.list('statefulsets,configmaps')), essentials(fresh))
  }

  async function reconfigure(namespace: Namespace, nodes: number): Promise<void> {
    await namespace.sh(RECONFIGURE)
    const images = (await nodesOf(namespace)).map(pod => podSpecOf(pod).containers[0].image)
    deepStrictEqual(images, Array(nodes).fill('lockstep:next'))
    strictEqual(nodePropertyOf(await namespace.list('configmaps'), 'num.partitions'), '3')
  }

  test('the API server refuses pods that violate the level', async () => {
    const namespace = await namespaceWith({ securityContext: { allowPrivilegeEscalation: true } })
    await rejects(namespace.sh(`helm install lockstep ${CHART} --values values.yaml`), /would violate PodSecurity/)
    await eventually(async () => match(await namespace.sh('kubectl get events'), /forbidden: violates PodSecurity/))
    deepStrictEqual(await nodesOf(namespace), [])
  })

  for (const [mode, { values, nodes, claims }] of Object.entries(MODES)) {
    test(`${mode}: install, upgrade, rollback and uninstall keep the volumes, and no pod has a token`, async () => {
      const namespace = await namespaceWith(values)
      await namespace.sh(install())
      const pods = await namespace.list('pods')
      strictEqual(pods.length, nodes + 1, 'the nodes and the Job')
      for (const pod of pods) doesNotMatch(JSON.stringify(pod.spec), /serviceAccountToken/)
      const volumes = uidsOf(await namespace.list('persistentvolumeclaims'))
      strictEqual(volumes.length, claims)

      const [nodeUids, [jobUid]] = [uidsOf(await nodesOf(namespace)), uidsOf(await namespace.list('jobs'))]
      await namespace.sh(upgrade())
      deepStrictEqual(uidsOf(await nodesOf(namespace)), nodeUids, 'the same values restart no node')
      notStrictEqual(uidsOf(await namespace.list('jobs'))[0] ?? jobUid, jobUid, 'the Job runs again')

      await reconfigure(namespace, nodes)
      await namespace.sh('helm rollback lockstep --wait')
      await equalsNewInstall(namespace)
      await namespace.sh('helm uninstall lockstep --wait')
      deepStrictEqual(await identitiesOf(namespace), volumes)
    })

    for (const release of CHART_RELEASES)
      test(`${mode}: the chart of ${release} is upgraded with its values`, async () => {
        const namespace = await namespaceWith(values)
        await namespace.sh(install(`${await namespace.unpack(release)}/helm/lockstep`))
        const identities = await identitiesOf(namespace)
        // This also reuses the defaults of the earlier chart, so the templates must not need a newer value.
        await namespace.sh(upgrade('--reuse-values'))
        for (const pod of await nodesOf(namespace)) doesNotMatch(JSON.stringify(pod.spec), /serviceAccountToken/)
        await namespace.sh(upgrade())
        await equalsNewInstall(namespace)
        deepStrictEqual(await identitiesOf(namespace), identities)
      })
  }

  for (const mode of ['standalone', 'joined'] as const)
    for (const release of [...RELEASE_NAMES, undefined])
      test(`${mode}: the manual moves the manifests of ${release ?? 'this version'} to the chart`, async () => {
        const hasJob = mode === 'standalone' && release !== '0.1.0'
        const values = { ...manifestValues(mode), ...(hasJob && manifestValues('apply-job')) }
        // The manifests before 0.3.0 have no seccomp profile.
        const namespace = await namespaceWith(values, release && isBefore(release, '0.3.0') ? 'baseline' : undefined)
        const deploy = release ? await namespace.unpack(release) : 'deploy'
        for (const name of hasJob ? [mode, 'apply-job'] : [mode])
          await namespace.sh(`kubectl apply --filename ${deploy}/kubernetes/${name}.yaml`)
        await namespace.sh('kubectl rollout status statefulset/lockstep')
        await namespace.enforce('restricted')
        const identities = await identitiesOf(namespace)

        await namespace.sh(documentedMove())
        await equalsNewInstall(namespace)
        // After a move with --force-conflicts, kubectl would still own the image, and this upgrade would fail.
        await reconfigure(namespace, MODES[mode].nodes)
        deepStrictEqual(await identitiesOf(namespace), identities)
      })

  test('the manual also completes a move that has failed with a conflict', async () => {
    const namespace = await namespaceWith(manifestValues('joined'))
    await namespace.sh(`kubectl apply --filename ${await namespace.unpack('0.4.0')}/kubernetes/joined.yaml`)
    await namespace.sh('kubectl rollout status statefulset/lockstep')
    const identities = await identitiesOf(namespace)
    await rejects(namespace.sh(`${install()} --take-ownership`), /conflicts? with "kubectl-client-side-apply"/)
    await namespace.sh(documentedMove())
    await equalsNewInstall(namespace)
    await reconfigure(namespace, 2)
    deepStrictEqual(await identitiesOf(namespace), identities)
  })

  test("an upgrade keeps the generated certificate, unless the pods' names change", async () => {
    const namespace = await namespaceWith({})
    const stored = (): Promise<string> => namespace.sh('kubectl get secret lockstep-generated-tls -o jsonpath={.data}')
    const [command = ''] = /kubectl .* > ca\.crt/.exec(await namespace.sh(install())) ?? []
    match(await namespace.sh(`${command}; cat ca.crt`), /BEGIN CERTIFICATE/)
    const first = await stored()
    await namespace.sh(`${RECONFIGURE}; helm rollback lockstep --wait`)
    strictEqual(await stored(), first)
    await namespace.sh(upgrade('--set clusterDomain=east.internal'))
    notStrictEqual(await stored(), first)
  })

  const small = { ...manifestValues('joined'), storage: { size: '10Gi' } }

  for (const [release, options] of [
    ['0.3.0', '--values values.yaml'],
    ['0.4.0', '--reuse-values'],
  ] as const)
    test(`an upgrade from ${release} with ${options} limits the logs to half of a 10 GiB volume`, async () => {
      const namespace = await namespaceWith(small)
      await namespace.sh(install(`${await namespace.unpack(release)}/helm/lockstep`))
      doesNotMatch(await namespace.sh(upgrade(options)), /WARNING: .*disk limit/)
      strictEqual(await limitOf(namespace), 5 * GIB)
    })

  test('a chosen limit above half of the volume is kept, with a warning', async () => {
    const namespace = await namespaceWith(small)
    match(await namespace.sh(`${install()} --set joined.localMaxBytes=${8 * GIB}`), /WARNING: .*disk limit .* 10Gi/)
    strictEqual(await limitOf(namespace), 8 * GIB)
  })

  // Helm would update the ConfigMap before Kubernetes refuses the StatefulSet. The next restart would raise the limit.
  test('a new storage.size is refused before it raises the limit, and the remedy works', async () => {
    const namespace = await namespaceWith(small)
    await namespace.sh(install())
    const enlarge = upgrade('--values values.yaml --set storage.size=30Gi')
    const refusal = await namespace.sh(enlarge).then(String, String)
    strictEqual(await limitOf(namespace), 5 * GIB)
    const [, remedy] = /storage.size is 30Gi, but .* 10Gi.* run '(.*)'/.exec(refusal) ?? []
    ok(remedy, refusal)
    const volumes = uidsOf(await namespace.list('persistentvolumeclaims'))
    await namespace.sh(`${remedy}; ${enlarge}`)
    strictEqual(await limitOf(namespace), 15 * GIB)
    deepStrictEqual(uidsOf(await namespace.list('persistentvolumeclaims')), volumes)
  })

  test('a size that the API server stores in another unit is not a change', async () => {
    for (const size of ['1.5Gi', '1.1Gi', '2000M']) {
      const namespace = await namespaceWith({ storage: { size } })
      match(await namespace.sh(`${install()}; ${upgrade()}`), /REVISION: 2/)
    }
  })
})
