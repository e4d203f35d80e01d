/**
 * Requests to the node that served the page, with the login of whoever sits before it. Used by everything that asks or
 * changes something.
 */
import { batch, signal } from '@preact/signals'

/** A refusal of the node, or that it did not answer (status 0). */
export class ApiError extends Error {
  readonly status: number
  readonly code: number
  readonly hint: string | undefined
  /** The loss that the request must accept. */
  readonly lossCode: string | undefined

  constructor(
    status: number,
    body: { readonly error_code?: number; readonly message?: string | null; hint?: string; loss_code?: string },
  ) {
    super(body.message ?? `The node returned HTTP ${status}.`)
    this.name = 'ApiError'
    this.status = status
    this.code = body.error_code ?? status
    this.hint = body.hint
    this.lossCode = body.loss_code
  }
}

/** What an error says to a person. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

const STORED_LOGIN = 'lockstep-login'

/** The header that names the user; undefined = none is needed, or known. Kept for this tab only. */
const authorization = signal<string | undefined>(sessionStorage.getItem(STORED_LOGIN) ?? undefined)
/** The node wants a login; the text says why. */
export const loginWanted = signal<string | undefined>(undefined)
export const isAuthenticated = (): boolean => authorization.value !== undefined

/** Only a new document is sure to hold none of the previous user's state, requests in flight or open dialogs. */
export function logIn(user: string, password: string): void {
  const bytes = new TextEncoder().encode(`${user}:${password}`)
  const header = `Basic ${btoa(String.fromCharCode(...bytes))}`
  sessionStorage.setItem(STORED_LOGIN, header)
  location.reload()
}

/** Loads a new document, like `logIn`. The address is reset too, because it can name a link or a topic. */
export function logOut(): void {
  forgetLogin()
  history.replaceState(null, '', location.pathname)
  location.reload()
}

function forgetLogin(): void {
  sessionStorage.removeItem(STORED_LOGIN)
  authorization.value = undefined
}

export interface CallOptions {
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly body?: unknown
  readonly signal?: AbortSignal
  readonly headers?: Readonly<Record<string, string>>
}

/** The answer, whatever its kind. Throws ApiError; asks for a login where the node wants one. */
export async function request(method: string, path: string, options: CallOptions = {}): Promise<Response> {
  const url = new URL(path.replace(/^\//, ''), document.baseURI)
  url.hash = ''
  for (const [name, value] of Object.entries(options.query ?? {}))
    if (value !== undefined) url.searchParams.set(name, value)
  const init: RequestInit = {
    method,
    cache: 'no-store',
    headers: {
      'x-lockstep-page': '1',
      ...(authorization.peek() === undefined ? {} : { authorization: authorization.peek() ?? '' }),
      ...(options.body === undefined ? {} : { 'content-type': 'application/json' }),
      ...options.headers,
    },
    ...(options.body === undefined ? {} : { body: JSON.stringify(options.body) }),
    ...(options.signal ? { signal: options.signal } : {}),
  }
  const response = await fetch(url, init).catch(error => {
    if (options.signal?.aborted) throw error
    throw new ApiError(0, { message: 'The node is unreachable.', hint: 'Check the node and your network connection.' })
  })
  if (response.ok) return response
  const body = await response.json().catch(() => ({}))
  const problem = new ApiError(response.status, body)
  if (response.status === 401)
    batch(() => {
      // A wrong login is not shown again and again: the node would take it for guessing.
      loginWanted.value = authorization.peek() === undefined ? (loginWanted.peek() ?? '') : problem.message
      forgetLogin()
    })
  throw problem
}

/** The parsed answer; undefined where it is empty. */
export async function call<T>(method: string, path: string, options: CallOptions = {}): Promise<T> {
  const text = await (await request(method, path, options)).text()
  return (text === '' ? undefined : JSON.parse(text)) as T
}
