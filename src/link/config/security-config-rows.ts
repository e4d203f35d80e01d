/** Security properties of a link, towards the remote cluster and (`local.`) towards the source behind a tunnel. */

import { type ConfigRow, enumRow, stringRow } from '../../core/config-rows.ts'
import { saslMechanismRows } from '../../kafka/client/properties/sasl-config-rows.ts'
import { protocols, saslRows, securityRows, sslRows } from '../../kafka/client/properties/security-config-rows.ts'

const text = (doc: string): ConfigRow<string> => stringRow({ doc })

type Local<T> = { [K in keyof T & string as `local.${K}`]: T[K] }

const local = <T extends object>(rows: T): Local<T> =>
  Object.fromEntries(Object.entries(rows).map(([key, row]) => [`local.${key}`, row])) as Local<T>

/** Properties of Java clients that are accepted and ignored. */
const localOnly = {
  'sasl.login.class': text('Unused.'),
  'ssl.keymanager.algorithm': text('Unused.'),
  'ssl.provider': text('Unused.'),
  'ssl.trustmanager.algorithm': text('Unused.'),
}

export const securityConfigRows = {
  ...securityRows,
  'local.listener.name': text(
    'Listener of this cluster that a source-initiated link reads from. ' +
      'Default: the first with local.security.protocol.',
  ),
  'local.security.protocol': enumRow({
    default: 'PLAINTEXT',
    values: protocols,
    doc: 'Protocol with which the source side of a source-initiated link connects to the source cluster.',
  }),
  ...local(saslRows),
  ...local(saslMechanismRows),
  ...local(sslRows),
  ...local(localOnly),
}
