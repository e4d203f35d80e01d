/**
 * Keeps the calls that remove or overwrite something of the user's inside the functions that take evidence. The tables
 * here are the rules, and docs/decisions/0018-evidence.md explains them.
 */
import { deepStrictEqual } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { irreversibleCalls } from '../support/irreversible-calls.ts'

/** Each of these functions must call a check of `src/core/vocabulary/evidence.ts`. */
const GATES = [
  'src/broker/replica/remove-records.ts deleteBelow',
  'src/broker/replica/remove-records.ts restartAbove',
  'src/broker/replica/remove-records.ts truncateFrom',
  'src/broker/replica/remove-records.ts rewindFollower',
  'src/broker/replica/remove-records.ts dropSegments',
  'src/broker/replica/remove-records.ts dropAndSkip',
  'src/broker/replica/remove-records.ts deleteReplicaLog',
  'src/adapters/destination/client/append/log-cursor.ts deleteBelow',
  'src/cli/commands/drill/leftovers.ts remove',
  'src/kafka/client/topic-requests.ts deleteTopics',
  'src/adapters/destination/client/client-takeover.ts removeReplaced',
  'src/adapters/destination/cluster-destination.ts removeReplaced',
  'src/adapters/destination/client/cache/acl-cache.ts delete',
  'src/adapters/destination/joined/joined-fence.ts #createAcls',
  'src/adapters/destination/joined/joined-fence.ts #deleteAcls',
  'src/tools/kill-switch/unfence-topic.ts deleteAcl',
  'src/link/operations/cutover/write-block.ts planBlock',
  'src/link/operations/cutover/write-block.ts deleteEntries',
  'src/link/operations/restore/replace-write-block.ts replaceWriteBlock',
  'src/link/tasks/acls/acl-sync.ts deleteAndDisown',
  'src/link/tasks/groups/deleted-offsets.ts clear',
  'src/tools/migration/uninstall.ts removeTraces',
  'src/node/client/check/scratch-mirror.ts release',
  'src/node/tail-exports.ts discardFile',
  'src/tools/plan/files/plan-directory.ts replaceFile',
  'src/tools/plan/scan/missing-grants.ts grantOf',
  'src/adapters/schema-registry/reserved-ids.ts remove',
]

/** The other places, by why they need no evidence of their own. An entry can also be a whole file or folder. */
const EXEMPT: Record<string, readonly string[]> = {
  'carries out an authorized request that names what it changes': [
    'src/broker/server/handlers/',
    'src/cli/commands/topic/delete.ts',
    'src/cli/table/topic-commands.ts',
    'src/cli/commands/apply/execute.ts execute',
    'src/cli/commands/apply/execute.ts #deleteMirror',
    'src/cli/saved-contexts.ts saveContexts',
    'src/node/client/rest/acl-admin.ts',
    'src/node/repair-reset-markers.ts replaceSegment',
    'src/node/rest-cluster-admin.ts',
    'src/node/rest/acl-admin.ts',
    'src/node/rest/broker-group-admin.ts deleteGroup',
    'src/node/rest/group-admin.ts localGroupAdmin',
    'src/rest/routes/consumer-groups.ts consumerGroupRoutes',
    'src/rest/routes/topics.ts',
  ],
  'passes on the call of a place that is listed here': [
    'src/broker/controller/joined/joined-cluster-commands.ts unregisterBroker',
    'src/broker/controller/joined/joined-controller.ts deleteTopics',
    'src/broker/controller/joined/joined-security-commands.ts',
    'src/adapters/destination/client/append/write-requests.ts deleteRecords',
    'src/adapters/destination/client/cache/acl-cache.ts constructor',
    'src/adapters/destination/client/cache/admin-requests.ts',
    'src/adapters/destination/client/client-destination.ts',
    'src/adapters/destination/client/fence/acl-fence.ts deleteAcls',
    'src/adapters/destination/cluster-acls.ts',
    'src/adapters/destination/controller-batches.ts',
    'src/adapters/destination/groups/group-requests.ts deleteAt',
    'src/adapters/destination/joined/joined-fence.ts constructor',
    'src/link/operations/cutover/acl-creations.ts send',
    'src/adapters/source/admin-requests.ts',
    'src/kafka/client/acl-requests.ts createAcls',
    'src/kafka/client/acl-requests.ts deleteAcls',
    'src/kafka/client/cluster-requests.ts unregisterBroker',
    'src/kafka/client/group-changes.ts deleteGroup',
    'src/kafka/client/group-changes.ts deleteOffsets',
    'src/kafka/client/partition-requests.ts deleteRecords',
  ],
  "copies the source's ACLs that the operator has selected": ['src/link/tasks/acls/acl-sync.ts create'],
  'restores deleted ACLs that the operator has named': ['src/link/operations/links/restore-acls.ts restoreAcls'],
  'creates a marker, which no client matches': ['src/link/operations/restore/replace-write-block.ts markAsWriteBlock'],
  'changes only what Lockstep keeps for itself': [
    'src/cli/commands/tail/export-range.ts writeDurably',
    'src/broker/controller/joined/cluster-membership.ts #yieldToDisplacedBroker',
    'src/broker/controller/local/metadata-log.ts',
    'src/broker/controller/local/metadata-snapshots.ts',
    'src/tools/demo/',
    'src/node/client/check/scratch-mirror.ts grantWriter',
    'src/node/directory-lock.ts',
    'src/node/tail-exports.ts createFile',
  ],
  'removes nothing': [
    'src/adapters/destination/cluster-destination.ts deletionRefusal',
    'src/cli/commands/apply/plan.ts validateDeletion',
    'src/broker/replica/remove-records.ts restartEmpty',
  ],
}

const exempt = Object.values(EXEMPT).flat()
const covers = (entry: string, place: string): boolean =>
  place === entry || place.startsWith(entry.endsWith('/') ? entry : `${entry} `)
const violations = (calls: ReturnType<typeof irreversibleCalls>['calls']): string[] =>
  calls
    .filter(({ place }) => !GATES.includes(place) && !exempt.some(entry => covers(entry, place)))
    .map(({ place, call }) => `${place}: ${call}`)

const product = globSync('src/**/*.{ts,tsx}')
  .filter(path => !/\.test\.ts$|\/fakes\/|^src\/kafka\/protocol\//.test(path))
  .map(path => irreversibleCalls({ path, text: readFileSync(path, 'utf8') }))
const calls = product.flatMap(file => file.calls)

test('only the listed functions remove or overwrite anything', () => {
  deepStrictEqual(violations(calls), [])
})

test('every gate checks its evidence, and every exemption is used', () => {
  const checking = product.flatMap(file => file.checking)
  const unchecked = GATES.filter(gate => !checking.includes(gate))
  const unused = exempt.filter(entry => !calls.some(({ place }) => covers(entry, place)))
  deepStrictEqual({ unchecked, unused }, { unchecked: [], unused: [] })
})

test('planted calls are found, also beside a gate and under another name', () => {
  const text = `
    import { rm as tidy, writeFile } from 'node:fs/promises'
    import { checkStart } from '../core/vocabulary/evidence.ts'
    import { DeleteRecordsApi } from '../protocol/messages/21-delete-records.ts'
    import { deleteOffsets as forget } from '../../kafka/client/group-changes.ts'
    const reset = to => forget(to)
    export const deleteBelow = log => log.raiseLogStartOffset(1)
    const search = async (log, found) => checkStart() ?? log.raiseLogStartOffset(found ?? log.logEndOffset)
    class Limit { #sweep(replica) { return replica.log?.tail.drop({}) } }
    function send(to) { return to.send(DeleteRecordsApi, {}) }
    function sync({ deleteAcls }) { deleteAcls([]) }
    const cut = log => log['truncateTo'](0)
    const clear = path => tidy(path)
    const save = path => writeFile(path, '')
    const harmless = path => [DeleteRecordsApi.key, writeFile(path, '', { flag: 'wx' })]`
  const path = 'src/broker/replica/remove-records.ts'
  const planted = irreversibleCalls({ path, text })
  deepStrictEqual(
    violations(planted.calls).map(violation => violation.slice(path.length + 1)),
    [
      'reset: deleteOffsets',
      'search: raiseLogStartOffset',
      '#sweep: tail.drop',
      'send: DeleteRecordsApi',
      'sync: deleteAcls',
      'cut: truncateTo',
      'clear: rm',
      'save: writeFile',
    ],
  )
  deepStrictEqual(planted.checking, [`${path} search`])
})
