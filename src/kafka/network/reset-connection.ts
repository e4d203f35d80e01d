/** Closes a connection and discards its unsent bytes. After a normal close, the kernel retransmits them for minutes. */
import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'

type Close = (done: () => void) => void

interface TlsInternals {
  readonly _handle?: { readonly _parent?: { close: Close; readonly reset?: Close } } | null
}

export function resetConnection(socket: Duplex): void {
  // A socket that is shutting down cannot be reset.
  const isOpen = !socket.destroyed && !socket.writableEnded
  if (isOpen && socket instanceof TLSSocket) {
    // `resetAndDestroy` refuses a TLS socket, and one that wraps a TCP socket of ours would copy everything it reads.
    const tcp = (socket as TlsInternals)._handle?._parent
    if (tcp?.reset) tcp.close = tcp.reset
  } else if (isOpen && socket instanceof Socket) socket.resetAndDestroy()
  socket.destroy()
}
