/** The entry point of a KerberosProcess: the client side of SASL GSSAPI (RFC 4752), one step per message. */
import { messageOf } from '../../../../core/errors.ts'
import type { GssNames } from './gss-context.ts'

export interface StepRequest {
  /** Identifies the exchange. */
  readonly id: number
  readonly names: GssNames
  readonly challenge: Buffer | undefined
}

export type StepResponse =
  { readonly id: number; readonly message: Buffer | undefined } | { readonly id: number; readonly error: string }

/** Yields the client's messages and receives the broker's. */
type Exchange = AsyncGenerator<Buffer, undefined, Buffer>

/** Kafka uses Kerberos only to authenticate, and leaves encryption to TLS. */
const NO_SECURITY_LAYER = 1

async function* authenticate(names: GssNames): Exchange {
  // Imported here, so that a missing system library is reported as the reason why authentication failed.
  const { GssContext } = await import('./gss-context.ts')
  const context = new GssContext(names)
  let challenge: Buffer = Buffer.alloc(0)
  while (!context.isEstablished) challenge = yield context.step(challenge)
  const [offeredLayers = 0] = context.unwrap(challenge)
  if ((offeredLayers & NO_SECURITY_LAYER) === 0)
    throw new Error('the broker requires a SASL security layer, which is not supported. Use SASL_SSL for encryption')
  yield context.wrap(Buffer.from([NO_SECURITY_LAYER, 0, 0, 0]))
  return undefined
}

const exchanges = new Map<number, Exchange>()

process.on('message', async ({ id, names, challenge = Buffer.alloc(0) }: StepRequest) => {
  const exchange = exchanges.get(id) ?? authenticate(names)
  exchanges.set(id, exchange)
  const response: StepResponse = await exchange.next(challenge).then(
    ({ value }) => ({ id, message: value }),
    error => ({ id, error: messageOf(error).replace('in cache collection', 'in the keytab or ticket cache') }),
  )
  process.send?.(response)
})
