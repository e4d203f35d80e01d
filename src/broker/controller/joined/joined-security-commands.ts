/** ACLs and SCRAM credentials as requests to the active controller. Part of the joined Controller. */
import { ZERO_UUID } from '../../../core/uuid.ts'
import { creationEntry, filterEntry, firstFailure } from '../../../kafka/protocol/admin-entries.ts'
import { CreateAclsApi } from '../../../kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsApi, type DeleteAclsResponse } from '../../../kafka/protocol/messages/31-delete-acls.ts'
import { AlterUserScramCredentialsApi } from '../../../kafka/protocol/messages/51-alter-user-scram-credentials.ts'
import { type AclEntry, type AclImage, aclKey } from '../../metadata/acl.ts'
import type { AclCommands, DeletedAcls } from '../../metadata/acl-commands.ts'
import type { AclFilter } from '../../metadata/acl-filter.ts'
import type { ApiError } from '../../metadata/api-error.ts'
import { explained } from '../../metadata/missing-permission.ts'
import type { ScramCommands } from '../../metadata/scram-commands.ts'
import type { Forwarding } from './forwarded-commands.ts'

/** What these commands need, each on the cluster. */
const ALTER = { operation: 'ALTER', resource: 'CLUSTER' } as const

type Matched = DeleteAclsResponse['filterResults'][number]['matchingAcls'][number]

export const joinedAclCommands = (forwarding: Forwarding): AclCommands => ({
  async createAcls(entries: readonly AclEntry[]): Promise<ApiError[]> {
    const { results } = await forwarding.change(
      CreateAclsApi,
      { creations: entries.map(creationEntry) },
      { codes: ({ results }) => results.map(({ errorCode }) => errorCode), repeatable: true },
    )
    return results.map(result => explained(result, ALTER))
  },

  async deleteAcls(filters: readonly AclFilter[]): Promise<DeletedAcls[]> {
    // Answers name entries without their ids, and afterwards the image has them no more.
    const known = new Map([...forwarding.image.acls.values()].map(acl => [aclKey(acl), acl]))
    const { filterResults } = await forwarding.change(
      DeleteAclsApi,
      { filters: filters.map(filterEntry) },
      // A second time finds nothing, and would say so.
      { codes: ({ filterResults }) => filterResults.map(({ errorCode }) => errorCode), repeatable: false },
    )
    return filterResults.map(({ matchingAcls, ...result }) => ({
      ...explained(firstFailure(result, matchingAcls), ALTER),
      acls: matchingAcls.flatMap(matched =>
        matched.errorCode === 0 ? (known.get(aclKey(matched)) ?? withoutId(matched)) : [],
      ),
    }))
  },
})

/** Created after our image, and deleted before the next. */
const withoutId = ({ errorCode: _code, errorMessage: _message, ...entry }: Matched): AclImage => ({
  ...entry,
  id: ZERO_UUID,
})

export const joinedScramCommands = (forwarding: Forwarding): ScramCommands => ({
  async alterCredentials(deletions, upsertions) {
    const { results } = await forwarding.change(
      AlterUserScramCredentialsApi,
      { deletions: [...deletions], upsertions: [...upsertions] },
      {
        codes: ({ results }) => results.map(({ errorCode }) => errorCode),
        repeatable: upsertions.length > 0 && deletions.length === 0,
      },
    )
    return results.map(result => explained(result, ALTER))
  },
})
