/** The WebSocket endpoint of source-initiated links, shared by the REST listener and the side that connects to it. */

export const TUNNEL_PATH = '/lockstep/v1/tunnels/'

/** A larger WebSocket message closes the connection. It also bounds a relayed Kafka request. */
export const TUNNEL_MESSAGE_BYTES_MAX = 16 * 1024 * 1024
