/** The typed client for links and mirror topics. The package exports it and the CLI uses it. */
import type { Acceptance } from '../core/vocabulary/losses.ts'
import { type MirrorAction, type MirrorActionOptions, mirrorActionOptions } from '../core/vocabulary/mirror-actions.ts'
import type { CutoverData, ReadinessData, UnblockData } from '../rest/schemas/cutover.ts'
import type { CutoverGroupData } from '../rest/schemas/cutover-status.ts'
import type { LinkEngineEvent } from '../rest/schemas/events.ts'
import type { AdoptGroupResponse, LinkGroupData, MoveGroupResponse } from '../rest/schemas/groups.ts'
import type { LinkConfigData, LinkData, LinkReport } from '../rest/schemas/links.ts'
import type {
  AlterMirrorsResponse,
  AlterRow,
  FailoverReportData,
  MirrorData,
  MirrorStateChangeList,
} from '../rest/schemas/mirrors.ts'
import type { BatchesData, ExportedRange } from '../rest/schemas/recopy.ts'
import type { SourceTopicData, TopicDeletionReport } from '../rest/schemas/source-topics.ts'
import type { MirrorStatus, OpenState, SubjectState } from '../rest/schemas/states.ts'
import type { LinkSubjectData, LinkSubjectDataList } from '../rest/schemas/subjects.ts'
import type { VerificationData } from '../rest/schemas/verification.ts'
import { type CutoverOptions, cutoverBody, waitForCutover } from './cutover.ts'
import { pause } from './pause.ts'
import { type PollOptions, pollUntil } from './poll-until.ts'
import { cutoverPath, linkPath, mirrorPath, mirrorsPath, topicPath, verificationPath } from './resource-paths.ts'
import { type CallOptions, type ClientOptions, type Endpoint, RestClient } from './rest-client.ts'
import { isAway } from './rest-failure.ts'
import { startMirrorAction, withStoredResults } from './start-mirror-action.ts'
import { selectionBody, type TopicSelection } from './topic-selection.ts'
import { type WaitOptions, waitForMirrors } from './wait-for-mirrors.ts'

export interface AdminClientOptions extends Endpoint, ClientOptions {}

export type Configs = Readonly<Record<string, string>>
/** Null resets a config to its default. */
export type ConfigUpdates = Readonly<Record<string, string | null>>

export type { TopicSelection }

export interface ChangeOptions {
  /** Checks the request and changes nothing. */
  readonly validateOnly?: boolean | undefined
}

export interface CreateLinkOptions extends ChangeOptions {
  readonly configs: Configs
  /** The expected id of the other cluster. Which of the three applies depends on `link.mode`. */
  readonly sourceClusterId?: string | undefined
  readonly destinationClusterId?: string | undefined
  readonly remoteClusterId?: string | undefined
  /** The id of the other half of a bidirectional link. */
  readonly clusterLinkId?: string | undefined
  /** Copies the addresses, security settings and secrets of this link of the same cluster. */
  readonly connectionFrom?: string | undefined
  /** False creates the link without connecting to the other cluster first. */
  readonly validateLink?: boolean | undefined
}

export interface CreateMirrorOptions {
  /** If given, it must be the link's prefix followed by the source topic's name. */
  readonly mirrorTopic?: string | undefined
  readonly replicationFactor?: number | undefined
  /** Topic configs that the link does not sync. */
  readonly configs?: Configs | undefined
}

export interface AlterMirrorsOptions extends ChangeOptions {
  /** Returns the truncation offset of each partition. */
  readonly includePartitions?: boolean | undefined
  /** With `recopy`, only fences a diverged topic. Its row has the final ranges, and a request with `exported` replaces it. */
  readonly awaitExport?: boolean | undefined
  /** With `recopy`, the ranges of its dry run that the caller has read with `readBatches` and saved durably. */
  readonly exported?: readonly ExportedRange[] | undefined
  /**
   * Repeats the request for up to this long while the link coordinator changes. An action that was accepted but has not
   * finished then has a warning instead of an error, so call `waitForMirrors` next.
   */
  readonly retryTimeoutMs?: number | undefined
  /** Called when the request has failed and will be repeated. */
  readonly onUnavailable?: (error: Error) => void
}

export interface VerifyOptions {
  /** The default is all partitions of each topic. */
  readonly partitions?: readonly number[] | undefined
  readonly fromOffset?: number | undefined
  /** Exclusive. */
  readonly toOffset?: number | undefined
  /** Compares only this many offsets at the end of each partition's range. */
  readonly lastOffsets?: number | undefined
  /** Limits the reads from the source. */
  readonly maxBytesPerSecond?: number | undefined
}

export interface EventOptions {
  readonly link?: string | undefined
  readonly types?: readonly LinkEngineEvent['type'][] | undefined
  /** Resumes after the event with this id. */
  readonly after?: string | undefined
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined
  /** Called whenever the subscription has been established. */
  readonly onOpen?: () => void
  /** Called before each attempt to reconnect after an error. */
  readonly onUnavailable?: (error: Error) => void
}

export type LinkEvent = LinkEngineEvent & { readonly id?: string }

const RECONNECT_MS = 1000
/** A frozen node must not use up the timeout of a wait with one poll. */
const POLL_TIMEOUT_MS = 15_000

/**
 * Methods reject with RestFailure or NodeUnreachable. Changes are retried only on request. There is nothing to close.
 */
export class AdminClient {
  /** Sends requests to the routes that have no method here. */
  readonly rest: RestClient

  constructor(options: AdminClientOptions | RestClient) {
    this.rest = options instanceof RestClient ? options : new RestClient(async () => options, options)
  }

  listLinks({ includeTasks }: { includeTasks?: boolean | undefined } = {}): Promise<LinkData[]> {
    return this.#list('/links', { query: { include_tasks: includeTasks } })
  }

  describeLink(link: string, { includeTasks }: { includeTasks?: boolean | undefined } = {}): Promise<LinkData> {
    return this.rest.get(linkPath(link), { query: { include_tasks: includeTasks } })
  }

  createLink(link: string, options: CreateLinkOptions): Promise<LinkReport> {
    const query = { link_name: link, ...reportQuery(options), validate_link: options.validateLink }
    return this.rest.post('/links', { query, body: linkBody(options) })
  }

  /** Refused while the link has mirrors that are not stopped, unless `force` fails them over. */
  deleteLink(
    link: string,
    options: ChangeOptions & Acceptance & { force?: boolean | undefined } = {},
  ): Promise<LinkReport> {
    return this.rest.delete(linkPath(link), { query: { ...deletionQuery(options), force: options.force } })
  }

  describeLinkConfigs(link: string): Promise<LinkConfigData[]> {
    return this.#list(`${linkPath(link)}/configs`)
  }

  /** Applies all updates or none. */
  alterLinkConfigs(
    link: string,
    updates: ConfigUpdates,
    options: ChangeOptions & Acceptance = {},
  ): Promise<LinkReport> {
    const body = { ...updateBody(updates), accept: options.accept }
    return this.rest.put(`${linkPath(link)}/configs:alter`, { query: reportQuery(options), body })
  }

  /** Lists the source's topics, each with the reason why it is not mirrored. */
  listSourceTopics(link: string): Promise<SourceTopicData[]> {
    return this.#list(`${linkPath(link)}/source-topics`)
  }

  /** Lists the mirrors of one link, or of all links. */
  listMirrors(link = '-', { status }: { status?: OpenState<MirrorStatus> | undefined } = {}): Promise<MirrorData[]> {
    return this.#list(mirrorsPath(link), { query: { mirror_status: status } })
  }

  describeMirror(
    link: string,
    topic: string,
    options: { includeErrors?: boolean | undefined } = {},
  ): Promise<MirrorData> {
    return this.rest.get(mirrorPath(link, topic), { query: { include_state_transition_errors: options.includeErrors } })
  }

  /** The newest entry comes first. */
  describeMirrorHistory(link: string, topic: string): Promise<MirrorStateChangeList['data']> {
    return this.#list(`${mirrorPath(link, topic)}/history`)
  }

  createMirror(
    link: string,
    sourceTopic: string,
    options: CreateMirrorOptions & ChangeOptions = {},
  ): Promise<{ mirror_topic_name: string; warnings: string[]; warning_codes: string[] }> {
    const body = { ...mirrorBody(sourceTopic, options), ...(options.validateOnly && { validate_only: true }) }
    return this.rest.post(mirrorsPath(link), { query: { report: true }, body })
  }

  /**
   * Starts an action and returns a row per topic. A refused topic has an `error_code`, and does not cause a rejection.
   */
  async alterMirrors<A extends MirrorAction>(
    link: string,
    action: A,
    topics: TopicSelection,
    options?: AlterMirrorsOptions & MirrorActionOptions<NoInfer<A>>,
  ): Promise<AlterRow[]> {
    if (options?.retryTimeoutMs === undefined) return await this.#sendAction(link, action, topics, options)
    const { retryTimeoutMs, onUnavailable } = options
    const deadlineMs = performance.now() + retryTimeoutMs
    // A wrong URL fails at once.
    await this.rest.clusterId()
    // Topics that are to stop together are only ever sent together.
    const isUnit = 'together' in options && options.together === true
    const send = (some?: readonly string[]) =>
      this.#sendAction(link, action, isUnit ? topics : (some ?? topics), options)
    const rows = await startMirrorAction(
      { action, send, list: () => this.listMirrors(link) },
      { deadlineMs, onUnavailable },
    )
    return action === 'failover' ? await withStoredResults(rows, () => this.describeFailover(link)) : rows
  }

  async #sendAction(
    link: string,
    action: MirrorAction,
    topics: TopicSelection,
    options: (AlterMirrorsOptions & Acceptance) | undefined,
  ): Promise<AlterRow[]> {
    const given: Readonly<Record<string, unknown>> = { ...options }
    const fields = Object.entries(mirrorActionOptions).map(([name, { field }]) => [field, given[name]])
    const { data } = await this.rest.post<AlterMirrorsResponse>(`${mirrorsPath(link)}:${action}`, {
      query: {
        include_partition_level_truncation_data: options?.includePartitions,
        validate_only: options?.validateOnly,
      },
      body: {
        ...selectionBody(topics),
        ...Object.fromEntries(fields),
        accept: options?.accept,
        exported: options?.exported,
        await_export: options?.awaitExport,
      },
    })
    return data
  }

  /** Reads the beginning of a range of a topic that a recopy will delete. Continue at the result's `next_offset`. */
  readBatches(
    link: string,
    topic: string,
    range: ExportedRange,
    { signal }: Pick<CallOptions, 'signal'> = {},
  ): Promise<BatchesData> {
    const query = {
      topic_id: range.topic_id,
      from_offset: String(range.from_offset),
      to_offset: String(range.to_offset),
    }
    return this.rest.get(`${mirrorPath(link, topic)}/partitions/${range.partition}/batches`, { query, signal })
  }

  /** Waits until topics that `alterMirrors` accepted have completed the action, or rejects with MirrorWaitFailed. */
  waitForMirrors(
    link: string,
    action: MirrorAction,
    topics: readonly string[],
    options: WaitOptions = {},
  ): Promise<MirrorData[]> {
    const call = { signal: options.signal, timeoutMs: POLL_TIMEOUT_MS }
    return waitForMirrors(() => this.#list(mirrorsPath(link), call), { action, topics }, options)
  }

  /** Reports whether `startCutover` would begin with these options. It changes nothing. */
  checkCutover(link: string, options: CutoverOptions = {}): Promise<ReadinessData> {
    return this.rest.post(`${cutoverPath(link)}:check`, { body: cutoverBody(options) })
  }

  /** Begins a cutover, or returns the existing one of these topics. It is safe to repeat. */
  startCutover(link: string, options: CutoverOptions = {}): Promise<CutoverData> {
    return this.rest.post(cutoverPath(link), { body: cutoverBody(options) })
  }

  /** Returns the link's last cutover. Rejects with status 404 if it has had none. */
  describeCutover(link: string): Promise<CutoverData> {
    return this.rest.get(cutoverPath(link))
  }

  /** Resolves when the cutover has completed, or rejects with CutoverFailed. Check `stranded_records` in the result. */
  waitForCutover(started: CutoverData, options: PollOptions<CutoverData> = {}): Promise<CutoverData> {
    const call = { signal: options.signal, timeoutMs: POLL_TIMEOUT_MS }
    return waitForCutover(() => this.rest.get(cutoverPath(started.link_name), call), started.start_time_ms, options)
  }

  /** Begins the rollback. If the returned state is PROMOTING or COMPLETED, it was too late. */
  abortCutover(link: string): Promise<CutoverData> {
    return this.rest.delete(cutoverPath(link))
  }

  /** Lifts the write block at the source, by default for the topics of the last cutover. */
  unblockCutover(
    link: string,
    options: ChangeOptions & { topics?: readonly string[] | undefined } = {},
  ): Promise<UnblockData> {
    const body = { mirror_topic_names: options.topics, validate_only: options.validateOnly }
    return this.rest.post(`${cutoverPath(link)}:unblock`, { body })
  }

  /** Reports which groups have resumed on this cluster since the cutover. */
  listCutoverGroups(link: string): Promise<CutoverGroupData[]> {
    return this.#list(`${cutoverPath(link)}/groups`)
  }

  /** Begins to compare mirrors with their sources. */
  startVerification(link: string, topics: TopicSelection, options: VerifyOptions = {}): Promise<VerificationData> {
    const body = {
      ...selectionBody(topics),
      partitions: options.partitions,
      from_offset: options.fromOffset,
      to_offset: options.toOffset,
      last_offsets: options.lastOffsets,
      max_bytes_per_second: options.maxBytesPerSecond,
    }
    return this.rest.post(`${mirrorsPath(link)}:verify`, { body })
  }

  /** The newest comes first. */
  listVerifications(link: string): Promise<VerificationData[]> {
    return this.#list(`${linkPath(link)}/verifications`)
  }

  describeVerification(link: string, id: string): Promise<VerificationData> {
    return this.rest.get(verificationPath(link, id))
  }

  /** Resolves with any `outcome`. Rejects with status 404 if the link coordinator has changed; start again then. */
  waitForVerification(
    started: VerificationData,
    options: PollOptions<VerificationData> = {},
  ): Promise<VerificationData> {
    const path = verificationPath(started.link_name, started.verification_id)
    const poll = () => this.rest.get<VerificationData>(path, { signal: options.signal, timeoutMs: POLL_TIMEOUT_MS })
    return pollUntil(poll, ({ state }) => state !== 'RUNNING', options)
  }

  async cancelVerification(link: string, id: string): Promise<void> {
    await this.rest.delete(verificationPath(link, id))
  }

  /** Lists the offsets that the link syncs, with a row per group and partition. */
  listGroups(link: string): Promise<LinkGroupData[]> {
    return this.#list(`${linkPath(link)}/groups`)
  }

  /** Returns the stored result of each mirror that a failover has stopped. */
  describeFailover(link: string): Promise<FailoverReportData> {
    return this.rest.get<FailoverReportData>(`${linkPath(link)}/failover-report`)
  }

  /** Lists the subjects of schema sync by name. It reads all pages. */
  async listSubjects(
    link: string,
    { state }: { state?: OpenState<SubjectState> | undefined } = {},
  ): Promise<LinkSubjectData[]> {
    const subjects: LinkSubjectData[] = []
    let token: string | undefined
    do {
      const query = { state, page_token: token }
      const page = await this.rest.get<LinkSubjectDataList>(`${linkPath(link)}/subjects`, { query })
      subjects.push(...page.data)
      token = page.next_page_token ?? undefined
    } while (token !== undefined)
    return subjects
  }

  /** Lets the link overwrite the group's offsets that are in CONFLICT. */
  adoptGroup(link: string, group: string): Promise<AdoptGroupResponse> {
    return this.rest.post(`${linkPath(link)}/groups/${encodeURIComponent(group)}:adopt`)
  }

  /** Syncs the last offsets of a stopped source group, and excludes it. Status 409 means that it is not ready yet. */
  moveGroup(link: string, group: string, { accept }: Acceptance = {}): Promise<MoveGroupResponse> {
    return this.rest.post(`${linkPath(link)}/moved-groups`, { body: { group_id: group, accept } })
  }

  /** Configs that a link syncs cannot be changed on its mirrors. */
  alterTopicConfigs(
    topic: string,
    updates: ConfigUpdates,
    { validateOnly, accept }: ChangeOptions & Acceptance = {},
  ): Promise<undefined> {
    const body = { ...updateBody(updates), validate_only: validateOnly, accept }
    return this.rest.post(`${topicPath(topic)}/configs:alter`, { body })
  }

  /** Deletes a topic with its records, which also ends its mirror. A mirror that is the last copy needs `accept`. */
  deleteTopic(topic: string, options: ChangeOptions & Acceptance = {}): Promise<TopicDeletionReport> {
    return this.rest.delete(topicPath(topic), { query: deletionQuery(options) })
  }

  /**
   * Follows events. The first connection must succeed. Later ones resume after the last event, and a `missed` event
   * reports that this was not possible.
   */
  async *events({ link, types, after, signal, ...callbacks }: EventOptions = {}): AsyncGenerator<LinkEvent> {
    const query = { link_name: link, types: types?.join(',') }
    let lastEventId = after
    const onOpen = (): void => {
      // The node knows no such id, so it reports `missed` if the connection is lost before the first event.
      lastEventId ??= 'none'
      wasOpen = true
      callbacks.onOpen?.()
    }
    let wasOpen = false
    while (!signal?.aborted) {
      try {
        for await (const { id, data } of this.rest.events('GET', '/events', { query, lastEventId, signal, onOpen })) {
          lastEventId = id || lastEventId
          yield { ...(id && { id }), ...(JSON.parse(data) as LinkEngineEvent) }
        }
      } catch (error) {
        if (!isAway(error) || !wasOpen) throw error
        callbacks.onUnavailable?.(error)
      }
      await pause(RECONNECT_MS, signal)
    }
  }

  async #list<T>(path: string, options?: CallOptions): Promise<T[]> {
    return (await this.rest.get<{ data: T[] }>(path, options)).data
  }
}

const reportQuery = ({ validateOnly }: ChangeOptions): Record<string, boolean | undefined> => ({
  report: true,
  validate_only: validateOnly,
})

const deletionQuery = (options: ChangeOptions & Acceptance) => ({
  ...reportQuery(options),
  accept: options.accept?.join(','),
})

const entriesOf = (configs: Configs): object[] => Object.entries(configs).map(([name, value]) => ({ name, value }))

export const updateBody = (updates: ConfigUpdates): object => ({
  data: Object.entries(updates).map(([name, value]) =>
    value === null ? { name, operation: 'DELETE' } : { name, value },
  ),
})

export const linkBody = (options: CreateLinkOptions): object => ({
  source_cluster_id: options.sourceClusterId,
  destination_cluster_id: options.destinationClusterId,
  remote_cluster_id: options.remoteClusterId,
  cluster_link_id: options.clusterLinkId,
  connection_from: options.connectionFrom,
  configs: entriesOf(options.configs),
})

export const mirrorBody = (sourceTopic: string, options: CreateMirrorOptions): object => ({
  source_topic_name: sourceTopic,
  mirror_topic_name: options.mirrorTopic,
  replication_factor: options.replicationFactor,
  configs: entriesOf(options.configs ?? {}),
})
