/** Separates the errors that only the operator can end from those that a retry can. */

import { isRefusal, missingPermission, type NeededPermission } from '../../../../broker/metadata/missing-permission.ts'
import { BrokerError } from '../../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'

/** The message names the remedy. */
export class Refused extends Error {
  override readonly name = 'Refused'
}

/** Throws Refused if the error code reports that `permission` is missing, and BrokerError for any other error. */
export function checkCode(request: string, errorCode: number | undefined, permission: NeededPermission): void {
  if (errorCode === ErrorCode.NONE) return
  if (errorCode !== undefined && isRefusal(errorCode)) throw new Refused(missingPermission(permission))
  throw new BrokerError(request, errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
}
