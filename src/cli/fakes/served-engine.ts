/** Serves a fake engine over REST for one command. The application is reused, because building it is slow. */
import { once } from 'node:events'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { RestContext } from '../../rest/context.ts'
import { type FakeEngine, fakeContext } from '../../rest/fakes/fake-engine.ts'
import { buildRestApplication } from '../../rest/server.ts'

const idle: { readonly context: RestContext; readonly server: Server }[] = []

export async function whileServed<T>(engine: FakeEngine, use: (url: string) => Promise<T>): Promise<T> {
  const fresh = fakeContext(engine)
  const { context, server } = idle.pop() ?? { context: fresh, server: (await buildRestApplication(fresh)).server }
  // The routes read the context at each request.
  Object.assign(context, fresh)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  try {
    return await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  } finally {
    server.close().closeAllConnections()
    await once(server, 'close')
    idle.push({ context, server })
  }
}
