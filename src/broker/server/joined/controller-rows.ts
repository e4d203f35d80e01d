/**
 * APIs that only the controller of a joined cluster serves: a standalone node has none of them. Rows of the joined
 * table, which passes them on.
 */
import { ANONYMOUS } from '../../../kafka/network/request-handler.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { CreateDelegationTokenApi } from '../../../kafka/protocol/messages/38-create-delegation-token.ts'
import { RenewDelegationTokenApi } from '../../../kafka/protocol/messages/39-renew-delegation-token.ts'
import { ExpireDelegationTokenApi } from '../../../kafka/protocol/messages/40-expire-delegation-token.ts'
import { DescribeDelegationTokenApi } from '../../../kafka/protocol/messages/41-describe-delegation-token.ts'
import { AlterClientQuotasApi } from '../../../kafka/protocol/messages/49-alter-client-quotas.ts'
import { UnregisterControllerApi } from '../../../kafka/protocol/messages/94-unregister-controller.ts'
import { type Handler, handlerOf, RequestFailure } from '../handler.ts'

/** Not reached: the rows are passed on. */
const unserved = (): never => {
  throw new RequestFailure(ErrorCode.UNSUPPORTED_VERSION, 'only the controller handles this request')
}

const NO_TOKEN = {
  principalType: '',
  principalName: '',
  issueTimestampMs: -1n,
  expiryTimestampMs: -1n,
  maxTimestampMs: -1n,
  tokenId: '',
  hmac: Buffer.alloc(0),
  throttleTimeMs: 0,
}

export const controllerRows: readonly Handler[] = [
  handlerOf(CreateDelegationTokenApi, {
    versions: CreateDelegationTokenApi.request.versions,
    handle: unserved,
    failed: (_request, errorCode) => ({ ...NO_TOKEN, errorCode }),
  }),
  handlerOf(RenewDelegationTokenApi, {
    versions: RenewDelegationTokenApi.request.versions,
    handle: unserved,
    failed: (_request, errorCode) => ({ errorCode, expiryTimestampMs: -1n, throttleTimeMs: 0 }),
  }),
  handlerOf(ExpireDelegationTokenApi, {
    versions: ExpireDelegationTokenApi.request.versions,
    handle: unserved,
    failed: (_request, errorCode) => ({ errorCode, expiryTimestampMs: -1n, throttleTimeMs: 0 }),
  }),
  handlerOf(AlterClientQuotasApi, {
    versions: AlterClientQuotasApi.request.versions,
    handle: unserved,
    failed: ({ entries }, errorCode) => ({
      throttleTimeMs: 0,
      entries: entries.map(({ entity }) => ({ errorCode, errorMessage: null, entity })),
    }),
  }),
  handlerOf(UnregisterControllerApi, {
    versions: UnregisterControllerApi.request.versions,
    handle: unserved,
    failed: (_request, errorCode) => ({ errorCode, errorMessage: null, throttleTimeMs: 0 }),
  }),
]

/** A node has no secret key of tokens, and says so as a broker without one. */
export const describeDelegationToken = handlerOf(DescribeDelegationTokenApi, {
  versions: DescribeDelegationTokenApi.request.versions,
  handle: () => ({ errorCode: ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, tokens: [], throttleTimeMs: 0 }),
  failed: (_request, errorCode) => ({ errorCode, tokens: [], throttleTimeMs: 0 }),
})

const TOKEN_APIS = [
  CreateDelegationTokenApi,
  RenewDelegationTokenApi,
  ExpireDelegationTokenApi,
  DescribeDelegationTokenApi,
]

/** Like Kafka, refuses token requests of unauthenticated clients. The controller cannot see how a client connected. */
export function refusingAnonymousTokens(row: Handler): Handler {
  if (!TOKEN_APIS.some(({ key }) => key === row.key)) return row
  const errorCode = ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
  return {
    ...row,
    respond: async (broker, request, client) =>
      client.principal === ANONYMOUS
        ? row.refuse(broker, { request, errorCode }, client)
        : row.respond(broker, request, client),
  }
}
