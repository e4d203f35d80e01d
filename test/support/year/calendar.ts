/** What happens in a company's year. Teams change only the primary, and some changes leave work for the operator. */
import { deepEqual, match } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Random } from '../../../src/core/async/random.ts'
import { eventually } from '../eventually.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'
import { allow } from '../security/secured-cluster.ts'
import type { Application } from './application.ts'
import { replaceFile } from './certificates.ts'
import { applyOf, type Company } from './company.ts'
import { drillUntilPassed, switchOver } from './operator.ts'
import { LINK, propertyOf, type Region, WAIT } from './region.ts'

type Event = (company: Company, random: Random) => Promise<unknown>

export const KINDS = ['plain', 'transactional', 'job'] as const
const APPLICATIONS = { min: 2, max: 5 }

/** The application of the consistency set keeps its topics and its group all year. */
const withoutSet = ({ applications }: Company): Application[] =>
  applications.filter(({ kind }) => kind !== 'exactly-once')

async function deploy(company: Company, random: Random, regionsOfUser: Region[]): Promise<void> {
  if (withoutSet(company).length >= APPLICATIONS.max) await retire(company, random)
  await (await company.deploy(pick(KINDS, random), regionsOfUser)).awaitWork()
}

async function deleteGroup({ primary }: Company, application: Application): Promise<void> {
  await application.collect('stop')
  await eventually(async () => {
    await primary.admin.call('admin-groups', { op: 'delete', groups: [application.name] })
    deepEqual(await primary.admin.call('admin-groups', { op: 'offsets', group: application.name }), {})
  }, WAIT)
  application.processed.clear()
}

async function retire(company: Company, random: Random): Promise<void> {
  if (withoutSet(company).length <= APPLICATIONS.min) return
  const application = pick(withoutSet(company), random)
  const { name, topic, topics, acls } = application
  const users = company.readers.filter(reader => reader.topic === topic).map(({ user }) => user)
  company.applications = company.applications.filter(other => other !== application)
  company.readers = company.readers.filter(({ user }) => !users.includes(user))
  await deleteGroup(company, application)
  await company.primary.revoke([...acls, ...users.flatMap(user => allow(user, ['TOPIC', topic], 'READ'))])
  for (const each of topics) await company.primary.admin.deleteTopic(each)
  for (const region of company.regions) for (const user of [name, ...users]) await region.deleteUser(user)
}

/** One broker at a time. A broker with an empty disk gets its partitions from the others. */
async function restartBrokers(region: Region, replaced?: number): Promise<void> {
  for (const broker of region.kafka.brokers.filter(({ id }) => id === (replaced ?? id))) {
    await broker.stop()
    if (replaced !== undefined) await rm(broker.dataDirectory, { recursive: true })
    await broker.start()
    await region.awaitBrokers()
  }
}

async function restartNodes(region: Region): Promise<void> {
  for (const node of [...region.nodes.values()]) {
    await node.stop(60_000)
    await region.startNodes()
  }
}

/** An operator repairs the pair before maintenance. */
const maintaining =
  (event: Event): Event =>
  async (company, random) => {
    const isBroken = company.forgottenFiles.size > 0 || [...company.standby.nodes.values()].some(node => !node.alive())
    if (isBroken) await drillUntilPassed(company)
    await event(company, random)
  }

export async function upgrade(company: Company): Promise<void> {
  await rm(join(company.premises.folder, 'bin'), { recursive: true })
  for (const region of company.regions) await restartNodes(region)
}

export const CALENDAR = {
  deploy: (company, random) => deploy(company, random, company.regions),
  'deploy-without-standby-user': (company, random) => deploy(company, random, [company.primary]),
  retire,
  async grow({ applications, primary: { admin } }, random) {
    const { topic } = pick(applications, random)
    await admin.createPartitions(topic, (await admin.describe(topic)).partitions.length + 1)
  },
  reconfigure: ({ applications, primary }, random) =>
    primary.admin.alterConfigs(pick(applications, random).topic, {
      'retention.ms': pick(['-1', '7776000000'], random),
      'max.message.bytes': pick(['500000', '2000000'], random),
    }),
  async purge({ applications, primary }, random) {
    const [application, partition] = [pick(applications, random), integerBelow(2, random)]
    await application.collect()
    const done = [...application.acknowledged].filter(
      ([value, place]) => place.partition === partition && application.processed.has(value),
    )
    const end = done[Math.floor(done.length / 2)]?.[1].offset ?? 0
    await primary.admin.deleteRecords(application.topic, { [partition]: end })
    primary.purgedTopics.add(application.topic)
    for (const [value, { offset }] of done) if (offset < end) application.acknowledged.delete(value)
  },
  /** The application stays stopped until all are started at the next primary. */
  'reset-group': (company, random) => deleteGroup(company, pick(withoutSet(company), random)),
  async 'revoke-acl'({ readers, primary }, random) {
    const reader = Object.assign(pick(readers, random), { isRevoked: true })
    await primary.revoke(allow(reader.user, ['TOPIC', reader.topic], 'READ'))
  },
  'delete-user': ({ readers, primary }, random) =>
    primary.deleteUser(Object.assign(pick(readers, random), { isRevoked: true }).user),
  'rotate-passwords': maintaining(async ({ regions, premises }) => {
    for (const region of regions) {
      ;(await region.changePassword())()
      const users = join(premises.folder, region.directory, 'users')
      replaceFile(users, readFileSync(users, 'utf8').replace(/\S+$/m, '$&x'))
      await eventually(() => region.run('node list'), { ...WAIT, intervalMs: 3000 })
    }
  }),
  'rotate-password-without-file': maintaining(async ({ regions, forgottenFiles }, random) => {
    const region = pick(
      regions.filter(({ nodeFiles: [file = ''] }) => propertyOf(file, 'destination.bootstrap.servers')),
      random,
    )
    forgottenFiles.set(region, await region.changePassword())
  }),
  'rotate-authority': maintaining(({ premises, regions }, random) => {
    premises.certificates.addAuthority()
    return restartBrokers(pick(regions, random))
  }),
  'replace-broker': maintaining(({ regions, options: { brokers } }, random) =>
    restartBrokers(pick(regions, random), brokers > 1 ? 1 + integerBelow(brokers, random) : undefined),
  ),
  'restart-nodes': maintaining(({ regions }, random) => restartNodes(pick(regions, random))),
  /** The node's disk is lost too. */
  'lose-node': maintaining(async ({ standby }, random) => {
    const [file, node] = pick([...standby.nodes], random)
    await node.kill()
    const data = propertyOf(file, 'log.dirs')
    if (data) await rm(data, { recursive: true })
    if (standby.nodes.size === 1) await standby.startNodes()
  }),
  'keep-longer': maintaining(({ standby }, random) =>
    standby.run(
      `link update ${LINK} --accept RECORDS_DELETED --config topic.config.sync.include=${pick(['delete.retention.ms', 'retention.bytes'], random)}`,
    ),
  ),
  apply: maintaining(async ({ regions }) => {
    for (const region of regions) {
      const { status, stderr } = await region.attempt(applyOf(region))
      if (status === 0) continue
      match(stderr, /add --allow-delete/)
      await region.run(`${applyOf(region)} --allow-delete`)
    }
  }),
  switch: switchOver,
} satisfies Record<string, Event>

export type EventName = keyof typeof CALENDAR
