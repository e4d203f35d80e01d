/** The operator, who sends requests to the link coordinator and does not wait for the responses. */
import type { MirrorActionOptions } from '../../../../src/core/vocabulary/mirror-actions.ts'
import type { Engine } from '../../../../src/link/engine.ts'
import type { Mirror } from './mirror.ts'
import { type Feature, LINK } from './plan.ts'
import { Requests } from './requests.ts'
import type { Site } from './site.ts'

export class Operator {
  linkDeletion: 'requested' | 'accepted' | undefined
  readonly #site: Site
  readonly #requests: Requests

  constructor(site: Site) {
    this.#site = site
    this.#requests = new Requests(site)
  }

  get pending(): string[] {
    return this.#requests.pending
  }

  /** The actions that the plan enables. Stops come later, so that there is something to stop. */
  actions(mayStop: boolean): (() => void)[] {
    const site = this.#site
    const mirror = (): Mirror => site.pick(site.mirrors)
    const some = (): Mirror[] => (site.random() < 0.2 ? site.mirrors : [mirror()])
    const acceptFillers = (): MirrorActionOptions => ({ acceptFillers: site.random() < 0.5 })
    const all: { readonly [Name in Feature]?: () => void } = {
      pauses: () => this.alter('pause', some()),
      ...(mayStop && {
        promotes: () => this.alter('promote', some()),
        failovers: () => this.alter('failover', some(), acceptFillers()),
        linkDeletion: () => this.deleteLink(),
      }),
    }
    const always = [() => this.alter('resume', site.mirrors, acceptFillers()), () => this.createMirror(mirror())]
    return [...always, ...[...site.plan.features].flatMap(feature => all[feature] ?? [])]
  }

  /** Promotes all mirrors or fails them over, if the plan enables either. */
  stop(): void {
    const { plan, mirrors } = this.#site
    if (plan.has('failovers')) this.alter('failover', mirrors, { acceptFillers: true })
    else if (plan.has('promotes')) this.alter('promote', mirrors)
  }

  createLink(): void {
    const ids = { sourceClusterId: undefined, destinationClusterId: undefined, remoteClusterId: undefined }
    const request = { ...ids, name: LINK, clusterLinkId: undefined, configs: this.#site.plan.linkProperties }
    this.#send('create the link', async engine => {
      await engine.createLink(request, { validateOnly: false, validateLink: true })
    })
  }

  createMirror(mirror: Mirror): void {
    if (mirror.accepted.has('create') || this.linkDeletion) return
    const request = { sourceTopicName: mirror.name, mirrorTopicName: undefined, replicationFactor: undefined }
    this.#send(`create ${mirror.name}`, async engine => {
      await engine.createMirror(LINK, { ...request, configs: new Map() })
      mirror.accepted.add('create')
    })
  }

  alter(
    action: 'pause' | 'resume' | 'promote' | 'failover',
    selected: readonly Mirror[],
    options: MirrorActionOptions = {},
  ): void {
    const site = this.#site
    const mirrors = selected.filter(mirror => mirror.topicId && !mirror.isReleased)
    const names = mirrors.map(({ name }) => name)
    const isStop = action === 'promote' || action === 'failover'
    if (names.length === 0) return
    this.#send(`${action} ${names} ${JSON.stringify(options)}`, async engine => {
      for (const { requestedMs } of mirrors)
        if (isStop) requestedMs[action] ??= site.elapsedMs
        else if (options.acceptFillers) requestedMs.acceptFillers ??= site.elapsedMs
      if (isStop) for (const mirror of mirrors) mirror.isStopRefused = true
      const request = { accept: ['SOURCE_WRITES'], ...options, selection: { names }, validateOnly: false }
      const rows = await engine.alterMirrors(LINK, action, request)
      for (const { mirrorTopicName, errorCode, errorMessage } of rows) {
        const mirror = mirrors[names.indexOf(mirrorTopicName)] as Mirror
        if (isStop && errorCode === null) mirror.accepted.add('stop')
        if (isStop) mirror.isStopRefused = errorCode !== null
        if (action === 'resume')
          mirror.isResumeRefused = /differs from the source|logs diverge/.test(errorMessage ?? '')
      }
      return rows.map(({ errorMessage }) => errorMessage ?? 'accepted').join('; ')
    })
  }

  /** It fails all mirrors over. */
  deleteLink(): void {
    const site = this.#site
    this.#send('delete the link', async engine => {
      this.linkDeletion ??= 'requested'
      for (const { requestedMs } of site.mirrors) requestedMs.failover ??= site.elapsedMs
      await engine.deleteLink(LINK, { force: true, validateOnly: false })
      this.linkDeletion = 'accepted'
      site.count('link deletions')
    })
  }

  #send(text: string, request: (engine: Engine) => Promise<unknown>): void {
    this.#requests.send(this.#site.nodes, text, request)
  }
}
