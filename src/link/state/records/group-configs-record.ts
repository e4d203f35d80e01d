/** The values of a group's configs on this cluster that came from the source. A link changes and deletes only those. */

import type { Uuid } from '../../../core/uuid.ts'
import { array, list, string, struct } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'

export interface GroupConfigsRecord {
  readonly linkId: Uuid
  /** The group's id here. */
  readonly group: string
  /** By key. A key has two values while it changes. */
  readonly owned: ReadonlyMap<string, readonly string[]>
}

export const groupConfigsVersion = 0

const table = message({
  name: 'LockstepGroupConfigsValue',
  versions: '0',
  flexibleFrom: 0,
  fields: { configs: array(struct({ key: string(), values: list(string) })) },
})

export const encodeGroupConfigs = ({ owned }: GroupConfigsRecord): Buffer =>
  table.encode({ configs: [...owned].map(([key, values]) => ({ key, values: [...values] })) }, groupConfigsVersion)

/** Throws DecodeError. */
export const decodeGroupConfigs = (body: Buffer, of: { linkId: Uuid; group: string }): GroupConfigsRecord => ({
  ...of,
  owned: new Map(table.decode(body, groupConfigsVersion).configs.map(({ key, values }) => [key, values])),
})
