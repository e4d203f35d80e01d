/** The ACLs of the destination for REST, through Kafka's admin requests. */

import { sendToAny, sendToController } from '../../../adapters/destination/client/cache/admin-requests.ts'
import { createAcls, deleteAcls, findAcls } from '../../../kafka/client/acl-requests.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import type { AclAdmin } from '../../../rest/cluster-ports.ts'
import { entryOf, filterOf, viewOf } from '../../rest/acl-admin.ts'
import { forRest, succeeded } from './rest-errors.ts'

export const clientAclAdmin = (client: KafkaClient): AclAdmin => ({
  async list(filter) {
    const selector = filterOf(filter)
    return succeeded(await forRest(sendToAny(client, (to, signal) => findAcls(to, selector, signal)))).acls.map(viewOf)
  },
  async create(acls) {
    const entries = acls.map(entryOf)
    const results = await forRest(sendToController(client, (to, signal) => createAcls(to, entries, signal)))
    for (const result of results) succeeded(result)
  },
  async delete(filter) {
    const selector = filterOf(filter)
    const [result] = await forRest(sendToController(client, (to, signal) => deleteAcls(to, [selector], signal)))
    return succeeded(result).acls.map(viewOf)
  },
})
