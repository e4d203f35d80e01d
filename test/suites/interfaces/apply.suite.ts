/** The edge cases of `lockstep apply` and `export`, between two standalone nodes. The automation suite uses Kafka. */

import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { AdminClient } from '../../../src/admin/index.ts'
import { lockstepAt, type Result } from '../../../src/cli/fakes/run-command.ts'
import { formatYaml } from '../../../src/cli/yaml-output.ts'
import { mapBounded } from '../../../src/core/async/bounded-work.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { applySequence, FILES_PER_SEQUENCE } from '../../support/automation/apply-sequence.ts'
import { loadWithPyYaml } from '../../support/automation/pyyaml.ts'
import { RandomLinksFiles } from '../../support/automation/random-links-files.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds, pick } from '../../support/scenarios/chance.ts'

const opened = new Opened()
const folder = await mkdtemp(join(tmpdir(), 'lockstep-apply-'))
after(() => Promise.all([opened.close(), rm(folder, { recursive: true })]))
const [saslPort = 0] = await freePorts(1)
const [source, node] = await opened.all<[LockstepNode, LockstepNode]>([
  LockstepNode.start({
    listeners: { LOGIN: saslPort },
    properties: {
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
      'listener.name.login.sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.login.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_FIRST="one" user_SECOND="two";',
    },
  }),
  LockstepNode.start({
    env: { FIRST: 'one', SECOND: 'two' },
    properties: { 'config.providers.env.param.allowlist.pattern': 'FIRST|SECOND' },
  }),
])
const admin = new AdminClient({ url: node.rest.origin })
const createTopic = (name: string): Promise<unknown> =>
  source.rest.call('POST', '/topics', { topic_name: name, partitions_count: 1, replication_factor: 1 })
for (const topic of ['a', 'b', 'gone']) await createTopic(topic)

/** The mirrors are on line 3, and the extra properties start on line 7. */
const linkFile = (name: string, mirrors: string, ...configs: string[]): string => `links:
- name: ${name}
  mirrors: [${mirrors}]
  configs:
    bootstrap.servers: ${source.bootstrap}
    link.prefix: ${name}.
${configs.map(line => `    ${line}\n`).join('')}`

async function apply(text: string, ...flags: string[]): Promise<Result> {
  await writeFile(join(folder, 'links.yaml'), text)
  return lockstepAt(node.rest.origin, ['apply', '-f', join(folder, 'links.yaml'), ...flags])
}

const exported = async (...flags: string[]): Promise<string> =>
  (await lockstepAt(node.rest.origin, ['export', ...flags])).out

/** Applies a file, asserts that a second apply changes nothing, and returns the first output. */
async function converges(text: string, ...flags: string[]): Promise<string> {
  const first = await apply(text, ...flags)
  equal(first.code, 0, first.err)
  const second = await apply(text, '--check')
  deepEqual([second.code, second.out], [0, 'No changes.\n'], second.out + second.err)
  return first.out
}

/** Asserts that not even a valid link in the same file is created. */
async function refused(text: string, message: RegExp, ...flags: string[]): Promise<void> {
  const before = await exported()
  const { code, err } = await apply(`${text}\n---\n${linkFile('valid', 'a')}`, ...flags)
  match(err, message)
  doesNotMatch(err, /s3cret/)
  deepEqual([code, await exported()], [1, before])
}

test('an error in a new link or its mirrors changes nothing', async () => {
  await refused(linkFile('new', 'a', 'acl.sync.enabled: true'), /yaml:7: .*acl\.sync\.enable\b/)
  await refused(linkFile('new', 'a, missing'), /yaml:3: .*missing/)
  await refused(linkFile('new', '{topic: a, replicationFactor: 3}'), /yaml:3: .*replica/i)
  await refused(linkFile('new', '{topic: a, configs: {retention.ms: 1}}'), /yaml:3: .*retention\.ms/)
  await refused(linkFile('new', '{topic: a, configs: {min.insync.replicas: x}}'), /yaml:3: .*min\.insync/)
  await refused(linkFile('new', '{topic: a, state: failed-over}'), /yaml:3: .*does not exist/, '--allow-failover')
  await refused(linkFile('new', 'a').replace('new.', 'valid.'), /topic "valid.a" is already declared/)
  await refused(`${linkFile('new', 'a')}  clusterId: other`, /yaml:2: .*other/)
})

test('an update that would break a running link changes nothing', async () => {
  const file = linkFile('running', 'a')
  await converges(file)
  await refused(file.replace('running.', 'other.'), /prefix/)
  await refused(file.replace(source.bootstrap, `127.0.0.1:${await freePorts(1)}`), /yaml:\d: .*running/)
  await refused(file.replace(source.bootstrap, node.bootstrap), new RegExp(`yaml:\\d: .*${node.clusterId}`))
  await refused(`${file}  clusterId: other`, /clusterId cannot change/)
  await refused('links: [{name: running, state: deleted}]', /declare "a" as promoted/, '--allow-delete')
  match((await apply(linkFile('running', ''), '--allow-delete')).err, /not declared stay unchanged: a$/m)
})

test('other spellings of a value are no difference, and a removed property is reset', async () => {
  const include = 'topic.config.sync.include: [retention.ms, retention.bytes]'
  const mirror = '{topic: a, configs: {min.cleanable.dirty.ratio: 0.50, preallocate: FALSE}}'
  await converges(
    linkFile('spelling', mirror, include, 'link.mode: destination', 'cluster.link.paused: False', 'acks: all'),
  )
  equal((await apply(linkFile('spelling', mirror, include), '--check')).code, 3)
  equal(
    await converges(linkFile('spelling', mirror, include)),
    '~ update link spelling\n    - cluster.link.paused=false\nApplied 1 change.\n',
  )
})

test('declared mirrors coexist with auto-creation, whose filters outlast disabling it', async () => {
  const filters =
    'auto.create.mirror.topics.filters: {topicFilters: [{name: a, patternType: LITERAL, filterType: INCLUDE}]}'
  const file = (mirror: string, isOn: boolean): string =>
    linkFile('auto', mirror, filters, `auto.create.mirror.topics.enable: ${isOn}`)
  await converges(file('{topic: a, state: paused, configs: {preallocate: true}}', true))
  await refused(file('{topic: a, state: deleted}', true), /would create "auto.a" again/, '--allow-delete')
  await converges(file('a', false))
  await converges(file('{topic: a, state: deleted}', false), '--allow-delete')
})

test('a topic that has the name of an auto-created mirror fails every form of apply, until it is deleted', async () => {
  await node.rest.call('POST', '/topics', { topic_name: 'taken.a', partitions_count: 1, replication_factor: 1 })
  const file = linkFile(
    'taken',
    '',
    'auto.create.mirror.topics.filters: {topicFilters: [{name: a, patternType: LITERAL, filterType: INCLUDE}]}',
    'auto.create.mirror.topics.enable: true',
    'mirror.replication.factor: 2',
  )
  for (const flags of [['--dry-run'], [], ['--check']]) {
    const { code, err } = await apply(file, ...flags)
    match(err.replace(/\s+/g, ' '), /cannot mirror taken\.a, because this cluster has topics of these names/)
    equal(code, 3)
  }
  await node.rest.call('DELETE', '/topics/taken.a')
  await converges(file)
  await node.rest.call('POST', '/links/taken/tasks/AutoCreateMirror:run')
  await eventually(async () => equal((await admin.listMirrors('taken')).length, 1))
})

test('a paused link can be declared with its mirrors', async () => {
  await converges(linkFile('paused', 'a, {topic: b, state: paused}', 'cluster.link.paused: true'))
})

test('secrets must be references, and a stored secret is neither exported nor lost', async () => {
  const file = (value: string): string =>
    linkFile('secret', '', `sasl.jaas.config: ${value}`, 'security.protocol: PLAINTEXT')
  const jaas = (options: string): string =>
    `org.apache.kafka.common.security.plain.PlainLoginModule required ${options};`
  const literal = jaas(`username="\${env:FIRST}" password="s3cret"`)
  await refused(file(literal), /yaml:7: .*holds a secret/)
  await refused(file(`\${stored}`), /yaml:7: .*has no stored value/)
  await converges(file(jaas(`username=u /* s3cret */ password='\${env:FIRST}'`)))
  doesNotMatch(await exported(), /s3cret/)
  match(await converges(file(jaas(`username=u password='\${env:SECOND}'`))), /- .*FIRST.*\n.*\+ .*SECOND/)
  await admin.alterLinkConfigs('secret', { 'sasl.jaas.config': literal, 'security.protocol': 'PLAINTEXT' })
  match(await exported('--link', 'secret'), /sasl\.jaas\.config: \$\{stored\}\n/)
  equal(await converges(await exported()), 'No changes.\n')
  equal(await converges(await exported('-o', 'json')), 'No changes.\n')
})

test('PyYAML reads an export, and any text in YAML output, as it was', { skip: skipWithout('python') }, async () => {
  const topics = ['no', '2024-05-06', '1_000']
  for (const topic of topics) await createTopic(topic)
  await converges(linkFile('off', topics.join(), 'client.id: 1:30', 'mirror.start.offset.spec: 2020-01-02T03:04:05'))
  deepEqual(
    await loadWithPyYaml(await exported('--link', 'off')),
    JSON.parse(await exported('--link', 'off', '-o', 'json')),
  )
  const random = seededRandom(1)
  const parts = [
    ...'019.-+_:eExbo=<~#\'"y \t\n\r\x7f\x85\xa0\u2028\u202e\ufeff\u{e0001}é',
    'On',
    'NULL',
    'inf',
    '2001-12-14',
    'T1:02:03',
  ]
  const texts = Array.from({ length: 5000 }, (_, n) =>
    Array.from({ length: 1 + (n % 5) }, () => pick(parts, random)).join(''),
  )
  const data = { values: texts, keys: Object.fromEntries(texts.map(text => [text, 1])) }
  deepEqual(await loadWithPyYaml(formatYaml(data)), data)
})

test('one run repairs the credentials of a link and promotes its mirror', async () => {
  const file = (mirror: string, password: string): string =>
    linkFile(
      'repaired',
      mirror,
      'security.protocol: SASL_PLAINTEXT',
      'sasl.mechanism: PLAIN',
      'sasl.username: FIRST',
      `sasl.password: \${env:${password}}`,
    ).replace(source.bootstrap, `127.0.0.1:${saslPort}`)
  await converges(file('a', 'FIRST'))
  await refused(file('a', 'SECOND'), /AUTHENTICATION_ERROR/)
  const wrong = { 'sasl.username': 'FIRST', 'sasl.password': `\${env:SECOND}` }
  await rejects(admin.alterLinkConfigs('repaired', wrong), /keeps its present properties/)
  equal((await admin.describeLink('repaired')).link_state, 'ACTIVE')
  await admin.alterLinkConfigs('repaired', wrong, { accept: ['SOURCE_CONNECTION'] })
  await eventually(async () => equal((await admin.describeLink('repaired')).link_state, 'FAILED'))
  await converges(file('{topic: a, state: promoted}', 'FIRST'), '--allow-promote')
})

test('a topic is not deleted if its new filters would recreate it, or its next mirror is invalid', async () => {
  await converges(linkFile('giving', 'a'))
  const deleted = '{topic: a, state: deleted}'
  const filters =
    'auto.create.mirror.topics.filters: {topicFilters: [{name: a, patternType: LITERAL, filterType: INCLUDE}]}'
  await refused(
    linkFile('giving', deleted, filters, 'auto.create.mirror.topics.enable: true'),
    /would create "giving.a" again/,
    '--allow-delete',
  )
  const successor = linkFile('taking', '{topic: a, replicationFactor: 3}').replace('taking.', 'giving.')
  await refused(
    `links: [{name: giving, state: deleted, mirrors: [${deleted}]}]\n---\n${successor}`,
    /changed:\n.*yaml:5: .*replica.*\n$/i,
    '--allow-delete',
  )
})

test('one run leads from any valid file to any other', { concurrency: 6 }, async t => {
  const [seed, rounds] = [chosenSeed(), chosenRounds(2)]
  t.diagnostic(`LOCKSTEP_SEED=${seed}: ${rounds * FILES_PER_SEQUENCE} pairs of files`)
  const access = { plaintext: source.bootstrap, sasl: `127.0.0.1:${saslPort}`, users: ['FIRST', 'SECOND'] }
  const seeds = Array.from({ length: rounds }, (_, round) => seed + round)
  await mapBounded(seeds, 6, one =>
    t.test(`LOCKSTEP_SEED=${one} LOCKSTEP_ROUNDS=1`, async () => {
      const files = new RandomLinksFiles(`s${one}`, access, seededRandom(one))
      for (const topic of files.topics) await createTopic(topic)
      await applySequence(node.rest.origin, files, join(folder, `${one}.yaml`))
    }),
  )
})

test('a failed mirror makes apply fail, but does not block other changes', async () => {
  await converges(linkFile('failing', 'gone', 'cluster.link.retry.timeout.ms: 1000'))
  await source.rest.call('DELETE', '/topics/gone')
  await eventually(async () => equal((await admin.listMirrors('failing'))[0]?.mirror_status, 'FAILED'))
  const { code, err } = await apply(linkFile('failing', 'gone, a'))
  match(err, /Mirror "failing.gone" is FAILED/)
  deepEqual([code, (await admin.describeMirror('failing', 'failing.a')).mirror_status], [3, 'ACTIVE'])
})

test('a failover works without the source, and no file reverts it or deletes the writable topic', async () => {
  await converges(linkFile('disaster', 'a'))
  await source.kill()
  await converges(linkFile('disaster', '{topic: a, state: failed-over}'), '--allow-failover')
  for (const state of ['active', 'deleted']) {
    const { code, err } = await apply(linkFile('disaster', `{topic: a, state: ${state}}`), '--allow-delete')
    match(err, /yaml:3: mirror "disaster.a" is STOPPED and cannot become/)
    equal(code, 1)
  }
})
