/**
 * The node's events as they happen: one connection that is made again for ever, resumes where it broke, and knows how
 * old the last word is.
 */
import { signal } from '@preact/signals'
import { createParser, type EventSourceMessage } from 'eventsource-parser'
import type { LinkEngineEvent } from '../../rest/schemas/events.ts'
import { ApiError, request } from './api-client.ts'
import { clusterPath } from './paths.ts'

/** Nothing heard for so long, heartbeats included: the connection is as good as lost. */
const SILENCE_MS = 35_000
const RETRY_FIRST_MS = 500
const RETRY_MAX_MS = 10_000

export type FeedState = 'connecting' | 'live' | 'lost'

export const feedState = signal<FeedState>('connecting')
/** When the node last said anything (this machine's clock). */
export const lastHeardMs = signal(Date.now())

/** What was heard, with its id where it has one. */
export type HeardEvent = LinkEngineEvent & { readonly id?: string }

/**
 * Listens until the node asks for authentication. `hear` gets the events in order, and `connected` is called for each
 * new connection.
 */
export async function listen(hear: (event: HeardEvent) => void, connected: () => void): Promise<void> {
  let lastId: string | undefined
  let retryMs = RETRY_FIRST_MS
  for (;;) {
    const attempt = new AbortController()
    const watch = setInterval(() => {
      if (Date.now() - lastHeardMs.peek() > SILENCE_MS) attempt.abort()
    }, 1000)
    try {
      lastHeardMs.value = Date.now()
      for await (const event of events(lastId, attempt.signal, () => {
        feedState.value = 'live'
        retryMs = RETRY_FIRST_MS
        connected()
      })) {
        if (event.id !== undefined) lastId = event.id
        hear(event)
      }
    } catch (error) {
      // The user must log in first, which loads a new document.
      if (error instanceof ApiError && error.status === 401) return
    } finally {
      clearInterval(watch)
    }
    feedState.value = 'lost'
    await new Promise(resolve => setTimeout(resolve, retryMs))
    retryMs = Math.min(RETRY_MAX_MS, retryMs * 2)
  }
}

async function* events(
  lastId: string | undefined,
  signal: AbortSignal,
  connected: () => void,
): AsyncGenerator<HeardEvent> {
  const response = await request('GET', clusterPath('events'), {
    query: { lag_topics: 'changed', history: 'true' },
    headers: { accept: 'text/event-stream', ...(lastId === undefined ? {} : { 'last-event-id': lastId }) },
    signal,
  })
  if (!response.body) return
  connected()
  const parsed: EventSourceMessage[] = []
  const parser = createParser({ onEvent: event => parsed.push(event) })
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  for (;;) {
    const { value, done } = await reader.read()
    if (done) return
    lastHeardMs.value = Date.now()
    parser.feed(value)
    for (const { id, data } of parsed.splice(0))
      yield { ...(JSON.parse(data) as LinkEngineEvent), ...(id === undefined ? {} : { id }) }
  }
}
