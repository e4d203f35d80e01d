/** Judges a new primary with Java clients alone: every application works, nothing is skipped, and no revoked user reads. */
import type { Application } from './application.ts'
import type { Company } from './company.ts'
import type { Region } from './region.ts'

const COMMITTED = { content: true, isolation: 'read_committed' } as const

/** By application, the values that had been acknowledged at some moment. */
export type Acknowledged = ReadonlyMap<Application, readonly string[]>

export async function acknowledgedNow({ applications }: Company): Promise<Acknowledged> {
  for (const application of applications) await application.collect()
  return new Map(applications.map(application => [application, [...application.acknowledged.keys()]]))
}

/** By group and partition. */
export async function committedAtPrimary({ applications, primary }: Company): Promise<Map<string, number>> {
  const committed = new Map<string, number>()
  for (const { name } of applications) {
    const offsets = await primary.admin.call<Record<string, [number] | null>>('admin-groups', {
      op: 'offsets',
      group: name,
    })
    for (const [partition, offset] of Object.entries(offsets))
      if (offset) committed.set(`${name} in ${partition}`, offset[0])
  }
  return committed
}

/** An application without offsets would skip nothing, but repeat everything. Only a disaster may change an offset. */
export async function judgeOffsets(
  company: Company,
  before: ReadonlyMap<string, number>,
  { isExact }: { isExact: boolean },
): Promise<void> {
  const after = await committedAtPrimary(company)
  for (const [place, was] of before) {
    const is = after.get(place)
    if (is === undefined || (isExact && is !== was)) company.violate(`the offset of ${place} was ${was}, and is ${is}`)
  }
}

/** The offset of each value. */
export async function contentsOf({ admin }: Region, topic: string): Promise<Map<string, number>> {
  const partitions = await admin.consume(topic, COMMITTED)
  return new Map(
    Object.values(partitions).flatMap(({ records }) => records.map(row => [String(row[7]), row[0]] as const)),
  )
}

/**
 * Starts the applications at the primary. At most `reportedLoss` of the `promised` records may be missing there. With
 * `isExact`, an exactly-once job must also repeat nothing.
 */
export async function judgePrimary(
  company: Company,
  promised: Acknowledged,
  { reportedLoss, isExact }: { reportedLoss: number; isExact: boolean },
): Promise<void> {
  const losses = await Promise.all(
    company.applications.map(application =>
      judgeApplication(company, application, promised.get(application) ?? []).catch(error => {
        company.violate(`${application.name} has not survived: ${error.message.split('\n')[0]}`)
        return 0
      }),
    ),
  )
  const lost = losses.reduce((sum, each) => sum + each, 0)
  if (lost > reportedLoss) company.violate(`${lost} records are lost (${losses}), but ${reportedLoss} were reported`)
  for (const application of company.applications.filter(({ kind }) => kind === 'exactly-once')) {
    const { name, knownFlaws } = application
    const flaws = (await flawsOf(company.primary, application)).filter(flaw => !knownFlaws.has(flaw))
    if (isExact && flaws.length > 0) company.violate(`${name} has ${flaws.length} wrong results: ${flaws[0]}`)
    else company.options.log(`${name} has ${flaws.length} new flaws in its output`)
    for (const flaw of flaws) knownFlaws.add(flaw)
  }
  for (const { user, topic, isRevoked } of company.readers) {
    const result = await company.primary
      .as(user)
      .consume(topic)
      .then(
        () => 'access',
        error => error.javaClass,
      )
    if (!(isRevoked ? /Authorization|Authentication/ : /^access$/).test(result))
      company.violate(`${isRevoked ? 'the revoked' : 'the valid'} ${user} gets ${result}`)
  }
}

/** Finds the copies that are repeated or have no input. The job is running, so its output is read first. */
async function flawsOf({ admin }: Region, { topic, output = '' }: Application): Promise<string[]> {
  const copies = Object.values(await admin.consume(output, COMMITTED)).flatMap(({ records }) => records)
  const inputs = await admin.consume(topic, COMMITTED)
  const present = new Set(Object.values(inputs).flatMap(({ records }) => records.map(row => row[7])))
  return [...Map.groupBy(copies, row => row[7])].flatMap(([value, rows]) => {
    const [partition = 0, offset = 0] = String(rows[0]?.[6]).split('@').map(Number)
    const hasInput = present.has(value) || offset < (inputs[partition]?.start ?? 0)
    return [
      ...(rows.length > 1 ? [`${value} is copied ${rows.length} times`] : []),
      ...(hasInput ? [] : [`${value} is copied, but is no input`]),
    ]
  })
}

/** Resolves to the number of promised records that are missing. */
async function judgeApplication(
  company: Company,
  application: Application,
  promised: readonly string[],
): Promise<number> {
  const { name, topic, output, acknowledged, processed } = application
  const present = await contentsOf(company.primary, topic)
  for (const [value, { offset }] of acknowledged) {
    if (!present.has(value)) acknowledged.delete(value)
    else if (present.get(value) !== offset)
      company.violate(`${topic} has a record of offset ${offset} at ${present.get(value)}`)
  }
  await application.start(company.primary)
  await application.awaitWork()
  // Kafka acknowledges a commit before it writes the markers, but completes it before the next transaction.
  if (application.kind === 'exactly-once') await application.awaitWork()
  const done = output ? await contentsOf(company.primary, output) : processed
  // A transaction can commit although its job is killed before it learns that, so only the output counts there.
  const isProcessed = (value: string): boolean => application.kind === 'exactly-once' || processed.has(value)
  const skipped = [...present.keys()].filter(value => !done.has(value) || !isProcessed(value))
  if (skipped.length > 0) company.violate(`${name} has skipped ${skipped.length} of ${present.size} records`)
  return promised.filter(value => !present.has(value)).length
}
