/** `lockstep apply`, `lockstep export` and the admin client, used from a project that has installed the package. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Ajv } from 'ajv'
import { parse, stringify } from 'yaml'
import type { MirrorDataList } from '../../../src/rest/schemas/mirrors.ts'
import { repositoryRoot } from '../cache.ts'
import { eventually } from '../eventually.ts'
import { appendAt, createTopics, type Destination, OPERATOR, type Sites, saslProperties } from './sites.ts'

export async function applyLifecycle({ installed, credentials, source }: Sites, site: Destination): Promise<void> {
  const name = `apply-${site.name}`
  const [a, b, c] = [`${name}-a`, `${name}-b`, `${name}-c`]
  await createTopics(source, [a, b, c])
  const options = {
    cwd: await mkdtemp(join(installed.project, 'apply-')),
    env: { LOCKSTEP_URL: site.node.rest.origin },
  }
  const password = `\${file:${await credentials.write(name, OPERATOR.password)}}`
  const configs = {
    'bootstrap.servers': source.secure,
    'security.protocol': 'SASL_SSL',
    'topic.config.sync.include': 'cleanup.policy',
    ...saslProperties({ user: OPERATOR.user, password }),
  }
  const link = { name, clusterId: source.clusterId, configs }
  const apply = async (status: number, declared: object, ...flags: string[]): Promise<string> => {
    await writeFile(join(options.cwd, 'links.yaml'), stringify({ links: [{ ...link, ...declared }] }, { lineWidth: 0 }))
    const result = await installed.run('lockstep', ['apply', '-f', 'links.yaml', ...flags], options)
    equal(result.status, status, result.stdout + result.stderr)
    return status === 0 ? result.stdout : result.stderr
  }

  const mirrors = [a, { topic: b, state: 'paused' }, { topic: c, configs: { 'retention.ms': '86400000' } }]
  match(await apply(1, { mirrors: [a, 'missing'] }), /links\.yaml:12: .*missing/)
  match(await apply(0, { mirrors }, '--dry-run'), /5 changes would be applied/)
  match(await apply(0, { mirrors }), /Applied 5 changes/)
  equal(await apply(0, { mirrors }), 'No changes.\n')

  const exported = parse((await installed.run('lockstep', ['export', '--link', name], options)).stdout)
  deepEqual(exported, { links: [{ ...link, mirrors }] })
  const schema = JSON.parse(await readFile(join(installed.root, 'deploy/links.schema.json'), 'utf8'))
  ok(new Ajv({ allowUnionTypes: true }).validate(schema, exported))

  const longer = { mirrors: [{ topic: c, configs: { 'retention.ms': -1 } }] }
  match(await apply(0, longer), /\+ retention\.ms=-1\nApplied 1 change/)

  const updated = {
    configs: { ...configs, 'metadata.max.age.ms': 5000 },
    mirrors: [a, b, { topic: c, configs: { preallocate: true } }],
  }
  match(await apply(0, updated), /Applied 3 changes/)
  await eventually(() => apply(0, updated, '--check'))
  await eventually(async () => {
    const { data } = (await site.node.rest.call('GET', `/links/${name}/mirrors`)) as MirrorDataList
    deepEqual(
      data.map(mirror => mirror.mirror_lags[0]?.log_end_offset),
      [3, 3, 3],
    )
  })

  const ended = {
    state: 'deleted',
    mirrors: [
      { topic: a, state: 'promoted' },
      { topic: b, state: 'failed-over' },
      { topic: c, state: 'deleted' },
    ],
  }
  match(await apply(1, ended), /--allow-promote.*--allow-failover.*--allow-delete/s)
  match(await apply(0, ended, '--allow-promote', '--allow-failover', '--allow-delete'), /Applied 4 changes/)
  equal(await apply(0, ended), 'No changes.\n')
  await appendAt(site, [a, b], 3)
}

/** Compiles a program against the package's declarations, and runs it at each destination. */
export async function adminClientProgram({ installed, source, standalone, joined }: Sites): Promise<void> {
  const cwd = await mkdtemp(join(installed.project, 'admin-'))
  const run = async (command: string, ...args: string[]): Promise<string> => {
    const { status, stdout, stderr } = await installed.run(command, args, { cwd })
    equal(status, 0, stdout + stderr)
    return stdout
  }
  const program = await readFile(join(import.meta.dirname, 'admin-program.ts'), 'utf8')
  await writeFile(join(cwd, 'main.mts'), program.replace('../../../src/admin/index.ts', 'lockstep'))
  const modules = join(repositoryRoot, 'node_modules')
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    target: 'es2022',
    types: ['node'],
    typeRoots: [join(modules, '@types')],
  }
  await writeFile(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  await run(process.execPath, join(modules, 'typescript/bin/tsc'))

  await createTopics(source, ['admin-orders', 'admin-orders-cutover'])
  for (const site of [standalone, joined])
    match(
      await run(process.execPath, 'main.mjs', site.node.rest.origin, source.bootstrap, 'admin', 'admin-orders'),
      /^promoted$/,
    )
}
