/**
 * The examples under deploy/ say nothing that the product does not know: properties, ports, paths, commands, limits of
 * time.
 */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { chartFiles } from '../../scripts/chart/generated-files.ts'
import { RUN_NODES } from '../../src/bin/node-commands.ts'
import { readLinksFiles } from '../../src/cli/commands/apply/links-file.ts'
import { translateProperties } from '../../src/kafka/client/properties/client-properties.ts'
import { linkSchema } from '../../src/link/config/link-schema.ts'
import { type NodeSettings, parseSettings, readPropertiesFile } from '../../src/node/settings.ts'
import { version } from '../../src/node/version.ts'
import { find, releasedManifests, workloadOf } from '../support/kubernetes/manifests.ts'

const contentOf = (name: string) => readFileSync(`deploy/${name}`, 'utf8')

/** A graceful stop of a node may take so long: `LEAVE_MAX_MS` and `STOP_MAX_MS` of run-server. */
const stopSeconds = { joined: 30, standalone: 10 }

function withFolder<T>(use: (folder: string) => T): T {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-deploy-'))
  try {
    return use(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** As the node would read it, with the overrides of the command line. */
function settingsOf(text: string, overrides: readonly string[] = []): NodeSettings {
  return withFolder(folder => {
    const file = join(folder, 'server.properties')
    writeFileSync(file, text)
    const set = overrides.map(one => [one.slice(0, one.indexOf('=')), one.slice(one.indexOf('=') + 1)] as const)
    return parseSettings(new Map([...readPropertiesFile(file), ...set]))
  })
}

/** Every option is one of `lockstep server`; the values of `--config` and of each `--set`. */
function serverArguments([command, ...args]: readonly string[]): { readonly config: string; readonly set: string[] } {
  const row = RUN_NODES.find(({ path }) => path === 'server')
  strictEqual(command, row?.path)
  const known = row?.options?.map(({ flags }) => flags.split(' ')[0]) ?? []
  const pairs = Array.from({ length: args.length / 2 }, (_, index) => args.slice(2 * index, 2 * index + 2))
  for (const [name] of pairs) ok(known.includes(name), `${name} is no option of lockstep server`)
  const valuesOf = (wanted: string) => pairs.flatMap(([name, value = '']) => (name === wanted ? [value] : []))
  const [config = ''] = valuesOf('--config')
  return { config, set: valuesOf('--set') }
}

test('the example of a properties file can be used as it is', () => {
  const settings = settingsOf(contentOf('server.properties'))
  deepStrictEqual(settings.warnings, [])
  strictEqual(settings.dataDirectory, '/var/lib/lockstep/data')
})

test('the systemd unit starts the server on the documented file, and gives it time to stop', () => {
  const unit = contentOf('lockstep.service')
  const valueIn = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(unit)?.[1] ?? ''
  const [binary = '', ...args] = valueIn('ExecStart').split(' ')
  strictEqual(binary, '/opt/lockstep/node_modules/.bin/lockstep')
  strictEqual(serverArguments(args).config, '/etc/lockstep/server.properties')
  ok(Number(valueIn('TimeoutStopSec')) > stopSeconds.joined)
  ok(settingsOf(contentOf('server.properties')).dataDirectory.startsWith(`/var/lib/${valueIn('StateDirectory')}/`))
})

const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0

test('systemd finds nothing wrong with the unit', { skip: !hasSystemd && 'there is no systemd-analyze here' }, () => {
  withFolder(folder => {
    const unit = join(folder, 'lockstep.service')
    // The node is not installed here.
    writeFileSync(unit, contentOf('lockstep.service').replace('/opt/lockstep/node_modules/.bin/lockstep', '/bin/sh'))
    const { status, stdout, stderr } = spawnSync('systemd-analyze', ['verify', unit], { encoding: 'utf8' })
    const about = `${stdout}${stderr}`.split('\n').filter(line => line.includes('lockstep.service'))
    deepStrictEqual(about, [])
    strictEqual(status, 0, stderr)
  })
})

test('the container file is made of known instructions and starts the server on the documented file', () => {
  const lines = contentOf('Containerfile')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter(line => line !== '' && !line.startsWith('#'))
  const instructions = lines.map(line => /^([A-Z]+) (.+)$/.exec(line)?.slice(1) ?? [line, ''])
  const known = ['FROM', 'COPY', 'RUN', 'ENV', 'USER', 'VOLUME', 'EXPOSE', 'STOPSIGNAL', 'ENTRYPOINT', 'CMD']
  deepStrictEqual(
    instructions.filter(([name]) => !known.includes(name ?? '')),
    [],
  )
  const valueIn = (wanted: string) => instructions.find(([name]) => name === wanted)?.[1] ?? ''
  const command = JSON.parse(valueIn('CMD')) as string[]
  deepStrictEqual(JSON.parse(valueIn('ENTRYPOINT')), ['lockstep'])
  strictEqual(serverArguments(command).config, '/etc/lockstep/server.properties')
  match(valueIn('FROM'), /^node:26-/)
  // A pattern would also match the tarballs that npm pack has left in the clone for other versions.
  strictEqual(valueIn('COPY'), `lockstep-${version}.tgz /tmp/lockstep.tgz`)
  const settings = settingsOf(contentOf('server.properties'))
  const ports = [...settings.listeners.listen, settings.rest.endpoint].map(({ port }) => String(port))
  deepStrictEqual(valueIn('EXPOSE').split(' '), ports)
  ok(settings.dataDirectory.startsWith(`${valueIn('VOLUME')}/`))
})

test('the container file and the chart have the current version, rules and dashboard', () => {
  for (const [path, text] of chartFiles())
    ok(readFileSync(path, 'utf8') === text, `${path}: run npm run generate:chart`)
})

for (const mode of ['standalone', 'joined'] as const) {
  test(`the ${mode} manifest can be applied over that of an earlier release, and keeps its data and key`, () => {
    const manifests = releasedManifests(mode)
    const isJoined = mode === 'joined'
    const { template, replicas, ...immutable } = workloadOf(manifests)
    deepStrictEqual(new Set(manifests.map(({ metadata }) => metadata.name)), new Set(['lockstep']))
    strictEqual(replicas, isJoined ? 2 : 1)
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '100Gi' } } }
    deepStrictEqual(immutable, {
      serviceName: 'lockstep',
      selector: { matchLabels: { app: 'lockstep' } },
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      ...(isJoined && { podManagementPolicy: 'Parallel' }),
    })
    const { containers, volumes, terminationGracePeriodSeconds = 0 } = template.spec
    const [{ args, image, volumeMounts }] = containers
    strictEqual(image, `lockstep:${version}`, 'run npm run generate:chart')
    ok(terminationGracePeriodSeconds > stopSeconds[mode])
    deepStrictEqual(volumeMounts[0], { name: 'data', mountPath: '/var/lib/lockstep' })
    deepStrictEqual(
      volumes.flatMap(({ secret }) => secret?.items?.map(({ key }) => `${secret.secretName}/${key}`) ?? []),
      isJoined ? ['lockstep/users', 'lockstep/secret.key'] : ['lockstep-rest/users'],
    )
    const set = serverArguments(args).set.map(one => one.replace(/\$\(POD_\w+\)/g, '1'))
    const settings = settingsOf(find(manifests, 'ConfigMap').data?.['server.properties'] ?? '', set)
    deepStrictEqual(
      [settings.nodeId, settings.dataDirectory, settings.secretKeyFile, settings.joined !== undefined],
      [
        isJoined ? 1001 : 1,
        '/var/lib/lockstep/data',
        isJoined ? '/etc/lockstep-secret/secret.key' : undefined,
        isJoined,
      ],
    )
    deepStrictEqual(settings.warnings, [])
  })
}

test('the Job manifest holds a valid links file', () => {
  const [link] = withFolder(folder => {
    const { data } = find(releasedManifests('apply-job'), 'ConfigMap')
    writeFileSync(join(folder, 'links.yaml'), data?.['links.yaml'] ?? '')
    return readLinksFiles([join(folder, 'links.yaml')])
  })
  strictEqual(link?.name, 'west')
  deepStrictEqual(translateProperties(new Map(Object.entries(link.configs)), linkSchema).problems, [])
})
