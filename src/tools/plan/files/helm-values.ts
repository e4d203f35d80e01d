/** The values of the Helm chart for a plan, and the commands that create the Secrets that they name. */
import { basename, join } from 'node:path'
import { shellWord } from '../../../core/shell-words.ts'
import { dependenciesOf } from '../client-references.ts'
import type { PlanDraft } from '../plan.ts'
import type { ClusterScan } from '../scan/cluster-scan.ts'
import type { Side } from './grant-script.ts'
import { linkEntry } from './link-entry.ts'
import {
  clientModeEntries,
  controllersOf,
  linkAllowLists,
  linkIdentities,
  listenersOf,
  NO_CLIENT_CERTIFICATE,
  sharedWithBrokers,
  tokenUrls,
} from './node-properties.ts'
import { ADMIN_PASSWORD_FILE, type PlanPlace } from './plan-place.ts'
import { adminOf, STANDALONE_MECHANISMS, standaloneAuthorizer } from './standalone-security.ts'

type Properties = ReadonlyMap<string, string>

const GIB = 2 ** 30
const TLS_SECRET = { tls: { existingSecret: 'lockstep-tls' } }

/** A pod cannot serve its clients on loopback. */
const STANDALONE_VALUES = {
  listeners: [{ name: 'CLIENTS', port: 9092, protocol: 'SASL_SSL', saslMechanisms: STANDALONE_MECHANISMS }],
  sasl: { existingSecret: 'lockstep-admin' },
}

/** Moves the files that the properties name into a Secret, which the pods mount at /etc/SECRET. */
function inSecret(secret: string, properties: Properties) {
  const { files, variables } = dependenciesOf(properties)
  const keys = new Map(files.map((file, index) => [file, `${index + 1}-${basename(file).replace(/[^\w.-]/g, '_')}`]))
  const longestFirst = new RegExp(
    files
      .toSorted((a, b) => b.length - a.length)
      .map(RegExp.escape)
      .join('|') || '(?!)',
    'g',
  )
  const moved = (value: string): string => value.replace(longestFirst, file => `/etc/${secret}/${keys.get(file)}`)
  const options = [...keys].map(([file, key]) => shellWord(`--from-file=${key}=${file}`))
  return {
    properties: new Map([...properties].map(([name, value]) => [name, moved(value)])),
    variables,
    commands: files.length === 0 ? [] : [`kubectl create secret generic ${secret} ${options.join(' ')}`],
  }
}

/** `half` is that of `linkEntry`. */
export function helmValues(plan: PlanDraft, half?: Side): { comment: string; values: object } {
  const { destination, choice, estimates, place } = plan
  // The chart generates a certificate of its own for the pods' names.
  const hasOwnCertificate = plan.request.restTls !== undefined && !plan.request.restTls.isGenerated
  const own = !destination
    ? standaloneAuthorizer(place)
    : choice.mode === 'client'
      ? clientModeEntries(destination, place)
      : brokerSecurity(destination, place)
  const node = inSecret('lockstep-node', own)
  const link = inSecret('lockstep-links', plan.source.access.security)
  const ofMode = !destination
    ? STANDALONE_VALUES
    : choice.mode === 'client'
      ? clientValues(plan, destination)
      : joinedValues(plan, destination)
  const file = (name: string): string => shellWord(join(place.directory, name))
  const variables = [...node.variables, ...link.variables]
  const lists = [...linkAllowLists(link.properties).slice(1), ...linkIdentities(plan), ...tokenUrls(plan)].filter(
    ([, value]) => value !== '' && value !== 'LINK_.*',
  )
  const comment = [
    'Values for deploy/helm/lockstep. Set image.repository, and create these Secrets first (docs/reference/kubernetes.md):',
    `kubectl create secret generic lockstep --from-file=${file('users')} --from-file=${file('secret.key')}`,
    `kubectl create secret generic lockstep-apply --from-literal=LOCKSTEP_USER=${place.user} --from-literal=LOCKSTEP_PASSWORD="$(cut -d' ' -f2 ${file('users')})"`,
    ...(destination
      ? []
      : [
          `kubectl create secret generic lockstep-admin --from-literal=username=${adminOf(place)} --from-literal=password="$(cut -d= -f2 ${file(ADMIN_PASSWORD_FILE)})"`,
        ]),
    ...node.commands,
    ...link.commands,
    ...(hasOwnCertificate || 'tls' in ofMode
      ? ["The Secret lockstep-tls needs the pods' certificate: tls.key, tls.crt and ca.crt."]
      : []),
    ...(variables.length > 0 ? [`Set ${variables.join(', ')} in env.`] : []),
  ].join('\n')
  const values = {
    mode: choice.mode,
    ...ofMode,
    ...(hasOwnCertificate && TLS_SECRET),
    // This is the chart's default, but helm upgrade --reuse-values takes its defaults from the installed release.
    rest: { tls: true },
    ...(estimates.diskBytes && {
      storage: { size: `${Math.ceil((estimates.diskBytes / GIB) * (destination ? 1 : 1.5)) + 1}Gi` },
    }),
    config: Object.fromEntries([...node.properties, NO_CLIENT_CERTIFICATE, ...lists]),
    ...(node.commands.length > 0 && {
      extraVolumes: [{ name: 'node-files', secret: { secretName: 'lockstep-node' } }],
      extraVolumeMounts: [{ name: 'node-files', mountPath: '/etc/lockstep-node', readOnly: true }],
    }),
    ...(link.commands.length > 0 && { linkSecrets: { existingSecret: 'lockstep-links' } }),
    links: [linkEntry(plan, link.properties, half)],
  }
  return { comment, values }
}

/** The chart sets the listeners, and the pods have a certificate of their own. */
const brokerSecurity = (destination: ClusterScan, place: PlanPlace): Properties =>
  new Map(
    [...sharedWithBrokers(destination, place)].filter(
      ([name]) =>
        !/ssl\.(key|truststore)|^(listener\.security|inter\.broker|security\.inter|controller\.listener)/.test(name),
    ),
  )

function clientValues({ nodes }: PlanDraft, { access }: ClusterScan): object {
  const bootstrapServers = access.bootstrapServers.split(',').map(address => address.trim())
  // The security properties are in `config`, which overrides the chart's.
  return { client: { replicas: nodes.length, bootstrapServers } }
}

function joinedValues({ estimates, nodes, idBlock }: PlanDraft, destination: ClusterScan): object {
  const { controller, listeners } = listenersOf(destination)
  const [saslMechanism] = controller.mechanisms
  return {
    joined: {
      replicas: nodes.length,
      // The chart appends the pod index.
      nodeIdPrefix: idBlock / 10,
      clusterId: destination.clusterId,
      controllers: controllersOf(destination),
      controllerListener: {
        name: controller.name,
        protocol: controller.protocol,
        ...(saslMechanism && { saslMechanism }),
      },
      localMaxBytes: estimates.localBytes,
    },
    listeners: listeners.map(({ name, protocol, mechanisms }, index) => ({
      name,
      port: 9092 + index,
      protocol,
      ...(mechanisms.length > 0 && { saslMechanisms: mechanisms }),
    })),
    ...([controller, ...listeners].some(({ protocol }) => protocol.endsWith('SSL')) && TLS_SECRET),
  }
}
