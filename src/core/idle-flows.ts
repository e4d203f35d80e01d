/**
 * Keeps idle connections usable behind NATs and load balancers, which silently drop a flow after about four minutes.
 * The next request on such a connection would wait for its whole timeout.
 */

/** The idle time after which TCP sends a keepalive probe. The system's default is two hours. */
export const KEEP_ALIVE_MS = 60_000

/** An outgoing connection is closed after this idle time, because a proxy does not pass keepalive probes on. */
export const IDLE_MS_MAX = 180_000
