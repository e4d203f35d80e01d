// A small fetch-based client of a node's REST v3 for suites; not the product's own client, so that it proves the API.
import { setTimeout as delay } from 'node:timers/promises'

const TAKEOVER_MS = 30_000
const TAKING_OVER = /answered 503: .*(not ready for link requests|The link coordinator is not available)/

/** An answer, whatever its status. */
export interface RestResponse {
  readonly status: number
  /** Parsed JSON, or the text where it is not JSON; undefined when empty. */
  readonly body: unknown
}

/** An answer with a status that was not expected. */
export class RestError extends Error {
  readonly response: RestResponse

  constructor(request: string, response: RestResponse) {
    super(`${request} answered ${response.status}: ${JSON.stringify(response.body)}`)
    this.name = 'RestError'
    this.response = response
  }
}

/** Requests to one node. */
export class RestClient {
  /** `http://host:port` */
  readonly origin: string
  /** Releases before 0.5.0 refuse link requests for a moment after any reassignment of the state topic. */
  retriesTakeover = false
  readonly #clusterPath: string
  readonly #headers: Record<string, string>

  /** `credentials` is `user:password`. */
  constructor(origin: string, clusterId: string, credentials?: string) {
    this.#headers = credentials === undefined ? {} : { authorization: `Basic ${btoa(credentials)}` }
    this.origin = origin
    this.#clusterPath = `/kafka/v3/clusters/${clusterId}`
  }

  /** One request to a path of the node, e.g. `/metrics`; any status is an answer. */
  async request(method: string, path: string, body?: object): Promise<RestResponse> {
    const init: RequestInit = { method, headers: this.#headers, signal: AbortSignal.timeout(120_000) }
    if (body !== undefined) {
      init.body = JSON.stringify(body)
      init.headers = { ...this.#headers, 'content-type': 'application/json' }
    }
    const response = await fetch(`${this.origin}${path}`, init)
    const text = await response.text()
    const isJson = response.headers.get('content-type')?.includes('json') ?? false
    return { status: response.status, body: text === '' ? undefined : isJson ? JSON.parse(text) : text }
  }

  /** One request below `/kafka/v3/clusters/{cluster_id}`; a status of 400 or more throws RestError. */
  async call(method: string, path: string, body?: object): Promise<unknown> {
    const deadlineMs = performance.now() + (this.retriesTakeover ? TAKEOVER_MS : 0)
    for (let isRetry = false; ; isRetry = true) {
      const response = await this.request(method, `${this.#clusterPath}${path}`, body)
      if (response.status < 400) return response.body
      const error = new RestError(`${method} ${path}`, response)
      // The interrupted attempt has recorded the creation.
      if (isRetry && /already exists/.test(error.message)) return undefined
      if (!TAKING_OVER.test(error.message) || performance.now() >= deadlineMs) throw error
      await delay(100)
    }
  }
}
